// How many commands a login spends on announcing single shares.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { MtError } from '../../../../codec/errors.ts';
import { REPORTED_COPIES_MAX } from '../../../../codec/tracker/copy-reports.ts';
import type { TrackerApi } from '../../../../codec/tracker/tracker-rpc.ts';
import type { Handlers } from '../../../../codec/wire/rpc.ts';
import { ShareTable } from '../../../../daemon/storage/database/share-table.ts';
import { announceShares } from '../../../../daemon/transfers/shares/announcer.ts';
import { newShareRecord } from '../../../../daemon/transfers/shares/records.ts';
import { ALICE, cleanUp, daemon, log, share, temporary, tracker } from './sharing.ts';

const test = suite('announcer');
test.after.each(cleanUp);

/** Returns a daemon with `count` unannounced shares, named by number, in each group. */
async function loggedIn(count: number, groupIds: string[], handlers: Partial<Handlers<TrackerApi>>) {
  const directory = temporary();
  const one = await tracker(handlers);
  const before = daemon(directory, [{ host: '127.0.0.1', port: 1 }]);
  const file = share(directory);
  for (const groupId of groupIds)
    before.shares.addAll(Array.from({ length: count }, (_, index) => ({ ...file, groupId, fileName: `${index}` })));
  await before.close();
  const { client, shares } = daemon(directory, [one.address]);
  const announce = async () => {
    await announceShares({ client, shares, log }, ALICE, new AbortController().signal);
    const announced = shares.records().filter((record) => record.announced === ALICE.token);
    return { commands: one.requests.length, announced: announced.length, kept: shares.records().length };
  };
  return { shares, announce };
}

function refuses(code: MtError['code']): () => never {
  return () => {
    throw new MtError(code, 'refused');
  };
}

const RECORDED = { unknown: [], removed: [], over_limit: [] };

test('1,000 shares in two groups are announced with 4 commands', async () => {
  const { announce } = await loggedIn(500, ['g', 'h'], { report_copies: () => RECORDED });
  assert.equal(await announce(), { commands: 4, announced: 1_000, kept: 1_000 });
});

test('a share of an unknown content or a removed file ends, and one over the limit waits for the next login', async () => {
  const { shares, announce } = await loggedIn(5, ['g'], {
    report_copies: () => ({ unknown: [0], removed: [1], over_limit: [2] }),
  });
  assert.equal(await announce(), { commands: 1, announced: 2, kept: 3 });
  assert.is(shares.reports.pendingCount, 0);
});

test('the shares of a group that the user has left end after one command', async () => {
  const { announce } = await loggedIn(REPORTED_COPIES_MAX + 2, ['g'], { report_copies: refuses('NOT_MEMBER') });
  assert.equal(await announce(), { commands: 1, announced: 0, kept: 0 });
});

test('a retired computer does not repeat its refused report', async () => {
  const { announce } = await loggedIn(5, ['g'], { report_copies: refuses('FORBIDDEN') });
  await announce();
  assert.equal(await announce(), { commands: 1, announced: 0, kept: 5 });
});

test('a share that ends while an earlier batch is sent is not announced', async () => {
  const named: string[] = [];
  const { shares, announce } = await loggedIn(REPORTED_COPIES_MAX + 3, ['g'], {
    report_copies: ({ hold }) => {
      for (const { file_name } of hold) named.push(file_name);
      if (hold.length === REPORTED_COPIES_MAX)
        shares.release(shares.records().find(({ fileName }) => !named.includes(fileName))!);
      return RECORDED;
    },
  });
  await announce();
  assert.is(named.length, REPORTED_COPIES_MAX + 2);
});

/** Returns a daemon with one share that an earlier session could not publish. */
async function withPendingShare(handlers: Partial<Handlers<TrackerApi>>) {
  const directory = temporary();
  const one = await tracker(handlers);
  const before = daemon(directory, [{ host: '127.0.0.1', port: 1 }]);
  const file = share(directory);
  const record = newShareRecord(file, { userId: ALICE.userId, published: false, announced: null });
  new ShareTable(before.db).put(record, file.manifest);
  await before.close();
  const { client, shares } = daemon(directory, [one.address]);
  const announce = () => announceShares({ client, shares, log }, ALICE, new AbortController().signal);
  return { shares, file, announce, requests: one.requests };
}

test('a pending share that ends while its group is checked is not published', async () => {
  const { shares, announce, requests } = await withPendingShare({ share_file: () => ({ new_file: true }) });
  const manifestOf = shares.manifestOf.bind(shares);
  shares.manifestOf = (record) => {
    queueMicrotask(() => shares.release(record));
    return manifestOf(record);
  };
  await announce();
  assert.is(requests.length, 0);
});

test("the refusal of a pending share does not end that name's next version", async () => {
  const manifestHash = Buffer.alloc(32, 2);
  const { shares, file, announce } = await withPendingShare({
    share_file: () => {
      shares.becomeVersion({ ...file, manifestHash }, ALICE.token);
      return refuses('FILE_EXISTS')();
    },
    report_copies: () => RECORDED,
  });
  await announce();
  assert.ok(shares.shareOf({ ...file, manifestHash }));
});

test.run();
