// The reasons for which an archived file may be deleted, one case a line.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { DAY_MS } from '../../../../codec/time.ts';
import {
  type ArchivedFacts,
  chooseThinned,
  destroyReason,
  diskReserveOf,
  listingOf,
} from '../../../../daemon/folder/core/retention.ts';

const test = suite('retention');
const NOW_MS = 100 * DAY_MS;
const daysAgo = (days: number) => NOW_MS - days * DAY_MS;

const REPLACED: ArchivedFacts = {
  archivedAtMs: daysAgo(29),
  listing: listingOf(daysAgo(29)),
  disposition: 'retired',
  isVerified: true,
  handle: null,
};
const OLD = { archivedAtMs: daysAgo(31), listing: listingOf(daysAgo(31)) };
const CURRENT = { listing: listingOf(null) };
const EVICTED = { ...CURRENT, disposition: 'evicted' } as const;
const FORGOTTEN = { listing: listingOf(0) };
const UNRECEIVED = { ...FORGOTTEN, disposition: 'unreceived' } as const;
const UNWANTED = { isOverLimit: true, isThinned: true };

const CASES: readonly (readonly [string, Partial<ArchivedFacts>, string | null])[] = [
  ['replaced or deleted 29 days ago', {}, null],
  ['replaced or deleted 31 days ago', OLD, 'expired'],
  ['replaced long ago, and archived lately', { listing: listingOf(daysAgo(90)) }, null],
  ['archived long ago, and replaced lately', { archivedAtMs: daysAgo(90) }, null],
  ['forgotten by the trackers', FORGOTTEN, null],
  ['forgotten, and old', { ...OLD, ...FORGOTTEN }, 'expired'],
  ['old, within keep --versions', { ...OLD, isKeptVersion: true }, null],
  ['over the limit', { isOverLimit: true }, 'over the limit'],
  ['one of too many versions', { isThinned: true }, 'thinned'],
  ['one of too many, within keep --versions', { isThinned: true, isKeptVersion: true }, null],
  ['never received, and unwanted', { ...UNRECEIVED, ...UNWANTED }, null],
  ['never received, and old', { ...OLD, ...UNRECEIVED }, 'expired'],
  ['in a snapshot, old and unwanted', { ...OLD, ...UNWANTED, isPinned: true }, null],
  ['in a snapshot, old and proven', { ...OLD, isPinned: true, isProven: true }, null],
  [
    "in a snapshot, over a keeper's room and proven",
    { isPinned: true, isOverLimit: true, isProven: true },
    'held elsewhere',
  ],
  ['current, old and unwanted', { ...OLD, ...CURRENT, ...UNWANTED }, null],
  ['freed with its group, without proof', { isFreed: true }, null],
  ['freed with its group, on proof', { isFreed: true, isProven: true }, 'held elsewhere'],
  ['freed, and unknown to the trackers', { isFreed: true, isProven: true, listing: listingOf(0) }, null],
  ['evicted without proof', EVICTED, null],
  ['evicted on proof', { ...EVICTED, isProven: true }, 'held elsewhere'],
  ['evicted on proof, and open for writing', { ...EVICTED, isProven: true, handle: 'write' }, null],
  ['current again after a restore, and proven', { ...CURRENT, isProven: true }, null],
  ['a duplicate', { ...CURRENT, hasDuplicate: true }, 'duplicate'],
  ['a duplicate that is being read', { hasDuplicate: true, handle: 'read' }, null],
  ['purged', { isPurged: true }, 'purged'],
  ['purged, and open for writing', { isPurged: true, handle: 'write' }, null],
  ['purged, but not verified', { isPurged: true, isVerified: false }, null],
  ['copied for a link that has ended', { ...CURRENT, isLinkEnded: true }, 'link ended'],
  ['copied for a link that has ended, and in a snapshot', { ...CURRENT, isLinkEnded: true, isPinned: true }, null],
  ['copied for a link that has ended, and replaced', { isLinkEnded: true }, null],
  ['old, and open for writing', { ...OLD, handle: 'write' }, null],
  ['old and a duplicate, but not verified', { ...OLD, hasDuplicate: true, isVerified: false }, null],
];
for (const [name, facts, reason] of CASES)
  test(`${name} → ${reason ?? 'stays'}`, () => assert.is(destroyReason({ ...REPLACED, ...facts }, NOW_MS), reason));

test('thinning starts above 200 versions, takes forgotten ones first, and spares the latest', () => {
  const versions = Array.from({ length: 202 }, (_, at) => ({
    fromMs: at,
    untilMs: at + 1,
    listing: listingOf([50, 60, 201].includes(at) ? 0 : 1),
  }));
  assert.equal(chooseThinned(versions.slice(2), NOW_MS), []);
  assert.equal(new Set(chooseThinned(versions, NOW_MS).map(({ fromMs }) => fromMs)), new Set([50, 60]));
});

test('the reserve is 1 % of the disk, between 4 MiB and 1 GiB', () => {
  assert.equal(
    [1, 1_000, 1_000_000].map((mib) => diskReserveOf(mib * 2 ** 20) / 2 ** 20),
    [4, 10, 1024],
  );
});

test.run();
