// A store in a bucket, with a real tracker, a member's daemon and an S3 server. Importing this starts them.
import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import { speedUpSchedules } from '../../../daemon/base/system/ticks.ts';
import { S3Server } from '../../harness/s3-server.ts';
import { LocalTeam } from '../local-team.ts';
import { startBucketStore } from './local-store.ts';

type StoreArguments = Parameters<typeof startBucketStore>;

export const MIB = 2 ** 20;
export const CACHE_SIZE = 8 * MIB;

speedUpSchedules(10);
export const s3 = await S3Server.start();
export const team = await LocalTeam.start();
export const ann = await team.member('ann');
const limits = { groups_per_user: 99, files_per_user: 100_000, by_invitation: true };
await team.cluster.administer({ type: 'set_limits', payload: limits });
export let store = await startBucketStore(team, s3.access(), { cacheSize: CACHE_SIZE });
export let group_id = '';
let groupCount = 0;

/** Returns a suite whose tests each get a new group. */
export function storeSuite(title: string) {
  const test = suite(title);
  test.before.each(startGroup);
  test.after(async () => {
    await store.daemon.close();
    await team.close();
    await s3[Symbol.asyncDispose]();
  });
  return test;
}

/** Starts another store, after the test has closed the last one. */
export async function startStoreAgain(...options: [StoreArguments[1], StoreArguments[2]]): Promise<void> {
  store = await startBucketStore(team, ...options);
}

export const pathOf = (name: string): string => ann.path(join(group_id, name));
export const write = (name: string, content: string | Buffer): string => ann.write(join(group_id, name), content);
export const settle = (timeout_ms = 30_000) => ann.call('wait_for_folder', { group_id, everyone: true, timeout_ms });
export const status = () => store.call('bucket_status', {});
export const isOfContent = (key: string): boolean => key !== 'owner' && !key.startsWith('log/');
export const contentKeys = (): string[] => [...s3.objects.keys()].filter(isOfContent);
export const contentCalls = (): string[] =>
  s3.calls.filter(({ key }) => isOfContent(key)).map(({ operation }) => operation);

/** Returns the sizes of the entries in the store's cache. */
export function cachedSizes(): number[] {
  const directory = join(team.dir, 'store-data/bucket/cache');
  return readdirSync(directory).map((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0);
}

async function startGroup(): Promise<void> {
  group_id = `team-${++groupCount}`;
  await ann.call('create_group', { group_id, team: true });
  mkdirSync(pathOf(''), { recursive: true });
  await ann.call('sync', { group_id, path: pathOf('') });
  await settle();
  s3.takeCounts();
}

/** Stores files, and returns the keys of their objects. */
export async function storeFiles(files: Record<string, string | Buffer>): Promise<string[]> {
  const before = contentKeys();
  for (const [name, content] of Object.entries(files)) write(name, content);
  await settle();
  return contentKeys().filter((key) => !before.includes(key));
}

export async function free(...paths: string[]): Promise<number> {
  return (await ann.call('free', { group_id, paths })).files;
}

export async function download(file_name: string, options: { version?: number } = {}): Promise<Buffer> {
  const destination = ann.path(randomBytes(4).toString('hex'));
  mkdirSync(destination);
  await ann.call('download_file', { group_id, file_name, destination, ...options });
  return readFileSync(join(destination, file_name));
}
