// A subprocess that generates the daemon's key and certificate and writes them to stdout. The X.509 library takes 11
// MiB, which the daemon would otherwise keep for a single use.
import { makeDaemonIdentity } from '../../../codec/auth/identity.ts';

makeDaemonIdentity(Date.now()).then(({ keyPem, certPem }) => {
  process.stdout.write(`${keyPem.trim()}\n${certPem.trim()}\n`);
});
