import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import {
  generateRecoveryCode,
  generateTotpSecret,
  hashRecoveryCode,
  isRecoveryCode,
  parseTotpSecret,
  stepOfCode,
} from '../../../codec/auth/one-time-code.ts';

const test = suite('one-time codes');
/** RFC 6238, appendix B. A code of six digits is the end of its code of eight. */
const SECRET = new TextEncoder().encode('12345678901234567890');
const AT_MS = 1_111_111_109_000;
const STEP = 37_037_036;
const CODE = '081804';

test("an app's code counts for one step either way", () => {
  const steps = [-2, -1, 0, 1, 2].map((offset) => stepOfCode(SECRET, CODE, AT_MS + offset * 30_000));
  assert.equal(steps, [null, STEP, STEP, STEP, null]);
});

test('a code is read as people type and paste it', () => {
  for (const typed of ['081 804', '081-804', ' 081804\r\n', '081\u00a0804', '\u202a081804\u202c', '０８１８０４'])
    assert.is(stepOfCode(SECRET, typed, AT_MS), STEP, typed);
  for (const numberingSystem of ['arab', 'arabext', 'deva', 'beng', 'thai']) {
    const typed = Number(CODE).toLocaleString('en', { numberingSystem, minimumIntegerDigits: 6, useGrouping: false });
    assert.is(stepOfCode(SECRET, typed, AT_MS), STEP, typed);
  }
  for (const typed of ['', '81804', '0818040', '08180é']) assert.is(stepOfCode(SECRET, typed, AT_MS), null, typed);
});

test('a recovery code is read as people copy it by hand', () => {
  assert.match(generateRecoveryCode(), /^(\w{4}-){3}\w{4}$/);
  assert.equal(hashRecoveryCode('7KQ2 M9XD OT4W HC5l\n'), hashRecoveryCode('7kq2-m9xd-0t4w-hc51'));
  assert.equal(['7kq2-m9xd-0t4w', '123 456'].map(isRecoveryCode), [true, false]);
});

test('a secret is read in groups and in lower case, and its address names the account', () => {
  assert.equal(parseTotpSecret('gezd gnbv gy3t qojq GEZDGNBVGY3TQOJQ==\n'), SECRET);
  assert.is(parseTotpSecret('GEZDGNBVGY3TQOJ1'), null);
  const { secret, uri } = generateTotpSecret('ann@[2001:db8::1]');
  assert.is(parseTotpSecret(secret)!.length, 20);
  assert.is(decodeURIComponent(new URL(uri).pathname), '/mini-torrent:ann@[2001-db8--1]');
});

test.run();
