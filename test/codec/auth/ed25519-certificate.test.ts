// Ed25519 signatures are deterministic, so our certificates must equal those of a library byte for byte.
import 'reflect-metadata';
import { generateKeyPairSync, webcrypto, X509Certificate } from 'node:crypto';
import * as x509 from '@peculiar/x509';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { extension, IS_AUTHORITY, randomSerial, signCertificate } from '../../../codec/auth/ed25519-certificate.ts';

x509.cryptoProvider.set(webcrypto as typeof globalThis.crypto);
const ALGORITHM = { name: 'Ed25519' };
const test = suite('Ed25519 certificates');

test('signed certificates equal those of @peculiar/x509', async () => {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519');
  const spki = publicKey.export({ type: 'spki', format: 'der' });
  const signingKey = privateKey.toCryptoKey(ALGORITHM, true, ['sign']);
  const serial = Buffer.alloc(16, 0x45);
  for (const year of [1965, 1970, 2049, 2050, 9999])
    for (const size of [0, 110, 127, 128, 300]) {
      const times = {
        notBefore: new Date(Date.UTC(year, 0, 1)),
        notAfter: new Date(Date.UTC(year, 11, 31, 23, 59, 59)),
      };
      const value = Buffer.alloc(size, 7);
      const theirs = await x509.X509CertificateGenerator.create({
        ...times,
        serialNumber: serial.toString('hex'),
        subject: 'CN=tracker-2',
        issuer: 'CN=a cluster',
        signingAlgorithm: ALGORITHM,
        publicKey: new Uint8Array(spki),
        signingKey,
        extensions: [new x509.BasicConstraintsExtension(true, 0, true), new x509.Extension('2.25.1', false, value)],
      });
      const extensions = [IS_AUTHORITY, extension(Buffer.of(6, 2, 105, 1), value)];
      const fields = { ...times, serial, subject: 'tracker-2', issuer: 'a cluster', publicKey: spki, extensions };
      assert.is(signCertificate(fields, privateKey), theirs.toString('pem'), `${year}, ${size}`);
    }
});

test('a certificate without extensions omits their list, which RFC 5280 forbids to be empty', () => {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519');
  const spki = publicKey.export({ type: 'spki', format: 'der' });
  const times = { notBefore: new Date(0), notAfter: new Date(1e12) };
  const fields = { ...times, serial: randomSerial(), subject: 'a', issuer: 'a', publicKey: spki };
  const certificate = new X509Certificate(signCertificate(fields, privateKey));
  assert.ok(certificate.verify(publicKey));
  const signatureAlgorithm = Buffer.from('300506032b6570', 'hex');
  assert.ok(certificate.raw.includes(Buffer.concat([spki, signatureAlgorithm])), 'the key is the last signed field');
});

test('a serial is a positive integer in its shortest form, as OpenSSL requires', () => {
  for (let count = 0; count < 5_000; count++) assert.ok(randomSerial().readInt8() > 0);
});

test.run();
