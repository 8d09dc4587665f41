// Where the gateway speaks plain HTTP, and which certificate it has elsewhere.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { certificateFor } from '../../../../daemon/gateway/process/certificate.ts';

const test = suite('daemon/gateway certificate');
const directory = mkdtempSync(join(tmpdir(), 'mt-certificate-'));
test.after(() => rmSync(directory, { recursive: true }));

async function fingerprintFor(listen: string | null, host = 'files.example'): Promise<string | undefined> {
  const args = { tls: null, acme: null, listen: listen === null ? null : { host: listen, port: 8443 } };
  return (await certificateFor(args, host, join(directory, 'own.pem')))?.fingerprint;
}

test('only loopback goes without TLS, and a self-signed certificate stays while its host does', async () => {
  for (const listen of ['127.0.0.1', '::1']) assert.is(await fingerprintFor(listen), undefined);
  const first = await fingerprintFor(null);
  assert.type(first, 'string');
  for (const listen of ['0.0.0.0', '::', '192.0.2.1']) assert.is(await fingerprintFor(listen), first);
  assert.is.not(await fingerprintFor(null, '192.0.2.1'), first);
});

test.run();
