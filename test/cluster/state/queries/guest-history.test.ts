// A guest's history begins when it joins. guest-view.test.ts checks the same in random histories.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { toHex } from '../../../../cluster/state/base/bytes.ts';
import { locateFile } from '../../../../cluster/state/queries/locating.ts';
import { resolveMoment } from '../../../../cluster/state/queries/timeline-queries.ts';
import { checkPast } from '../../../../cluster/state/queries/tree-queries.ts';
import { listVersions } from '../../../../cluster/state/queries/version-queries.ts';
import { stateOfPath } from '../../../../cluster/state/tree/path-history.ts';
import { orNull } from '../../../../codec/or-null.ts';
import type { Moment } from '../../../../codec/tracker/rewind-rpc.ts';
import { safety } from '../../../harness/safety.ts';
import { hashOf, TestFolder } from '../folder.ts';
import { ok, refused } from '../world.ts';
import { Project } from './guest-project.ts';
import { readEverything } from './guest-reads.ts';

const test = suite("a guest's history");
const G = { group_id: 'g' };

/** A guest joins a group with a deleted file, a replaced version and a snapshot's file, of which Ann keeps copies. */
function withRetiredFiles(rules?: number) {
  const project = new Project(rules);
  const { world, ann } = project;
  ann.commit([ann.put('report', 'pinned')]);
  ok(world.run('ann', 'create_snapshot', { ...G, name: 'audit' }));
  ann.commit([ann.put('margins', 'deleted'), ann.put('plan', 'replaced'), ann.put('copy', 'current')]);
  const before = { revision: project.revision, at: world.at, id: ann.at('margins')!.id };
  world.at += 1_000;
  ann.commit([ann.remove('margins'), ann.remove('report'), ann.remove('copy'), ann.put('plan', 'current')]);
  ann.commit([], { hold: ['pinned', 'deleted', 'replaced'] });
  project.admitGuest('gus');
  return { project, world, ann, before };
}

test('a guest locates no content that was retired before it joined, unless a snapshot or a later version has it', () => {
  const { world, ann } = withRetiredFiles();
  ann.commit([ann.put('plan', 'later')]);
  const wanted = [
    { file_name: 'margins', version: 1 },
    { file_name: 'margins', manifest_hash: hashOf('deleted') },
    { file_name: 'plan', version: 1 },
    { file_name: 'plan', manifest_hash: hashOf('replaced') },
    { file_name: 'report', manifest_hash: hashOf('pinned') },
    { file_name: 'copy', manifest_hash: hashOf('current') },
    { file_name: 'plan', version: 2 },
  ];
  const locatedBy = (user: string) =>
    wanted.map((params) => orNull(() => locateFile(world.state, world.actor(user), { ...G, ...params })) !== null);
  safety.equal(locatedBy('gus'), [false, false, false, false, true, true, true]);
  assert.ok(locatedBy('ann').every(Boolean));

  const versionsOf = (file_name: string) =>
    orNull(() =>
      listVersions(world.state, world.actor('gus'), { ...G, file_name }).versions.map(({ version }) => version),
    );
  safety.equal(['margins', 'plan', 'report'].map(versionsOf), [null, [3, 2], [1]]);
});

test('no listing names to a guest a file that was deleted before it joined', () => {
  const { project, world, before } = withRetiredFiles();
  const probes = { paths: [''], revisions: [before.revision, project.revision] };
  const readsWithName = (user: string) =>
    [...readEverything(world, user, probes)].flatMap(([read, text]) => (text.includes('margins') ? read : []));
  safety.equal(readsWithName('gus'), []);
  assert.ok(readsWithName('ann').includes('list_deleted'));
});

test("a guest's folder still recognises its copies from before it joined", () => {
  const { world } = withRetiredFiles();
  const items = [
    { path: 'margins', hash: hashOf('deleted') },
    { path: 'plan', hash: hashOf('replaced') },
  ];
  safety.equal(checkPast(world.state, world.actor('gus'), { ...G, items }).past, [true, true]);
});

test('a guest restores and rewinds to a snapshot and to the time since it joined, and to nothing earlier', () => {
  const { project, world, ann, before } = withRetiredFiles();
  const joined = project.revision;
  for (const [file_name, version] of [
    ['margins', null],
    ['margins', 1],
    ['plan', null],
    ['plan', 1],
  ] as const)
    refused(world.run('gus', 'restore_file', { ...G, file_name, version }), 'NO_SUCH_FILE');
  for (const entry of [{}, { entry: before.id }]) {
    const revert = { path: 'margins', expect: 0, revision: before.revision, from: null, ...entry };
    refused(world.run('gus', 'revert', { ...G, reverts: [revert] }), 'INVALID_ARGUMENT');
  }
  const resolve = (moment: Moment) =>
    orNull(() => resolveMoment(world.state, world.actor('gus'), { ...G, moment }).revision);
  safety.equal([{ revision: before.revision }, { at: before.at }, { at: world.at }].map(resolve), [null, null, joined]);

  ann.commit([ann.put('plan', 'later')]);
  ann.commit([], { hold: ['current'] });
  const reverts = [
    { path: 'plan', expect: ann.at('plan')!.revision, revision: joined, from: null },
    { path: 'report', expect: 0, revision: resolve({ snapshot: 'audit' })!, from: null },
  ];
  assert.equal(world.run('gus', 'revert', { ...G, reverts }).reply, { ok: true, result: { refused: [] } });
});

test('a guest cannot restore an old content for which thinning lets a later revision stand', () => {
  const project = new Project();
  const { world, ann } = project;
  // The versions of `plan` are thinned too, so the content stays under another name.
  ann.commit([ann.put('plan', 'secret'), ann.put('draft', 'secret')]);
  ann.commit([ann.put('plan', 'public'), ann.remove('draft')], { hold: ['secret'] });
  project.admitGuest('gus');
  const { revision } = project;
  const contentThen = () => stateOfPath(world.state, world.state.groups.get('g')!, 'plan', revision)!.content;
  const shown = contentThen();
  while (contentThen() === shown) ann.commit([ann.put('plan', `edit ${world.index}`)]);

  const revert = { path: 'plan', expect: ann.at('plan')!.revision, revision, from: null };
  const { reply } = world.run('gus', 'revert', { ...G, reverts: [revert] });
  safety.equal(reply, { ok: true, result: { refused: [{ index: 0, reason: 'unavailable' }] } });
});

test('no fallback makes a version from before a guest joined current, and the file stays listed', () => {
  for (const [rules, expected] of [
    [undefined, 'latest'],
    [11, 'secret'],
  ] as const) {
    const project = new Project(rules);
    const { world, ann } = project;
    ann.commit([ann.put('plan', 'secret')]);
    ann.commit([ann.put('plan', 'public')], { hold: ['secret'] });
    project.admitGuest('gus');
    const gus = new TestFolder(world, 'gus');
    gus.commit([gus.put('plan', 'latest')]);
    ann.commit([], { release: ['public'] });

    gus.commit([], { release: ['latest'] });
    safety.is(
      world.state.entries.file(world.state.groups.get('g')!, 'plan')!.content.manifestHash,
      toHex(hashOf(expected)),
    );
  }
});

test('under rules 11, a guest restores a file from before it joined, as in release 0.11.0', () => {
  const { world } = withRetiredFiles(11);
  ok(world.run('gus', 'restore_file', { ...G, file_name: 'margins', version: null }));
});

test.run();
