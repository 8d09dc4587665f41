// When a fetch leaves its preferred sources, and whom it dials.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { chooseDials, type DialCandidate, type DialTerms } from '../../../daemon/sources/neighbours.ts';
import { PREFERENCE_CHECK_MS, PreferenceCheck } from '../../../daemon/sources/preference-check.ts';
import { PreferenceHistory } from '../../../daemon/sources/preference-history.ts';

const test = suite('preferred sources');

/** Runs a check for 20 s at steady rates in KB/s, with at most one probe. */
function outcomeOf({ received = 0, reported = 0, holder = 0, depth = 0, missingBytes = 1e9 }) {
  const check = new PreferenceCheck(4_000_000);
  let probedBytes = 0;
  let probes = false;
  for (let ms = 0; ms < 20_000; ms += PREFERENCE_CHECK_MS) {
    const totals = { receivedBytes: received * ms, reportedBytes: reported * ms, probedBytes, missingBytes };
    const verdict = check.step(totals, { depth, belowBytesPerS: probes || holder === 0 ? 0 : Infinity });
    if (verdict === 'failed') return `leaves it within ${Math.ceil(ms / 1_000)} s`;
    if (verdict === 'probing') probedBytes += holder * PREFERENCE_CHECK_MS;
    probes ||= verdict === 'probing';
  }
  return probes ? 'stays after a probe' : 'stays';
}

for (const [what, rates, outcome] of [
  ['as slow as the holder', { received: 100, reported: 100, holder: 100 }, 'stays after a probe'],
  ['still getting its first piece', { reported: 100, holder: 100 }, 'stays after a probe'],
  ['much slower than the holder', { received: 50, holder: 1_000 }, 'leaves it within 3 s'],
  ['slow, but nearly done', { received: 50, holder: 1_000, missingBytes: 100_000 }, 'stays'],
  ['paused', { holder: 100 }, 'leaves it within 4 s'],
  ['paused, beside a crowded holder', { holder: 20 }, 'leaves it within 6 s'],
  ['paused, with no holder to probe', {}, 'leaves it within 8 s'],
  ['reporting progress that it never passes on', { reported: 10_000 }, 'leaves it within 9 s'],
  ['a follower that keeps up', { received: 100, reported: 100, holder: 1_000, depth: 1 }, 'stays'],
  ['a follower that lags', { received: 50, reported: 5_000, holder: 1_000, depth: 1 }, 'leaves it within 4 s'],
] as const) {
  test(`a fetch whose parent is ${what} ${outcome}`, () => assert.is(outcomeOf(rates), outcome));
}

test('one unreachable neighbour isolates only a daemon that has reached no other, and findings expire', () => {
  const history = new PreferenceHistory();
  history.noteSite(false, 0);
  history.noteFailed('bob', 0);
  assert.equal([history.isIsolated(1), history.failed(1)], [true, ['bob']]);
  assert.equal([history.isIsolated(600_000), history.failed(600_000)], [false, []]);

  history.noteSite(true, 600_000);
  history.noteSite(false, 600_001);
  assert.not(history.isIsolated(600_002));
});

/** Dials among 100 holders and 100 fetchers, of which the first is the parent and three more are preferred. */
function dialled(terms: Partial<DialTerms>) {
  const candidates = Array.from({ length: 200 }, (_, at): DialCandidate => {
    const preference = at === 0 ? 'required' : at < 4 ? 'preferred' : null;
    return { state: 'due', isHolder: at >= 100, order: -at, preference };
  });
  const chosen = chooseDials(candidates, {
    others: 'none',
    neighbours: 4,
    elapsedMs: 1_000,
    isParentNear: false,
    isStarved: false,
    ...terms,
  });
  return { count: chosen.length, holders: chosen.filter(({ isHolder }) => isHolder).length };
}

test('a hinted download dials its parent first, and nobody beyond its hint', () => {
  assert.equal(dialled({ elapsedMs: 0 }), { count: 1, holders: 0 });
  assert.equal(dialled({ isParentNear: true }), { count: 1, holders: 0 });
  assert.equal(dialled({ isStarved: true }), { count: 4, holders: 0 });
});

test('a hinted download dials every preferred holder at once, since its parent may be the slow one', () => {
  const holders = (['required', 'preferred'] as const).map(
    (preference): DialCandidate => ({ state: 'due', isHolder: true, order: 0, preference }),
  );
  const terms: DialTerms = { others: 'none', neighbours: 1, elapsedMs: 0, isParentNear: true, isStarved: false };
  assert.equal(chooseDials(holders, terms), holders);
});

test('a wide download gives half of its connections to holders, and dials more when it is starved', () => {
  assert.equal(dialled({ others: 'all', neighbours: 20 }), { count: 20, holders: 10 });
  assert.ok(dialled({ others: 'all', isStarved: true }).count > 20);
});

test.run();
