// Which of a file's many versions the store in a bucket thins.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { DAY_MS, MINUTE_MS } from '../../../codec/time.ts';
import type { Content } from '../../../daemon/bucket/index/contents.ts';
import { type Facts, judge, withThinning } from '../../../daemon/bucket/plan/verdict.ts';
import { listingOf, VERSIONS_PER_FILE_MAX } from '../../../daemon/folder/core/retention.ts';

const NOW_MS = 1_000 * DAY_MS;
const test = suite("a bucket's retention");

/** Returns the intents for a path that has ten versions too many, one for each minute. */
function intentsOf(factsOf: (retiredAtMs: number) => Facts): unknown[] {
  const versions = Array.from({ length: VERSIONS_PER_FILE_MAX + 10 }, (_, age) => {
    const retiredAtMs = NOW_MS - age * MINUTE_MS;
    return { hasObjects: 1, intent: null, retiredAtMs, versionAtMs: retiredAtMs - MINUTE_MS } as Content;
  });
  const facts = versions.map(({ retiredAtMs }) => factsOf(retiredAtMs!));
  const retention = { undoDays: undefined, wallMs: NOW_MS, lowerBoundMs: NOW_MS };
  return withThinning(versions, facts, NOW_MS).flatMap(
    (fact, at) => judge(versions[at]!, fact, retention).intent ?? [],
  );
}

test('the versions over the limit are thinned, if the trackers have forgotten them', () => {
  assert.equal(
    intentsOf(() => ({ listing: listingOf(0), isPinned: false })),
    Array(10).fill('thinned'),
  );
});

test('a version that the trackers know, or that a snapshot needs, is not thinned', () => {
  const known = intentsOf((retiredAtMs) => ({ listing: listingOf(retiredAtMs), isPinned: false }));
  const pinned = intentsOf(() => ({ listing: listingOf(0), isPinned: true }));
  assert.equal({ known, pinned }, { known: [], pinned: [] });
});

test('a purge of earlier versions spares an unlisted content that is newer than the version which stays', () => {
  const purge = { purged: false, at_path: false, path_purged_at: NOW_MS - DAY_MS };
  const retention = { undoDays: undefined, wallMs: NOW_MS, lowerBoundMs: NOW_MS };
  const intentAt = (versionAtMs: number) =>
    judge(
      { hasObjects: 1, intent: null, retiredAtMs: null, versionAtMs },
      { listing: listingOf(0), isPinned: false, purge },
      retention,
    ).intent;
  assert.equal(
    { older: intentAt(NOW_MS - 2 * DAY_MS), newer: intentAt(NOW_MS - MINUTE_MS) },
    { older: 'purged', newer: null },
  );
});

test.run();
