// Preloaded into a test file: writes its events (events.ts) to the file that MT_GATE_EVENTS names.
'use strict';
const { subscribe } = require('node:diagnostics_channel');
const { openSync, writeSync } = require('node:fs');

/** How long a file that has failed may take to exit after its last suite. */
const EXIT_GRACE_MS = 3_000;

const path = process.env.MT_GATE_EVENTS;
// Workers and forked processes inherit the preload, but must not report as the test file.
delete process.env.MT_GATE_EVENTS;

if (path) {
  const file = openSync(path, 'a');
  const record = (event) => writeSync(file, `${JSON.stringify(event)}\n`);
  subscribe('mt:gate', record);
  recordSuites(record);
  globalThis.MT_GATE_EVENTS = path;
}

/**
 * Wraps each suite that uvu queues, since uvu has no reporter interface. Its `test.run()` pushes a function onto the
 * first group of UVU_QUEUE, after the group's name. If that ever changes, no suite is recorded and every file fails.
 */
function recordSuites(record) {
  let unfinishedCount = 0;
  let hasFailed = false;
  const group = [null];
  group.push = (runSuite) => {
    unfinishedCount++;
    record({ type: 'suite-queued' });
    return Array.prototype.push.call(group, async () => {
      const result = await runSuite();
      const [, passed, skipped, total] = result;
      record({ type: 'suite-ended', total, passed, skipped });
      unfinishedCount--;
      hasFailed ||= passed < total;
      if (hasFailed && unfinishedCount === 0) exitSoon();
      return result;
    });
  };
  globalThis.UVU_QUEUE = [group];
}

/** Ends the process unless it ends by itself. A failed case skips its clean-up, so a server of it may still listen. */
function exitSoon() {
  setTimeout(() => process.exit(1), EXIT_GRACE_MS).unref();
}
