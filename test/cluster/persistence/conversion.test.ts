// Data that the released trackers wrote, with a snapshot and entries behind it: converted through crashes, and
// exchanged with those trackers.
import { cpSync, globSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { STATE_FILE } from '../../../cluster/persistence/state-file.ts';
import { RULES_VERSION_MIN } from '../../../codec/versions.ts';
import { LAST_RELEASE, unpackRelease } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { fullDiskAt, killedAt, whyNoTampering } from '../../harness/syscalls.ts';
import { codeOf, PROGRAM, run, type TestClient, TestCluster, type TestTracker, until } from '../harness.ts';
import { manifestOf, Publisher } from '../publisher.ts';

const G = { group_id: 'g' };
const SHARED = ['before the snapshot', 'behind the snapshot'];
/** Enough for the conversion to save once on its way. */
const FOLDER_FILES = 5_000;
const SNAPSHOT_ENTRIES = 1_000;
const WAIT_MS = 120_000;
const test = suite('conversion of released data');

/**
 * The releases have no option for it, and their 25,000 entries would take most of a case's time. The entry cache
 * shrinks too, or a leader would send the short log from its memory instead of the snapshot.
 */
function takeSnapshotsEarly(trackerd: string): void {
  const bundle = globSync(join(trackerd, '../../../dist/cluster/main.{js,cjs}'))[0]!;
  const replace = (pattern: RegExp, text: string): void => {
    const parts = readFileSync(bundle, 'utf8').split(pattern);
    safety.is(parts.length, 2, String(pattern));
    writeFileSync(bundle, parts.join(text));
  };
  replace(
    /everyEntries:\s*25e3,\s*entriesKept:\s*1e4/,
    `everyEntries:${SNAPSHOT_ENTRIES},entriesKept:${0.4 * SNAPSHOT_ENTRIES}`,
  );
  replace(/cacheBytesMax:\s*(?:ENTRY_CACHE_BYTES_MAX|4\s*\*\s*MiB\d*)/, 'cacheBytesMax:4096');
}

async function withRelease(
  version: string,
  { count, fileCount }: { count: number; fileCount: number },
  body: (cluster: TestCluster, ann: TestClient) => Promise<void>,
) {
  const cluster = await TestCluster.make(count);
  try {
    const { trackerd } = unpackRelease(version, cluster.dir);
    takeSnapshotsEarly(trackerd);
    for (const tracker of cluster.trackers) {
      tracker.program = trackerd;
      cluster.spawn(tracker.number);
    }
    await cluster.allReady();
    const ann = (await (await cluster.client(1)).signUp('ann')).staysOnline();
    const share = (file_name: string) =>
      ann.command('share_file', { ...G, file_name, manifest: manifestOf(file_name) });
    await ann.command('create_group', G);
    await share(SHARED[0]!);
    if (fileCount > 0) {
      await until('rules 3', () => ann.read('list_locks', G).catch(() => null));
      await new Publisher(ann, 'g').publish(0, fileCount);
    }
    const { trackers } = await ann.call('tracker_status', {});
    const indexMin = Math.max(...trackers.map(({ last_index }) => last_index ?? 0)) + SNAPSHOT_ENTRIES / 2;
    const hasSnapshot = ({ stderr }: TestTracker) =>
      [...stderr.matchAll(/"index":(\d+).*snapshot taken/g)].some(([, index]) => Number(index) > indexMin);
    await until(
      'snapshots have replaced those entries',
      async () => {
        // A refused command is an entry too.
        await Promise.all(Array.from({ length: 100 }, () => codeOf(ann.command('create_group', G))));
        return cluster.trackers.every(hasSnapshot);
      },
      { timeoutMs: WAIT_MS },
    );
    await share(SHARED[1]!);
    await body(cluster, ann);
  } finally {
    await cluster.stop();
  }
}

/** What a member reads from one tracker. */
async function contentsOf(cluster: TestCluster, number: number, ann: TestClient, hasTree: boolean) {
  const client = await cluster.client(number, ann.identity);
  client.session = ann.session;
  const manifests = [];
  for (const file_name of SHARED)
    manifests.push(Buffer.from((await client.read('get_manifest', { ...G, file_name })).manifest));
  const rows = [];
  if (hasTree) for await (const row of new Publisher(client, 'g').changes()) rows.push(JSON.stringify(row));
  client.close();
  return { manifests, rows: rows.sort() };
}

/** Waits until a read that needs the newest rules works. An earlier start may have raised them, and logged that. */
async function followsNewRules(cluster: TestCluster, number: number, ann: TestClient): Promise<void> {
  const client = await cluster.client(number, ann.identity);
  client.session = ann.session;
  const plan = { group_id: 'unknown', from: 'g', role: 'member', except: [], as_operator: false, is_new: false };
  const isUpgraded = async () => (await codeOf(client.read('plan_follow', plan))) === 'NO_SUCH_GROUP';
  await until('the new rules', isUpgraded, { timeoutMs: WAIT_MS });
  client.close();
  const verified = await run(cluster, 'verify', '--data-dir', cluster.tracker(number).dataDir);
  safety.is(verified.code, 0, verified.stderr);
}

// A start is killed at every `stride`th of each system call. Only the save on the way needs a large tree, whose
// conversion is slow.
for (const { version, fileCount, calls, stride } of [
  { version: '0.1.0', fileCount: 0, calls: ['rename'], stride: 1 },
  { version: '0.2.0', fileCount: 0, calls: ['rename'], stride: 1 },
  { version: '0.3.0', fileCount: 20, calls: ['fsync', 'rename', 'unlink'], stride: 1 },
  { version: '0.3.0', fileCount: FOLDER_FILES, calls: ['fsync'], stride: 3 },
]) {
  const hasTree = fileCount > 0;
  testOrSkip(
    test,
    `${version} with ${fileCount} files in a folder: a full disk or a crash loses nothing, and the release then refuses the data`,
    whyNoTampering,
    () =>
      withRelease(version, { count: 1, fileCount }, async (cluster, ann) => {
        const tracker = cluster.tracker(1);
        const { dataDir, program: released } = tracker;
        const expected = await contentsOf(cluster, 1, ann, hasTree);
        await tracker.kill();
        cpSync(dataDir, `${dataDir}.released`, { recursive: true });
        tracker.program = PROGRAM;
        /** @returns whether it became ready before it was killed. */
        const start = async (wrapper: string[] = []): Promise<boolean> => {
          tracker.wrapper = wrapper;
          const { process } = cluster.spawn(1);
          await until(
            'it is ready, or has ended',
            () => tracker.isReady || process!.signalCode || process!.exitCode !== null,
            { timeoutMs: WAIT_MS },
          );
          return tracker.isReady;
        };

        // The new file's WAL has room, and the file itself gets only its first page.
        safety.not.ok(await start(fullDiskAt(join(dataDir, `${STATE_FILE}.new`), 2)));
        await tracker.exit;
        assert.match(tracker.stderr, /The disk is full/, tracker.stderr);
        safety.equal(
          readdirSync(dataDir).filter((name) => /^damaged|^state/.test(name)),
          [],
        );

        // Each start meets what the crash before it has left.
        let crashCount = 0;
        for (const call of calls) {
          rmSync(dataDir, { recursive: true });
          cpSync(`${dataDir}.released`, dataDir, { recursive: true });
          for (let count = stride; !(await start(killedAt(call, count))); count += stride, crashCount++)
            safety.is(await tracker.exit, null, tracker.stderr);
          await tracker.kill();
          safety.ok(await start(), tracker.stderr);
          safety.equal(await contentsOf(cluster, 1, ann, hasTree), expected);
          await followsNewRules(cluster, 1, ann);
          await tracker.kill();
        }
        safety.ok(crashCount > 0);
        safety.equal(
          readdirSync(dataDir).filter((name) => /^damaged|^state\.sqlite\./.test(name)),
          [],
        );

        tracker.program = released;
        await start();
        safety.is(await tracker.exit, 1);
        assert.match(tracker.stderr, /is not known to this program/, tracker.stderr);
        tracker.program = PROGRAM;
        safety.ok(await start(), tracker.stderr);
        safety.equal(await contentsOf(cluster, 1, ann, hasTree), expected);
      }),
  );
}

for (const [version, fileCount] of [[LAST_RELEASE, 100]] as const)
  test(`beside trackers of ${version}, a wiped tracker of either release gets a snapshot from the other`, () =>
    withRelease(version, { count: 3, fileCount }, async (cluster, ann) => {
      const expected = await contentsOf(cluster, 1, ann, true);
      const released = cluster.tracker(1).program;
      const restart = async (number: number, program: string, isWiped = false): Promise<void> => {
        const tracker = cluster.tracker(number);
        await tracker.kill('SIGTERM');
        if (isWiped) rmSync(tracker.dataDir, { recursive: true });
        tracker.program = program;
        cluster.spawn(number);
        await until(
          `tracker ${number} votes`,
          async () => {
            if (!tracker.isReady) return false;
            const client = await cluster.client(number);
            const { trackers } = await client.call('tracker_status', {}).finally(() => client.close());
            return trackers.every(({ role, lag }) => role !== 'learner' && lag === 0);
          },
          { timeoutMs: WAIT_MS },
        );
        safety.equal(await contentsOf(cluster, number, ann, true), expected);
        if (isWiped) safety.ok(cluster.trackers.some(({ stderr }) => stderr.includes('sends a snapshot')));
      };
      await restart(3, PROGRAM, true);
      await restart(2, PROGRAM);
      await restart(1, released, true);
      await restart(1, PROGRAM);
      for (const { number } of cluster.trackers) await followsNewRules(cluster, number, ann);
      for (const { stderr } of cluster.trackers) safety.not.match(stderr, /damage|differs/);
    }));

test('a tracker of 0.3.0 that is far behind gets the converted state, and so completes the majority for new rules', () =>
  withRelease('0.3.0', { count: 3, fileCount: 20 }, async (cluster, ann) => {
    const expected = await contentsOf(cluster, 1, ann, true);
    await cluster.tracker(3).kill();
    const snapshotCounts = () => [1, 2].map((number) => cluster.tracker(number).stderr.split('snapshot taken').length);
    const before = snapshotCounts();
    const isCompacted = async () => {
      await Promise.all(Array.from({ length: 100 }, () => codeOf(ann.command('create_group', G))));
      return snapshotCounts().every((count, at) => count > before[at]! + 2);
    };
    await until('the log has left tracker 3 behind', isCompacted, { timeoutMs: WAIT_MS });

    for (const tracker of cluster.trackers) {
      await tracker.kill();
      tracker.program = PROGRAM;
    }
    for (const number of [2, 3]) cluster.spawn(number);
    const leader = cluster.tracker(2);
    await until('the rules are raised', () => leader.stderr.includes(`"version":${RULES_VERSION_MIN}`), {
      timeoutMs: WAIT_MS,
    });
    assert.match(leader.stderr, 'sends a snapshot');
    safety.equal(await contentsOf(cluster, 3, ann, true), expected);
  }));

test.run();
