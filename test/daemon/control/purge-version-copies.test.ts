// A purge of earlier versions empties the readers' caches, and spares the copies that another path needs.
import '../../harness/cheap-scrypt.cjs';
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as assert from 'uvu/assert';
import { mtHere } from '../../cli/run-mt.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { LocalGateway } from '../gateway/local-gateway.ts';
import type { LocalMember } from '../local-team.ts';
import { ann, bob, cat, group_id, mt, purge, save, settle, suiteWithTeam, sync, team } from './purging-team.ts';

const test = suiteWithTeam('the copies of purged earlier versions');

async function readVersion(member: LocalMember, path: string, version: number): Promise<string> {
  const { stdout } = await mtHere(['cat', group_id, path, '--version', String(version)], {
    socket: member.daemon.socket,
  });
  return stdout;
}

function cachedTextsOf(member: LocalMember): string[] {
  const directory = join(dirname(member.daemon.socket), 'cache');
  const textOf = (name: string): string[] => {
    try {
      return [readFileSync(join(directory, name), 'latin1')];
    } catch {
      // The daemon has deleted it since the listing.
      return [];
    }
  };
  return readdirSync(directory).flatMap(textOf).sort();
}

test("a reader's cache loses the purged version, and keeps the one that stays", async () => {
  await Promise.all([sync(ann), sync(bob)]);
  await save('f', 'secret', 'kept', 'clean');
  assert.equal([await readVersion(cat, 'f', 1), await readVersion(cat, 'f', 2)], ['secret', 'kept']);
  await until('both versions are cached', () => cachedTextsOf(cat).join() === 'kept,secret');

  await purge('f', { keep: 1 });
  await until('the purged version has left the cache', () => !cachedTextsOf(cat).includes('secret'));
  safety.equal(cachedTextsOf(cat), ['kept']);
  safety.is(await readVersion(cat, 'f', 1), '');

  const again = await mt('purge', group_id, 'f', '--earlier-versions', '--keep', '1', '--yes');
  assert.match(again.stdout, 'Purged none of the listed versions of f.');
});

test("a wait for everyone ends only once the gateway's cache has lost the purged version", async () => {
  await Promise.all([sync(ann), sync(bob)]);
  const cached = (): string[] => readdirSync(join(team.dir, 'gateway/cache'));
  const gateway = await LocalGateway.start(team);
  const linkAndRead = async (text: string): Promise<string> => {
    const { download_url } = JSON.parse((await mt('link', group_id, 'f', '--json')).stdout);
    const isCached = async () => (await gateway.read(download_url))?.toString() === text && cached().length > 0;
    await until('the gateway has cached the version', isCached);
    return download_url;
  };
  try {
    await save('f', 'secret');
    const url = await linkAndRead('secret');
    await save('f', 'clean');
    await purge('f');
    safety.is(await gateway.read(url), null);

    await ann.call('wait_for_folder', { group_id, everyone: true });
    safety.equal(cached(), []);
    await linkAndRead('clean');
  } finally {
    await gateway.close();
  }
  safety.equal(cached(), [], 'no purge reaches a gateway that has stopped');
});

test("another file's version stays readable if its only copy was archived as the purged file's", async () => {
  await sync(bob);
  await ann.publish('f', 'only copy');
  await settle(bob);
  await ann.publish('f', 'clean');
  await settle(bob);
  // Bob never receives this version of `g`, and Cat overwrites it.
  await bob.call('sync', { group_id, path: null, paused: true });
  await cat.publish('g', 'only copy');
  await cat.publish('g', 'newer');
  await bob.call('sync', { group_id, path: null, paused: false });
  await settle(bob);

  assert.equal((await purge('f')).kept, [{ version: 1, used_by: 'g', current: false }]);
  await settle(bob);
  safety.is(await readVersion(cat, 'g', 1), 'only copy');
});

test.run();
