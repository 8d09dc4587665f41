#!/usr/bin/env node
// The launcher of the command line, in old syntax. `mt peerd …` and `mt trackerd …` run the two daemons, `mt gateway …`
// the gateway, and `mt supervisor …` the process behind `mt server start`.
'use strict';

var path = require('path');

var OTHERS = {
  peerd: path.join(__dirname, '../../daemon/bin/mt-peerd.cjs'),
  trackerd: path.join(__dirname, '../../cluster/bin/mt-trackerd.cjs'),
};

require('./hide-password.cjs')();
if (Object.prototype.hasOwnProperty.call(OTHERS, process.argv[2])) {
  // Rewrite argv as if the daemon had been started directly, since it restarts itself from these arguments.
  process.argv.splice(1, 2, OTHERS[process.argv[2]]);
  require(process.argv[1]);
} else if (require('./starts-gateway.cjs')(process.argv)) {
  require('../../codec/bin/run-program.cjs')('mt', 'dist/daemon/gateway.cjs');
} else if (process.argv[2] === 'supervisor') {
  require('../../codec/bin/run-program.cjs')('mt', 'dist/cli/supervisor.cjs');
} else {
  require('../../codec/bin/run-program.cjs')('mt', 'dist/cli/main.cjs');
}
