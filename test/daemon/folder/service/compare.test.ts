// The comparison of a directory with a group, against the real tracker state.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { comparisonNotes, firstSyncWarnings } from '../../../../cli/render/first-sync.ts';
import { listPast } from '../../../../cluster/state/queries/past-listing.ts';
import { changes, checkPast } from '../../../../cluster/state/queries/tree-queries.ts';
import type { CommitStep } from '../../../../codec/tracker/tree-rpc.ts';
import { type CompareRequest, compareFiles } from '../../../../daemon/folder/service/compare.ts';
import { hashBytes } from '../../../../daemon/storage/disk/hash-bytes.ts';
import { TestFolder } from '../../../cluster/state/folder.ts';
import { ok, StateWorld } from '../../../cluster/state/world.ts';
import { safety } from '../../../harness/safety.ts';

const test = suite('daemon/folder compare');
const G = { group_id: 'g' };
type Files = Readonly<Record<string, string>>;

const hashed = (text: string) => hashBytes(Buffer.from(text));

function groupWith(content: Files) {
  const world = StateWorld.ofToday().people('ann', 'bob', 'eve').group('g', 'ann', 'bob');
  const ann = new TestFolder(world, 'ann');
  const publish = (files: Files) =>
    ann.commit(
      Object.entries(files).map(
        ([path, text]) => ({ ...ann.put(path), manifest: new Uint8Array(hashed(text).manifest) }) as CommitStep,
      ),
    );
  publish(content);
  async function compare(files: Files, { userId = 'ann', readsMax = Number.POSITIVE_INFINITY } = {}) {
    const actor = world.actor(userId);
    const traffic: unknown[] = [];
    const deadline = new AbortController();
    const reads: string[] = [];
    const read = async (method: 'changes' | 'list_past', params: never) => {
      const answer = { changes, list_past: listPast }[method](world.state, actor, params);
      traffic.push({ method, params, answer });
      return answer;
    };
    const request: CompareRequest = {
      client: { read } as never,
      wait: {},
      groupId: 'g',
      group: changes(world.state, actor, { ...G, since: 0, after: null }).settings!,
      userId,
      disk: {
        read: (path) => {
          if (reads.push(path) === readsMax) deadline.abort();
          return Buffer.from(files[path]!);
        },
        hash: () => Promise.reject(new Error('no file is large')),
      },
      files: Object.entries(files).map(([path, text]) => ({ path, diskPath: path, size: text.length })),
      onProgress: () => {},
    };
    const result = await compareFiles(request, () => deadline.signal);
    const first = { files: request.files.length, size: 0, is_complete: true, others: 1 };
    return {
      ...result,
      reads,
      traffic,
      summary: result.findings.map(({ files: count, kind, outcome }) => `${count} ${kind} ${outcome}`),
      sentence: firstSyncWarnings('g', 'dir', first, { ...result, has_synced: false })[0]!,
    };
  }
  return { world, ann, publish, compare };
}

test('what the trackers are asked does not depend on the local files', async () => {
  const { compare, publish } = groupWith({ a: 'one', b: 'two' });
  publish({ a: 'new' });
  const full = await compare({ a: 'one', b: 'own', copy: 'two', salaries: 'secret' });
  safety.equal(full.traffic, (await compare({})).traffic);
  assert.not.ok(full.reads.includes('salaries'), 'a file of a size that the group lacks is not read');
});

test('old copies are those that the trackers would call past, through nested and repeated moves', async () => {
  const { world, ann, publish, compare } = groupWith({ 'a/b/f': 'v1', 'a/g': 'gone', 'a/h': 'moved' });
  publish({ 'a/b/f': 'v2' });
  ann.commit([ann.remove('a/g')]);
  for (const [from, to] of [
    ['a/h', 'a/b/g'],
    ['a/b', 'a/c'],
    ['a', 'd'],
    ['d/c', 'e'],
  ] as const)
    ann.commit([ann.move(from, to)]);
  publish({ 'a/b/f': 'other' });
  for (const directory of ['a', 'a/b', 'a/c', 'd', 'd/b', 'd/c', 'e', 'x'])
    for (const path of ['f', 'g', 'h'].map((name) => `${directory}/${name}`))
      for (const text of ['v1', 'v2', 'gone', 'moved', 'other', 'own']) {
        const items = [{ path, hash: Buffer.from(hashed(text).hash, 'hex') }];
        const [isPast] = checkPast(world.state, world.actor('ann'), { ...G, items }).past;
        assert.is((await compare({ [path]: text })).findings[0]!.outcome === 'follow', isPast, `${path} ${text}`);
      }
});

test('a past of several pages is read whole', async () => {
  const half = (name: string, text: string) =>
    Object.fromEntries(Array.from({ length: 600 }, (_, at) => [`${name}/${at}`, `${text} ${at}`]));
  const { publish, compare } = groupWith(half('a', 'old'));
  for (const files of [half('b', 'old'), half('a', 'new'), half('b', 'new')]) publish(files);
  assert.equal((await compare({ ...half('a', 'old'), ...half('b', 'old') })).summary, ['1200 different follow']);
});

test('the past is for members, and has nothing of a purged content', async () => {
  const { world, ann, compare } = groupWith({ pin: '1234' });
  ann.commit([ann.move('pin', 'code')]);
  ann.commit([ann.remove('code')]);
  const isListed = async () => JSON.stringify((await compare({})).traffic).includes(hashed('1234').hash.slice(0, 12));
  assert.ok(await isListed());
  safety.throws(() => listPast(world.state, world.actor('eve'), { ...G, after: null }), /member/);
  ok(world.run('ann', 'purge', { ...G, path: 'code', from: null }));
  safety.is(await isListed(), false);
});

test('after a purge, it warns that the sync destroys old copies', async () => {
  const { world, ann, compare } = groupWith({ pin: '1234' });
  const notes = async () => comparisonNotes({ ...(await compare({ pin: '1234' })), has_synced: false }).join();
  ann.commit([ann.remove('pin')]);
  assert.is(await notes(), '');
  ok(world.run('ann', 'purge', { ...G, path: 'pin', from: null }));
  safety.match(await notes(), 'Your copies of those are not published');
});

test('a renamed or moved directory is one example, and a single copy is not', async () => {
  const { compare } = groupWith({ 'new/a': 'a', 'new/src/b': 'b', 'done/p/c': 'c', 'work/d': 'd', e: 'e', empty: '' });
  const renamed = { 'old/a': 'a', 'old/src/b': 'b', 'old/more': '0', 'work/p/c': 'c', 'work/d': 'd' };
  const { findings } = await compare({ ...renamed, 'own/e': 'e', 'own/1': '1', 'own/2': '2', blank: '' });
  assert.equal(findings.at(-1)!.paths, [
    { path: 'old/', group_path: 'new/', files: 2 },
    { path: 'work/p/', group_path: 'done/p/', files: 1 },
    { path: 'own/e', group_path: 'e', files: 1 },
  ]);
});

test('when the time is up, the rest is unchecked and the number is an upper bound', async () => {
  const { compare } = groupWith({ a: 'a', b: 'b', c: 'c' });
  const { summary, sentence } = await compare({ a: 'a', b: 'B', c: 'longer', copy: 'c' }, { readsMax: 2 });
  assert.equal(summary, ['1 equal none', '1 different publish', '1 elsewhere publish', '1 unchecked unknown']);
  assert.match(sentence, 'publishes up to 3 files');
});

test('what the user may not publish is withheld', async () => {
  const { world, compare } = groupWith({ a: 'a' });
  const summary = async () => (await compare({ a: 'edit', b: 'own' }, { userId: 'bob' })).summary;
  assert.equal(await summary(), ['1 new publish', '1 different withhold']);
  ok(world.run('ann', 'change_role', { ...G, user_id: 'bob', role: 'reader' }));
  assert.equal(await summary(), ['1 new withhold', '1 different withhold']);
});

test.run();
