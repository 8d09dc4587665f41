// Daemons of every release exchange files with today's, in both directions.
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { suite } from 'uvu';
import { sha1Of } from '../../harness/files.ts';
import { Folder, startFrom } from '../../harness/folders.ts';
import { RELEASES, unpackRelease } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, inWorld } from '../../harness/world.ts';

const MIB = 1024 * 1024;
/** Large enough for a fast link to use runs, with a short last piece. */
const LARGE_BYTES = 100 * MIB + 5;
const test = suite('released peers');

/** @returns the SHA-1 of a new file that has its sharer's name. */
async function share(from: Daemon): Promise<string> {
  const { path, sha1 } = from.file(from.name, LARGE_BYTES);
  await from.ok('upload_file', path, 'shared');
  return sha1;
}

async function download(from: Daemon, to: Daemon, sha1: string): Promise<void> {
  await to.ok('download_file', 'shared', from.name, to.path(from.name), '--peer', from.name);
  safety.is(sha1Of(to.path(from.name)), sha1, `from ${from.name} to ${to.name}`);
}

/** A file of each size class arrives, and then an edit of each. */
async function syncFiles(from: Folder, to: Folder): Promise<void> {
  const files = [5_000, 300_000, 3 * MIB].map((size) => ({
    name: `${from.member.name}-${size}`,
    bytes: randomBytes(size),
  }));
  for (const edit of ['first', 'second']) {
    for (const { name, bytes } of files) writeFileSync(from.path(name), bytes.fill(edit, 1_000, 1_010));
    const isThere = ({ name, bytes }: (typeof files)[number]) =>
      existsSync(to.path(name)) && readFileSync(to.path(name)).equals(bytes);
    await until(`${to.root} has the ${edit} versions`, () => files.every(isThere), { everyMs: 50 });
  }
}

test(
  'a daemon exchanges single files with every release, and syncs folders with all but 0.1.0',
  inWorld(async (world) => {
    await world.startTrackers();
    const { ann } = await world.people('ann');
    await ann.ok('create_group', 'shared');
    const ofAnn = await share(ann);
    const withRelease = async (release: string, index: number) => {
      const bins = unpackRelease(release, world.dir);
      const old = await (await startFrom(world, bins, world.daemon(`old${index}`))).enter();
      await old.ok('join_group', 'shared');
      await ann.ok('accept_request', 'shared', old.name);
      await download(ann, old, ofAnn);
      await download(old, ann, await share(old));
      if (release === '0.1.0') return;
      const synced = `synced${index}`;
      await world.group(synced, ann, old);
      const a = await new Folder(ann, synced).sync();
      const b = new Folder(old, synced);
      // In one directory, the keeper of 0.2.0 may fetch a file's first version while its watch publishes the second.
      const outbox = release === '0.2.0' ? new Folder(old, synced, old.path('outbox')) : b;
      for (const folder of [b, outbox]) folder.write({});
      if (release === '0.2.0') await b.ok('keep', b.root).then(() => old.ok('watch', outbox.root, synced));
      else await b.sync();
      await Promise.all([syncFiles(a, b), syncFiles(outbox, a)]);
    };
    await Promise.all(RELEASES.map(withRelease));
    safety.not.match(world.logs(), /banned|broke the protocol/);
  }, 1),
);

test.run();
