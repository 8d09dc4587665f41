// Who may meet at a relay: two keys, with the cluster's word for exactly them.
import { generateKeyPairSync, type KeyObject, randomBytes } from 'node:crypto';
import { PassThrough } from 'node:stream';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { fingerprintOf } from '../../../codec/auth/identity.ts';
import {
  PASS_TTL_MS,
  readRelayFrame,
  signPass,
  signRelayChallenge,
  verifyPass,
  writeRelayFrame,
} from '../../../codec/auth/relay.ts';
import { CLOCK_SKEW_MS } from '../../../codec/auth/ticket.ts';
import { isMtError } from '../../../codec/errors.ts';

const test = suite('relay');
const key = () => generateKeyPairSync('ed25519').privateKey;
const publicOf = (privateKey: KeyObject) => fingerprintOf(privateKey);
const cluster = key();
const ann = key();
const bob = key();
const eve = key();
const nonce = Uint8Array.from(randomBytes(32));
const pass = (clusterKey = cluster, expires_at = PASS_TTL_MS) =>
  signPass({ call: 'a'.repeat(32), user_id: 'bob', between: [publicOf(bob), publicOf(ann)], expires_at }, clusterKey);

function refuses(why: string, open: () => unknown): void {
  assert.throws(open, (error: unknown) => isMtError(error, 'FORBIDDEN'), why);
}

test('a pass admits each of its two keys; other keys, replayed proofs, and foreign or expired passes are refused', () => {
  const open = (shown: ReturnType<typeof signRelayChallenge>, asked = nonce, nowMs = 0) =>
    verifyPass(shown as never, asked, [cluster], nowMs);
  assert.is(open(signRelayChallenge(pass(), nonce, bob)).side, 0);
  assert.is(open(signRelayChallenge(pass(), nonce, ann)).side, 1);
  refuses('another key', () => open(signRelayChallenge(pass(), nonce, eve)));
  refuses('a stolen proof', () => open(signRelayChallenge(pass(), nonce, ann), Uint8Array.from(randomBytes(32))));
  refuses('the key of one, the proof of another', () =>
    open({ ...signRelayChallenge(pass(), nonce, eve), key: signRelayChallenge(pass(), nonce, ann).key }),
  );
  refuses('another cluster', () => open(signRelayChallenge(pass(eve), nonce, ann)));
  refuses('too late', () => open(signRelayChallenge(pass(), nonce, ann), nonce, PASS_TTL_MS + CLOCK_SKEW_MS + 1));
  assert.is(
    open(signRelayChallenge(pass(), nonce, ann), nonce, PASS_TTL_MS + CLOCK_SKEW_MS).side,
    1,
    'by a clock that is a minute ahead',
  );
  refuses('noise', () => open({ ...signRelayChallenge(pass(), nonce, ann), pass: Uint8Array.from(randomBytes(100)) }));
});

test('reading a frame leaves the following bytes in the stream', async () => {
  const stream = new PassThrough();
  writeRelayFrame(stream, 'met', {});
  stream.write('TLS');
  await readRelayFrame(stream, 'met');
  assert.is(String(stream.read()), 'TLS');
  stream.write('not a frame of ours, but long enough to be one');
  const error = await readRelayFrame(stream, 'challenge').catch((caught: unknown) => caught);
  assert.ok(isMtError(error, 'PROTOCOL'));
});

test.run();
