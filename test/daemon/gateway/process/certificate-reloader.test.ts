import { mkdtempDisposableSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeServerCertificate } from '../../../../codec/auth/server-certificate.ts';
import { readCertificate } from '../../../../daemon/gateway/process/certificate.ts';
import { CertificateReloader } from '../../../../daemon/gateway/process/certificate-reloader.ts';

const test = suite('reloading a certificate');

test('replaced symlinks are followed, and only a whole, valid pair replaces the served one', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'mt-reload-'));
  const at = (name: string) => join(directory.path, name);
  const host = 'files.example';
  const pems = {
    first: await makeServerCertificate(host, Date.now()),
    renewed: await makeServerCertificate(host, Date.now()),
    expired: await makeServerCertificate(host, Date.UTC(2001, 0)),
  };
  for (const [name, pem] of Object.entries(pems)) writeFileSync(at(name), pem);
  const link = (targets: Record<string, string>) => {
    for (const [name, target] of Object.entries(targets)) {
      rmSync(at(name), { force: true });
      symlinkSync(target, at(name));
    }
  };
  link({ cert: 'first', key: 'first' });
  const files = { certFile: at('cert'), keyFile: at('key') };
  const served: string[] = [];
  const errors: string[] = [];
  const reloader = new CertificateReloader(readCertificate(files), {
    files,
    host,
    log: pino({ level: 'error' }, { write: (line) => errors.push(line) }),
    setCertificate: ({ cert }) => served.push(cert),
  });
  const renew = (targets: Record<string, string>) => {
    link(targets);
    for (let count = 0; count < 4; count++) reloader.poll();
  };
  renew({});
  renew({ cert: 'missing' });
  renew({ cert: 'expired', key: 'expired' });
  renew({ cert: 'renewed' });
  assert.equal({ served, errors: errors.length }, { served: [], errors: 3 });
  renew({ key: 'renewed' });
  assert.equal(served, [pems.renewed]);
});

test.run();
