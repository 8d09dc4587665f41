// Reports whether a command line runs the gateway, which is a separate bundle. `mt` itself prints the gateway's help.
// In old syntax, for the launcher.
'use strict';

module.exports = function startsGateway(argv) {
  return argv[2] === 'gateway' && argv.indexOf('--help') < 0 && argv.indexOf('-h') < 0;
};
