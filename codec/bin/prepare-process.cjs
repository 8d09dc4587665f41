// Overrides the Node defaults that are wrong for all three programs. Uses old syntax, since it runs before anything
// else.
'use strict';

/**
 * Node tries the addresses of a name one after the other, and aborts each attempt but the last after this long. Its own
 * 250 ms are less than a round trip to a far tracker. This allows for one lost SYN, and leaves most of a dial's 5 s to
 * the next address.
 */
var ADDRESS_ATTEMPT_MS_MAX = 2000;

module.exports = function prepareProcess() {
  // Without a listener, SIGUSR1 opens Node's debugger on a TCP port, where any local user can run code in this process.
  process.on('SIGUSR1', function ignore() {});
  require('node:net').setDefaultAutoSelectFamilyAttemptTimeout(ADDRESS_ATTEMPT_MS_MAX);
  if (process.env.MT_FALLBACK_TMPDIR) ensureTemporaryDirectory(process.env.MT_FALLBACK_TMPDIR);
};

/** Points TMPDIR at `fallback` if the temporary directory cannot be written, as in a read-only container. */
function ensureTemporaryDirectory(fallback) {
  var fs = require('node:fs');
  try {
    fs.accessSync(require('node:os').tmpdir(), fs.constants.W_OK);
  } catch (_) {
    process.env.TMPDIR = fallback;
    try {
      fs.mkdirSync(fallback, { recursive: true, mode: 0o700 });
    } catch (_) {
      // Most commands need no temporary file, and the others report the error.
    }
  }
}
