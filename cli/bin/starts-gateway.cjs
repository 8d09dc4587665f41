// Whether a command line runs the gateway, which is a bundle of its own. `mt` itself prints its help. In old syntax, for the launcher.
'use strict';

module.exports = function startsGateway(argv) {
  return argv[2] === 'gateway' && argv.indexOf('--help') < 0 && argv.indexOf('-h') < 0;
};
