// Early renewals, against a small CA on loopback, since Debian's Pebble has no renewal information (RFC 9773).
import 'reflect-metadata';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setDefaultCACertificates } from 'node:tls';
import * as x509 from '@peculiar/x509';
import { pino } from 'pino';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeServerCertificate } from '../../../../codec/auth/server-certificate.ts';
import { RENEWAL_REQUEST_FILE, readCertificateStatus } from '../../../../codec/control/acme.ts';
import { DAY_MS } from '../../../../codec/time.ts';
import { certificateIdOf, fetchRenewalInfo } from '../../../../daemon/gateway/acme/renewal-info.ts';
import { Renewer } from '../../../../daemon/gateway/acme/renewer.ts';
import { until } from '../../../harness/until.ts';

const test = suite('daemon/gateway early renewal');
const DOMAIN = 'files.example.test';
/** The key identifier of the example in RFC 9773 §4.1. */
const KEY_ID = { hex: '69885b6b87464041e1b37b847ba0ae2cde01c8d4', text: 'aYhba4dGQEHhs3uEe6CuLN4ByNQ' };
const FIRST = `${KEY_ID.text}.AQ`;
const SECOND = `${KEY_ID.text}.Ag`;
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const keys = await crypto.subtle.generateKey(ALGORITHM, false, ['sign', 'verify']);
const inDays = (count: number): Date => new Date(Date.now() + count * DAY_MS);

async function sign(serialNumber: string, publicKey: x509.PublicKeyType = keys.publicKey): Promise<string> {
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber,
    publicKey,
    subject: `CN=${DOMAIN}`,
    issuer: 'CN=CA',
    notBefore: inDays(0),
    notAfter: inDays(90),
    signingKey: keys.privateKey,
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.AuthorityKeyIdentifierExtension(KEY_ID.hex),
      new x509.SubjectAlternativeNameExtension([{ type: 'dns', value: DOMAIN }]),
    ],
  });
  return certificate.toString('pem');
}

const newCa = () => ({
  /** The `replaces` of each order. */
  orders: [] as (string | null)[],
  asked: [] as string[],
  issued: [] as string[],
  status: 'ready',
  retryAfter: '',
  window: (_id: string): object => ({ start: inDays(58), end: inDays(60) }),
  refusal: (_replaces?: string): string | null => null,
});
let ca = newCa();
const PAST = { start: inDays(-2), end: inDays(-1) };

const pem = await makeServerCertificate('127.0.0.1', Date.now());
const server = createServer({ cert: pem, key: pem }, async (request, response) => {
  const { payload = '' } = JSON.parse((await text(request)) || '{}');
  const { replaces, csr } = JSON.parse(Buffer.from(payload, 'base64url').toString() || '{}');
  const [, route, id] = request.url!.split('/');
  const reply = (body: object) => response.end(JSON.stringify(body));
  const urls = (...names: string[]) => Object.fromEntries(names.map((name) => [name, `${origin}/${name}`]));
  response
    .setHeader('replay-nonce', 'n')
    .setHeader('location', `${origin}/order`)
    .setHeader('retry-after', ca.retryAfter);
  if (route === 'dir') return reply(urls('newNonce', 'newAccount', 'newOrder', 'renewalInfo'));
  if (route === 'certificate') return response.end(ca.issued.at(-1));
  if (route === 'renewalInfo') {
    ca.asked.push(id!);
    return reply({ suggestedWindow: ca.window(id!) });
  }
  if (route === 'newOrder') {
    ca.orders.push(replaces ?? null);
    ca.status = 'ready';
    const type = ca.refusal(replaces);
    if (type) return response.writeHead(409).end(JSON.stringify({ type: `urn:ietf:params:acme:error:${type}` }));
  }
  if (route === 'finalize') {
    const { publicKey } = new x509.Pkcs10CertificateRequest(new Uint8Array(Buffer.from(csr, 'base64url')));
    ca.issued.push(await sign(`0${ca.issued.length + 1}`, publicKey));
    ca.status = 'valid';
  }
  return reply({ status: ca.status, authorizations: [], ...urls('finalize', 'certificate') });
});
await once(server.listen(0, '127.0.0.1'), 'listening');
const origin: string = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
setDefaultCACertificates([pem]);

let dataDir: string;
const logged: string[] = [];
test.before.each(() => {
  ca = newCa();
  dataDir = mkdtempSync(join(tmpdir(), 'mt-acme-'));
});
test.after.each(() => rmSync(dataDir, { recursive: true }));
test.after(() => void server.close());

const status = () => readCertificateStatus(dataDir)!;

/** One run of a gateway. @returns the serial numbers that it has begun to serve. */
async function running(body: () => Promise<unknown>): Promise<number[]> {
  const args = { domain: DOMAIN, directory: `${origin}/dir`, email: null, hasAgreed: true };
  const served = [] as number[];
  const stop = new AbortController();
  const run = new Renewer(args, dataDir, pino({}, { write: (line) => logged.push(line) })).run(
    { port: 443, setCertificate: ({ parsed }) => served.push(Number(parsed.serialNumber)), setChallenge: () => {} },
    stop.signal,
  );
  await body().finally(() => stop.abort());
  await run;
  return served;
}

const askedAbout = (id: string) => () => until(`it asks about ${id}`, () => ca.asked.includes(id));

async function request(content: string): Promise<void> {
  writeFileSync(join(dataDir, RENEWAL_REQUEST_FILE), content);
  await until('the request is answered', () => status().answered_request === content);
}

test("a certificate's identifier has its serial number as DER encodes it", async () => {
  for (const [serial, expected] of Object.entries({ '0087654321': 'AIdlQyE', '7f': 'fw', '0a0b': 'Cgs' }))
    assert.is(await certificateIdOf(new X509Certificate(await sign(serial))), `${KEY_ID.text}.${expected}`);
});

test('Retry-After is bounded, and an invalid renewal window is refused', async () => {
  const certificate = new X509Certificate(await sign('01'));
  const ask = () => fetchRenewalInfo(`${origin}/dir`, certificate, new AbortController().signal);
  for (const [retryAfter, minutes] of Object.entries({ 1: 1, 7200: 120, '': 360, 99999999: 1_440 })) {
    ca.retryAfter = retryAfter;
    assert.is((await ask())!.pollAgainInMs, minutes * 60_000);
  }
  for (const window of [{ start: PAST.end, end: PAST.start }, { ...PAST, start: 'soon' }, {}]) {
    ca.window = () => window;
    assert.match(await ask().then(String, String), 'lacks the expected fields');
  }
});

test('a revoked certificate is replaced, also if the CA refuses an order that names it', async () => {
  assert.equal(await running(askedAbout(FIRST)), [1]);
  const usual = ca.window;
  ca.window = (id) => (id === FIRST ? PAST : usual(id));
  ca.refusal = () => 'unauthorized';
  await running(() => until('it says why', () => status().problem?.includes('may have revoked it')));
  ca.orders = [];
  ca.refusal = (replaces) => (replaces ? 'alreadyReplaced' : null);
  assert.equal(
    { running: await running(askedAbout(SECOND)), orders: ca.orders, problem: status().problem },
    { running: [2], orders: [FIRST, null], problem: null },
  );
});

test('a window that has passed for every certificate causes one early order', async () => {
  ca.window = () => PAST;
  const isOver = () => ca.issued.length > 3 || logged.some((line) => line.includes('is kept for now'));
  assert.equal(await running(() => until('it stops ordering', isOver)), [1, 2]);
});

test("a request ends the backoff but not the CA's limit, and outlasts a restart", async () => {
  await running(async () => {
    await askedAbout(FIRST)();
    ca.refusal = () => 'unauthorized';
    await request('a');
    assert.match(status().problem!, 'refused');
  });
  ca.refusal = () => null;
  assert.equal(await running(askedAbout(SECOND)), [2]);
  assert.not.ok(existsSync(join(dataDir, RENEWAL_REQUEST_FILE)));
  await running(async () => {
    ca.refusal = () => 'unauthorized';
    await request('b');
    ca.orders = [];
    ca.refusal = () => 'rateLimited';
    await request('c');
    await request('d');
  });
  assert.equal(ca.orders, [SECOND]);
});

test.run();
