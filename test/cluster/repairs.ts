// What the tests of repairs share: clusters of real trackers, ways to damage their files, and questions about the
// outcome.
import { closeSync, openSync, readdirSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import Database from 'better-sqlite3';
import type { Test } from 'uvu';
import * as assert from 'uvu/assert';
import { STATE_FILE } from '../../cluster/persistence/state-file.ts';
import { DATABASE_FILE } from '../../cluster/persistence/tracker-database.ts';
import { testOrSkip } from '../harness/skip.ts';
import { run, type TestClient, TestCluster, type TestTracker, until } from './harness.ts';

/** A test with a cluster that has not been started. `CASE=text` runs only the tests whose name has that text. */
export function clusterTest(
  test: Test,
  name: string,
  { count, skip = null }: { count: number; skip?: string | null },
  body: (cluster: TestCluster) => Promise<void>,
): void {
  if (!name.includes(process.env.CASE ?? '')) return;
  testOrSkip(test, name, skip, async () => {
    const cluster = await TestCluster.make(count);
    try {
      await body(cluster);
    } finally {
      await cluster.stop();
    }
  });
}

/** Starts the cluster. @returns a user who has the group `g`. */
export async function withAnn(cluster: TestCluster): Promise<TestClient> {
  for (const { number } of cluster.trackers) cluster.spawn(number);
  await cluster.allReady();
  const ann = await (await cluster.client(1)).signUp('ann-lee');
  await ann.command('create_group', { group_id: 'g' });
  return ann;
}

/** The same user and session at a tracker that serves reads. */
export function again(cluster: TestCluster, number: number, ann: TestClient): Promise<TestClient> {
  return until(`tracker ${number} serves`, async () => {
    const client = await cluster.client(number, ann.identity).catch(() => null);
    if (!client) return null;
    client.session = ann.session;
    const page = { session: ann.session, after: null, limit: 1 };
    if (await client.call('list_groups', page, { timeoutMs: 1_000 }).catch(() => null)) return client;
    client.close();
    return null;
  });
}

export async function groupsOf(client: TestClient): Promise<string[]> {
  return (await client.read('list_groups', {})).groups.map(({ group_id }) => group_id);
}

export async function succeeds(cluster: TestCluster, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(cluster, ...args);
  assert.is(code, 0, `${args.join(' ')}: ${stderr}`);
  return stdout;
}

export function says(tracker: TestTracker, pattern: RegExp): Promise<true> {
  return until(`tracker ${tracker.number} says ${pattern}`, () => pattern.test(tracker.stderr));
}

/** Flips a bit in every row of a stopped tracker's state that has this text. */
export function flipInState({ dataDir }: TestTracker, text: string): void {
  const fd = openSync(join(dataDir, STATE_FILE), 'r+');
  const bytes = readFileSync(fd);
  assert.ok(bytes.includes(text), `the state has "${text}"`);
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1)) {
    writeSync(fd, Buffer.of(bytes[at]! ^ 2), 0, 1, at);
  }
  closeSync(fd);
}

/** @returns the first value that the statement gives, if it is a query. */
export function inLog({ dataDir }: TestTracker, sql: string): unknown {
  const db = new Database(join(dataDir, DATABASE_FILE));
  try {
    const statement = db.prepare(sql);
    return statement.reader ? statement.pluck().get() : statement.run();
  } finally {
    db.close();
  }
}

/** The files in its `damaged-…` directories, without WALs. */
export function setAsideBy({ dataDir }: TestTracker): string[] {
  const directories = readdirSync(dataDir).filter((name) => name.startsWith('damaged-'));
  return directories.flatMap((name) => readdirSync(join(dataDir, name)).filter((file) => file.endsWith('.sqlite')));
}
