// On macOS too, an update gives nobody new access to a file. The real programs run in an imitation of that system.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { DaemonClient } from '../../../cli/client/daemon-client.ts';
import { aclsOf, whyNoAcls } from '../../harness/acls.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { makeTree } from '../../harness/trees.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('ACLs on macOS');

const REFUSAL = /ACL of .* cannot be kept/;

testOrSkip(
  test,
  "on macOS an update keeps a file's deny entry, and adds no inherited one",
  whyNoAcls,
  inWorld(
    async (world) => {
      await world.startTracker(1);
      const { cat, dan } = await world.people('cat', 'dan');
      await world.group('lab', cat, dan);
      const update = async (text: string): Promise<void> => {
        for (const name of ['with', 'without']) {
          writeFileSync(cat.path(name), name + text);
          await cat.ok('upload_file', cat.path(name), 'lab', '--replace');
          await dan.ok('download_file', 'lab', name, dan.path('got'), '--update');
        }
        await dan.ok('wait', 'lab');
      };
      mkdirSync(dan.path('got'));
      await dan.ok('sync', 'lab', dan.path('Team'));
      await update('1');
      const paths = ['Team/with', 'got/with', 'got/without'].map((name) => dan.path(name));
      execFileSync('setfacl', ['-m', 'user:12345:---', ...paths.slice(0, 2)]);
      execFileSync('setfacl', ['-d', '-m', 'user:23456:rw', dan.path('got')]);
      const before = aclsOf(...paths);

      await update('22');
      for (const path of paths) safety.match(readFileSync(path, 'utf8'), '22');
      safety.is(aclsOf(...paths), before);
    },
    { trackerCount: 1, asMacos: true },
  ),
);

testOrSkip(
  test,
  "on macOS a new file gets its directory's deny entry, and the archive gets no entry",
  whyNoAcls,
  inWorld(
    async (world) => {
      await world.startTracker(1);
      const { cat, dan } = await world.people('cat', 'dan');
      await world.group('lab', cat, dan);
      const download = async (): Promise<void> => {
        await cat.ok('wait', 'lab');
        await dan.ok('download_file', 'lab', 'top/', dan.path('got'), '--update');
        await dan.ok('wait', 'lab');
      };
      makeTree(cat.path('Team'), { 'top/sub/old': 'old' });
      for (const name of ['Team', 'got']) mkdirSync(dan.path(name));
      execFileSync('setfacl', ['-d', '-m', 'user:23456:rwx', dan.path('Team')]);
      for (const person of [cat, dan]) await person.ok('sync', 'lab', person.path('Team'));
      await download();
      const directories = ['Team', 'Team/top/sub', 'got/top/sub'].map((name) => dan.path(name));
      execFileSync('setfacl', ['-m', 'user:12345:---,default:user:12345:---', ...directories]);

      writeFileSync(cat.path('Team/top/sub/new'), 'new');
      makeTree(cat.path('item'), { inner: 'inner' });
      await cat.ok('upload_file', cat.path('item'), 'lab');
      await download();
      for (const name of ['Team/top/sub/new', 'got/top/sub/new', 'Team/item', 'Team/item/inner'])
        safety.match(aclsOf(dan.path(name)), /^user:12345:---/m, name);
      safety.equal(readdirSync(dan.path('got/top/sub')).sort(), ['new', 'old']);
      safety.is(/^user:23456/m.test(aclsOf(dan.path('Team/.mt-kept/lab'))), false);
    },
    { trackerCount: 1, asMacos: true },
  ),
);

testOrSkip(
  test,
  "on macOS a folder on a file server stages no file whose ACL differs from the staging area's",
  whyNoAcls,
  inWorld(
    async (world) => {
      await world.startTracker(1);
      const { cat, dan } = await world.people('cat', 'dan');
      await world.group('lab', cat, dan);
      const root = dan.path('On a file server');
      makeTree(cat.path('Team'), { 'closed/old': 'old' });
      mkdirSync(root);
      execFileSync('setfacl', ['-d', '-m', 'user:23456:rwx', root]);
      await cat.ok('sync', 'lab', cat.path('Team'));
      await cat.ok('wait', 'lab');
      await dan.ok('sync', 'lab', root);
      await dan.ok('wait', 'lab');
      execFileSync('setfacl', ['-x', 'user:23456,default:user:23456', join(root, 'closed')]);

      for (const name of ['closed/new', 'open']) writeFileSync(cat.path(`Team/${name}`), name);
      await until('the open file arrives', () => readdirSync(root).includes('open'));
      await until('the refusal', async () => REFUSAL.test(JSON.stringify(await dan.ok('status'))));
      safety.equal(readdirSync(join(root, 'closed')), ['old']);

      const source = dan.path('dropped');
      writeFileSync(source, 'dropped');
      const client = new DaemonClient(dan.socket, 60_000);
      const upload = { group_id: 'lab', path: 'closed/dropped', source, existing: 'refuse' } as const;
      const added = client.rpc('add_entry', upload, { signal: new AbortController().signal });
      safety.match(await added.then(String, String).finally(() => client.close()), REFUSAL);
    },
    { trackerCount: 1, asMacos: true },
  ),
);

testOrSkip(
  test,
  'on macOS a download to a file server replaces nothing whose ACL differs from that of its part files',
  whyNoAcls,
  inWorld(
    async (world) => {
      await world.startTracker(1);
      const { cat, dan } = await world.people('cat', 'dan');
      await world.group('lab', cat, dan);
      const root = dan.path('On a file server');
      mkdirSync(root);
      // Without write access, so that the imitation's mask does not vary with a file's mode.
      execFileSync('setfacl', ['-d', '-m', 'user:23456:rx', root]);
      makeTree(cat.path('Team'), { 'top/sub': null });
      mkdirSync(cat.path('item'));
      await cat.ok('sync', 'lab', cat.path('Team'));
      const publish = async (text: string): Promise<void> => {
        for (const name of ['Team/top/sub/plan', 'Team/plan', 'item/plan']) writeFileSync(cat.path(name), text);
        await cat.ok('wait', 'lab');
        await cat.ok('upload_file', cat.path('item'), 'lab', '--replace');
      };
      const download = (name: string) => ['download_file', 'lab', name, join(root, name), '-T', '--update'];
      const plans = { plan: 'plan', item: 'item/plan', 'top/': 'top/sub/plan' };
      for (const text of ['1', '22']) {
        await publish(text);
        for (const name of Object.keys(plans)) await dan.ok(...download(name));
      }

      execFileSync('setfacl', ['-x', 'user:23456', ...Object.values(plans).map((path) => join(root, path))]);
      await publish('333');
      for (const [name, path] of Object.entries(plans)) {
        safety.match((await dan.mt(...download(name))).stderr, REFUSAL, name);
        safety.is(readFileSync(join(root, path), 'utf8'), '22');
      }
      assert.equal(readdirSync(root).sort(), ['item', 'plan', 'top']);
    },
    { trackerCount: 1, asMacos: true },
  ),
);

test.run();
