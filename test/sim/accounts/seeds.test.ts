import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { forSafety } from '../../harness/safety.ts';
import { SEED } from '../../harness/seed.ts';
import { runChecksHistory } from './checks.ts';
import { runFollowingHistory } from './following.ts';
import { runGuestHistory } from './guests.ts';
import { runHistory } from './history.ts';
import { runJobHistory } from './jobs.ts';
import { runSignOnHistory } from './sign-on.ts';
import { runStaffHistory } from './staff.ts';

const test = suite('histories of logins');
const SEED_COUNT = 60;

/** A generator that stopped reaching one of these would prove nothing about it. */
const REACHED = [
  'protected computer with no code: admitted',
  'protected computer with no code: SECOND_FACTOR_NEEDED',
  'protected computer with invitation and no code: SECOND_FACTOR_NEEDED',
  'protected browser with invitation and app code: admitted',
  'protected browser with app code: admitted',
  'protected browser with app code: TOO_MANY_ATTEMPTS',
  'protected browser with recovery code: admitted',
  'protected browser with login code: admitted',
  'protected browser with login code: INVALID_INVITATION',
  'protected webdav with app code: SECOND_FACTOR_NEEDED',
  'plain webdav with no code: admitted',
  'expired plain computer with no code: BAD_CREDENTIALS',
  'replacing: admitted',
  'replacing: SECOND_FACTOR_NEEDED',
  'off: SECOND_FACTOR_NEEDED',
];

test('no history gives a protected account a session without a proof, or refuses one that has a proof', async () => {
  const reached = new Set<string>();
  for (let seed = SEED; seed < SEED + SEED_COUNT; seed++) {
    const explain = (error: Error) =>
      Promise.reject(new Error(`npm run sim -- accounts --seed ${seed}: ${error.message}`));
    for (const name of (await forSafety(runHistory(seed).catch(explain))).keys()) reached.add(name);
  }
  assert.equal(
    REACHED.filter((name) => !reached.has(name)),
    [],
  );
});

test('no demoted, suspended or removed user, and no thief, comes back by an invitation that was used', async () => {
  const reached = new Set<string>();
  for (let seed = SEED; seed < SEED + 20; seed++) {
    const explain = (error: Error) =>
      Promise.reject(new Error(`npm run sim -- accounts --seed ${seed}: ${error.message}`));
    for (const way of await forSafety(Promise.resolve(seed).then(runStaffHistory).catch(explain))) reached.add(way);
  }
  assert.is(reached.size, 7, `only these have revoked an invitation: ${[...reached]}`);
});

test('a guest stays a guest, gains no role, sees only its own groups, and is never left alone in one', async () => {
  const reached = new Set<string>();
  for (let seed = SEED; seed < SEED + 30; seed++) {
    const explain = (error: Error) =>
      Promise.reject(new Error(`npm run sim -- accounts --seed ${seed}: ${error.message}`));
    for (const what of await forSafety(Promise.resolve(seed).then(runGuestHistory).catch(explain))) reached.add(what);
  }
  assert.is(reached.size, 8, `only these were reached: ${[...reached]}`);
});

test('every indirect member has a department, no excluded person is a member, and no newcomer is missed', async () => {
  const reached = new Set<string>();
  for (let seed = SEED; seed < SEED + 20; seed++) {
    const explain = (error: Error) =>
      Promise.reject(new Error(`npm run sim -- accounts --seed ${seed}: ${error.message}`));
    for (const what of await forSafety(Promise.resolve(seed).then(runFollowingHistory).catch(explain)))
      reached.add(what);
  }
  assert.is(reached.size, 7, `only these were reached: ${[...reached]}`);
});

test('an app password reads a snapshot only with that right, and only while both exist', async () => {
  const reached = new Set<string>();
  for (let seed = SEED; seed < SEED + 10; seed++) {
    const explain = (error: Error) =>
      Promise.reject(new Error(`npm run sim -- accounts --seed ${seed}: ${error.message}`));
    for (const what of await forSafety(Promise.resolve(seed).then(runJobHistory).catch(explain))) reached.add(what);
  }
  assert.equal([...reached].sort(), ['BAD_CREDENTIALS', 'FORBIDDEN', 'NO_SUCH_SNAPSHOT', 'read']);
});

test('no history gives a session to a lapsed or suspended account, or locks out one that is neither', async () => {
  const reached = new Set<string>();
  for (let seed = SEED; seed < SEED + 15; seed++) {
    const explain = (error: Error) =>
      Promise.reject(new Error(`npm run sim -- accounts --seed ${seed}: ${error.message}`));
    for (const what of await forSafety(Promise.resolve(seed).then(runSignOnHistory).catch(explain))) reached.add(what);
  }
  const wanted = [
    'lapsed sign-on: admitted',
    'suspended sign-on: refused',
    'lapsed return: refused',
    'active return: admitted',
    'active replay: refused',
  ];
  assert.equal(
    wanted.filter((what) => !reached.has(what)),
    [],
  );
});

test('no fault of the provider lapses the staff, and no leaver outlasts 16 minutes once it works', async () => {
  const reached = new Set<string>();
  for (let seed = SEED; seed < SEED + 20; seed++) {
    const explain = (error: Error) =>
      Promise.reject(new Error(`npm run sim -- accounts --seed ${seed}: ${error.message}`));
    for (const what of await forSafety(runChecksHistory(seed).catch(explain))) reached.add(what);
  }
  assert.is(reached.size, 11, `only these were reached: ${[...reached]}`);
});

test.run();
