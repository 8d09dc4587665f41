import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { DAY_MS } from '../../../../codec/time.ts';
import { diskUsageOf, peakDiskUsageOf } from '../../../../daemon/folder/core/disk-usage.ts';
import { type Content, type KeepOptions, planKeep } from '../../../../daemon/folder/core/keeper-plan.ts';
import type { Neighbours } from '../../../../daemon/folder/core/shared-disk.ts';
import { budget } from '../../../harness/budget.ts';

const MB = 1024 * 1024;
const NOW_MS = 1_700_000_000_000;
const ALL: KeepOptions = { roomBytes: null, copies: null, versions: 0 };

const BLANK = { version: 1, sizeBytes: MB, treeBytes: 0, isCurrent: true, retiredAtMs: null, keepers: 0 };
function file(fileName: string, more: Partial<Content> = {}): Content {
  const seeders = more.seeders ?? more.copies ?? 1;
  return { ...BLANK, fileName, copies: 1, seeders, keepersOnline: seeders, here: null, ...more };
}
/** An earlier version, or a version of a removed file. */
function retired(fileName: string, days: number, more: Partial<Content> = {}): Content {
  return file(fileName, { isCurrent: false, retiredAtMs: NOW_MS - days * DAY_MS, ...more });
}

function plan(contents: Content[], options: Partial<KeepOptions> = {}) {
  const kept = contents.filter(({ here }) => here === 'kept');
  const usedBytes = kept.reduce((sum, content) => sum + diskUsageOf(content), 0);
  const found = planKeep({ contents, options: { ...ALL, ...options }, usedBytes, nowMs: NOW_MS, salt: 1 });
  const named = ({ fileName, version }: Content) => (version === 1 ? fileName : `${fileName} ${version}`);
  return {
    fetch: found.fetch.map(named),
    evict: found.evict.map(({ content, others }) => `${named(content)}: ${others}`),
    cancel: found.cancel.map(named),
    short: found.short,
    sourceless: found.sourceless,
  };
}

const NOTHING = { fetch: [], evict: [], cancel: [], short: 0, sourceless: 0 };
const test = suite('keep plan');

test('without a limit, every file with a seeder is fetched, fewest copies first', () => {
  const contents = [file('a', { copies: 3 }), file('b'), file('c', { seeders: 0 }), file('d', { copies: 2 })];
  assert.equal(plan(contents), { ...NOTHING, fetch: ['b', 'd', 'a'], sourceless: 1 });
  assert.equal(
    plan([file('a', { here: 'kept' }), file('b', { here: 'pinned' }), file('c', { here: 'fetching' })]),
    NOTHING,
  );
});

test('an earlier version is not cancelled for a current version that does not fit', () => {
  const newest = file('a', { version: 3, sizeBytes: 8 * MB });
  const options = { roomBytes: 5 * MB };
  assert.equal(plan([retired('a', 1), newest], options), { ...NOTHING, fetch: ['a'], short: 1 });
  assert.equal(plan([retired('a', 1, { here: 'fetching' }), newest], options), { ...NOTHING, short: 1 });
});

test('two keepers begin with different files', () => {
  const contents = Array.from({ length: 20 }, (_, i) => file(`file ${i}`));
  const orders = [1, 2].map((salt) =>
    planKeep({ contents, options: ALL, usedBytes: 0, nowMs: NOW_MS, salt }).fetch.map(({ fileName }) => fileName),
  );
  assert.not.equal(orders[0], orders[1]);
  assert.equal(orders[0]!.toSorted(), orders[1]!.toSorted());
});

test('with a limit, only files that fit are fetched, and too large a file does not block the others', () => {
  const contents = [file('a'), file('b'), file('c'), file('large', { sizeBytes: 9 * MB })];
  const found = plan(contents, { roomBytes: 2 * MB });
  assert.equal(
    { fetches: found.fetch.length, short: found.short, evict: found.evict },
    { fetches: 2, short: 2, evict: [] },
  );
});

test('when room is short, removed files and earlier versions go first, the oldest first', () => {
  const old = [retired('x', 5, { here: 'kept' }), retired('y', 9, { here: 'kept' }), retired('a', 1, { here: 'kept' })];
  const contents = [...old, file('b', { here: 'kept', copies: 5 }), file('a', { version: 2 })];
  assert.equal(plan(contents, { roomBytes: 4 * MB }), { ...NOTHING, fetch: ['a 2'], evict: ['y: 0'] });
});

test('a current file is evicted only if two others can send it, only for a rarer file, and only as needed', () => {
  const held = [
    file('one other', { here: 'kept', copies: 1 }),
    file('three', { here: 'kept', copies: 3 }),
    file('two', { here: 'kept', copies: 2 }),
    file('two of five are on', { here: 'kept', copies: 5, seeders: 1 }),
  ];
  const room = { roomBytes: 4 * MB };
  assert.equal(plan([...held, file('new')], room), { ...NOTHING, fetch: ['new'], evict: ['three: 2'] });
  assert.equal(plan([...held, file('new', { copies: 3 })], room), { ...NOTHING, short: 1 });
  assert.equal(plan([...held, file('new', { sizeBytes: 3 * MB })], room), { ...NOTHING, short: 1 });
  const three = { ...room, copies: 3 };
  assert.equal(plan([...held, file('new', { sizeBytes: 2 * MB })], three), { ...NOTHING, short: 1 }, 'three must stay');
});

test('a limit below the used space evicts old versions first, and never a last copy', () => {
  const held = [file('last', { here: 'kept', copies: 0, seeders: 0 }), file('other', { here: 'kept' })];
  const contents = [...held, file('two', { here: 'kept', copies: 2 }), retired('old', 3, { here: 'kept' })];
  assert.equal(plan(contents, { roomBytes: 3 * MB }).evict, ['old: 0']);
  assert.equal(plan(contents, { roomBytes: 2 * MB }).evict, ['old: 0', 'two: 2']);
  assert.equal(plan(contents, { roomBytes: 1 }).evict, ['old: 0', 'two: 2', 'other: 1']);
});

test('copies that cannot be confirmed, such as downloads, make no room', () => {
  const downloaded = { here: 'kept', copies: 3, keepersOnline: 0 } as const;
  const held = [file('common', downloaded), retired('old', 3, { ...downloaded, inSnapshot: true })];
  assert.equal(plan([...held, file('new')], { roomBytes: 2 * MB }), { ...NOTHING, short: 1 });
  assert.equal(plan(held, { roomBytes: 1 }), NOTHING);
});

test('a lowered limit cancels first the downloads that have the most copies', () => {
  const coming = [file('two', { here: 'fetching', copies: 2 }), file('three', { here: 'fetching', copies: 3 })];
  const contents = [file('kept', { here: 'kept' }), ...coming];
  assert.equal(plan(contents, { roomBytes: 3 * MB }), NOTHING);
  assert.equal(plan(contents, { roomBytes: 2 * MB }), { ...NOTHING, cancel: ['three'] });
  assert.equal(plan(contents, { roomBytes: MB }), { ...NOTHING, cancel: ['three', 'two'] });
});

test('a lowered limit evicts no more files than necessary', () => {
  const contents = [
    file('small', { here: 'kept', copies: 3 }),
    file('large', { here: 'kept', copies: 2, sizeBytes: 4 * MB }),
  ];
  assert.equal(plan(contents, { roomBytes: MB }).evict, ['large: 2']);
});

test('with --copies, a file that enough other keepers have is not fetched, or its download is cancelled', () => {
  const contents = [file('kept by two', { keepers: 2 }), file('kept by one', { keepers: 1 })];
  assert.equal(plan(contents, { copies: 2 }), { ...NOTHING, fetch: ['kept by one'] });
  const coming = contents.map((content) => ({ ...content, here: 'fetching' as const }));
  assert.equal(plan(coming, { copies: 2 }), { ...NOTHING, cancel: ['kept by two'] });
});

test('removed and replaced versions stay for 30 days, and those within --versions indefinitely', () => {
  const old = [1, 2, 3].map((version) => retired('a', 40 - version, { version, here: 'kept' }));
  const contents = [...old, file('a', { version: 4, here: 'kept' }), retired('gone', 29, { here: 'kept' })];
  assert.equal(plan(contents), { ...NOTHING, evict: ['a: 0', 'a 2: 0', 'a 3: 0'] });
  assert.equal(plan(contents, { versions: 2 }), { ...NOTHING, evict: ['a: 0'] });
  const elsewhere = contents.map((content) => (content.isCurrent ? content : { ...content, here: null }));
  assert.equal(
    plan(elsewhere, { versions: 2 }).fetch,
    ['gone', 'a 3', 'a 2'],
    'the last copy of a removed file is saved',
  );
  assert.equal(plan([retired('gone', 2, { copies: 2 })]), NOTHING);
});

test('--copies: a download that enough other keepers have made unnecessary frees its room', () => {
  const contents = [file('enough', { here: 'fetching', keepers: 2 }), file('thin')];
  assert.equal(plan(contents, { copies: 2, roomBytes: MB }), { ...NOTHING, fetch: ['thin'], cancel: ['enough'] });
});

test('disk usage counts a whole block for a small file, and twice the size for a directory that is being fetched', () => {
  assert.is(diskUsageOf({ sizeBytes: 10, treeBytes: 0 }), 4096);
  assert.is(diskUsageOf({ sizeBytes: 1_000_000, treeBytes: 0 }), 1_000_000);
  const directory = { sizeBytes: 100 * MB, treeBytes: 320 };
  assert.is(peakDiskUsageOf(directory), diskUsageOf(directory) + directory.sizeBytes);
  assert.equal(plan([file('tree', { ...directory })], { roomBytes: 150 * MB }), { ...NOTHING, short: 1 });
});

test('100,000 files are planned, also when none fits', () => {
  const contents = Array.from({ length: 100_000 }, (_, i) => file(`f${i}`, { here: i % 2 ? 'kept' : null, copies: 2 }));
  const before = process.cpuUsage();
  const found = plan(contents, { roomBytes: 50_000 * MB });
  assert.is(found.short, 50_000);
  const { user } = process.cpuUsage(before);
  budget('planning 100,000 files', user / 1_000, 5_000, 'CPU ms');
});

const ALONE: Neighbours = { requestedBytes: 0, spareBytes: 0, areLacking: false };
const KEPT = { here: 'kept' } as const;

/** A plan of one of the store's folders, on a disk with this much free space. */
function planInStore(contents: Content[], freeBytes: number, neighbours: Partial<Neighbours>, deficitBytes = 0) {
  const usedBytes = contents.filter(({ here }) => here === 'kept').reduce((sum, one) => sum + diskUsageOf(one), 0);
  const options = { ...ALL, roomBytes: usedBytes + freeBytes };
  const input = { contents, options, usedBytes, nowMs: NOW_MS, salt: 1, deficitBytes };
  const { fetch, evict, share } = planKeep({ ...input, neighbours: { ...ALONE, ...neighbours } });
  return {
    fetch: fetch.map(({ fileName }) => fileName),
    evict: evict.map(({ content }) => content.fileName),
    needs: share!.neededBytes / MB,
    spares: share!.spare.length,
  };
}

test('the store evicts neither a current file nor a snapshot, and asks other groups for what its own archive lacks', () => {
  const contents = [
    file('common', { ...KEPT, copies: 5 }),
    retired('pinned', 20, { ...KEPT, inSnapshot: true }),
    retired('own', 1, KEPT),
    file('new', { sizeBytes: 3 * MB }),
  ];
  assert.equal(planInStore(contents, MB, { spareBytes: 9 * MB }), { fetch: [], evict: [], needs: 1, spares: 0 });
  assert.equal(planInStore(contents, 2 * MB, {}), { fetch: ['new'], evict: ['own'], needs: 0, spares: 0 });
});

test('the store requests no space from other groups for a file that would not fit even with it', () => {
  const contents = [file('small', { sizeBytes: 2 * MB }), file('huge', { sizeBytes: 9 * MB })];
  assert.is(planInStore(contents, 0, { spareBytes: 5 * MB }).needs, 2);
  assert.is(planInStore(contents, 0, { spareBytes: 5 * MB }, 3 * MB).needs, 5);
  assert.is(planInStore(contents, 0, { spareBytes: 5 * MB }, 4 * MB).needs, 0);
});

test('for another group, the store evicts its oldest versions, and none of the last 7 days or of a snapshot', () => {
  const contents = [
    retired('recent', 6, KEPT),
    retired('older', 8, KEPT),
    retired('oldest', 9, KEPT),
    retired('pinned', 20, { ...KEPT, inSnapshot: true }),
  ];
  assert.equal(planInStore(contents, 0, { requestedBytes: MB }), { fetch: [], evict: ['oldest'], needs: 0, spares: 1 });
  assert.equal(planInStore(contents, 0, { requestedBytes: 9 * MB }).evict, ['oldest', 'older']);
});

test('the store does not fetch a spare version into the room that another group waits for', () => {
  const contents = [retired('recent', 6), retired('old', 8)];
  assert.equal(planInStore(contents, 9 * MB, { areLacking: true }).fetch, ['recent']);
  assert.equal(planInStore(contents, 9 * MB, {}).fetch, ['recent', 'old']);
});

test('long-term versions are evicted first: the closest together, then the oldest, then deleted files', () => {
  // As after a restore, all were archived just now.
  const here = { here: 'kept', archivedAtMs: NOW_MS } as const;
  const contents = [
    file('a', { version: 6, here: 'pinned' }),
    ...[300, 200, 199, 150, 5].map((days, index) => retired('a', days, { ...here, version: index + 1 })),
    retired('deleted', 350, here),
  ];
  const { evict } = plan(contents, { undoDays: 365, roomBytes: 1 });
  assert.equal(evict, ['a 3: 0', 'a 4: 0', 'a 2: 0', 'a: 0', 'deleted: 0', 'a 5: 0']);
});

test('when room is short, a period of frequent saves keeps versions too', () => {
  const daily = Array.from({ length: 90 }, (_, index) => 300 - index);
  const everyThirdDay = Array.from({ length: 50 }, (_, index) => 210 - 3 * index);
  const ages = [...daily, ...everyThirdDay];
  const contents = [
    file('a', { version: 200, here: 'pinned' }),
    ...ages.map((days, index) => retired('a', days, { here: 'kept', version: index + 2 })),
  ];
  const { evict } = plan(contents, { undoDays: 365, roomBytes: 80 * MB });
  const left = ages.filter((_, index) => !evict.includes(`a ${index + 2}: 0`));
  const gapDays = Math.max(...left.slice(1).map((days, index) => left[index]! - days));
  assert.ok(left.length < 100 && gapDays <= 7, `${left}`);
});

test('the plan names the newest version that it has no room to fetch', () => {
  const contents = [retired('a', 10), retired('b', 100), retired('c', 200)];
  const options = { ...ALL, undoDays: 365, roomBytes: 2 * MB };
  assert.is(planKeep({ contents, options, usedBytes: 0, nowMs: NOW_MS, salt: 1 }).leftOutAtMs, NOW_MS - 100 * DAY_MS);
});

test.run();
