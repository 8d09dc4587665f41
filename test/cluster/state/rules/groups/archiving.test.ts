// An archived group at the trackers: no command of the log changes it, and reopening lets each work again.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isArchivedOffsite } from '../../../../../cluster/node/server/archiving.ts';
import { alwaysAllows } from '../../../../../cluster/state/access/rights.ts';
import { COMMAND_TYPES } from '../../../../../cluster/state/log/commands.ts';
import { payloadOfCommit } from '../../../../../cluster/state/log/commit-payload.ts';
import type { Applied, CommandType, Payloads } from '../../../../../cluster/state/log/types.ts';
import { reportArchiving } from '../../../../../cluster/state/queries/archiving-report.ts';
import { changes } from '../../../../../cluster/state/queries/tree-queries.ts';
import { appEditSchema } from '../../../../../codec/tracker/app-rpc.ts';
import { type Health, unknownHealth } from '../../../../../codec/tracker/health.ts';
import { safety } from '../../../../harness/safety.ts';
import { EXAMPLES } from '../../examples.ts';
import { hashOf, realContentOf, TestFolder } from '../../folder.ts';
import { asOperator } from '../../operator.ts';
import { closeState, fingerprintOf, hashHex, ok, refused, StateWorld, secretHashOf } from '../../world.ts';

const test = suite('cluster/state archiving');
const G = { group_id: 'g' };
const FILE = { ...G, file_name: 'plan' };
const NEW = realContentOf('new');

/** Ann owns the stored group g. Bob is an admin, has a link and an app password, and the only copy of `plan` v2. */
function project() {
  const world = StateWorld.ofToday().people('ann', 'bob', 'cat');
  ok(world.runCluster('set_limits', { groups_per_user: 1, files_per_user: 100, by_invitation: true }));
  ok(world.runCluster('set_gateway_url', { url: 'https://files.example.org', key: fingerprintOf('gateway') }));
  ok(world.storeCode('code'));
  ok(world.storeLogin('store', 'code'));
  ok(world.run('ann', 'create_group', { ...G, team: true }));
  ok(world.run('ann', 'add_member', { ...G, user_id: 'bob', role: 'admin' }));
  ok(world.run('ann', 'add_member', { ...G, user_id: 'cat', role: 'member' }));
  ok(world.runCluster('set_limits', { groups_per_user: 1, files_per_user: 100, by_invitation: false }));
  const bob = new TestFolder(world, 'bob');
  const store = Object.assign(new TestFolder(world, 'store'), { mode: 'receive' });
  const { revision } = bob.commit(['plan', 'a/file', 'deleted'].map((path) => bob.put(path)));
  store.commit([], { hold: ['plan', 'a/file'] });
  bob.commit([bob.put('plan', 'second'), bob.remove('deleted')]);
  ok(world.run('bob', 'create_snapshot', { ...G, name: 'v1' }));
  ok(
    world.run('bob', 'create_link', { ...exampleOf('create_link'), password: null, secret_hash: secretHashOf('link') }),
  );
  ok(
    world.run('bob', 'create_app_password', {
      ...exampleOf('create_app_password'),
      path: '',
      secret_hash: secretHashOf('app'),
    }),
  );
  return { world, bob, store, revision };
}
type Project = ReturnType<typeof project>;

/** Returns a command's example, aimed at Bob and his last copy. */
function exampleOf<T extends CommandType>(type: T): Payloads[T] {
  const { payload } = EXAMPLES[type];
  const aims = Object.entries({ ...FILE, user_id: 'bob', manifest_hash: hashOf('second') });
  return { ...payload, ...Object.fromEntries(aims.filter(([name]) => name in payload)) } as Payloads[T];
}

function send({ world }: Project, type: CommandType, fields: object = {}): Applied {
  const payload = { ...exampleOf(type), ...fields } as never;
  if (type.startsWith('operator_')) return asOperator(world, type, payload);
  if (EXAMPLES[type].actor.fingerprint === null) return world.runCluster(type as never, payload);
  if (type === 'purge_versions') return world.run('ann', type, payload);
  return world.run(/^(app|link)_/.test(type) ? 'gateway' : 'bob', type, payload);
}

function setArchived({ world }: Project, on: boolean): void {
  ok(world.run('ann', 'archive_group', { ...G, on, force: true }));
}

/** What archiving freezes. A removed account's files get another publisher, and with it a new revision. */
function frozenPartOf({ world }: Project): unknown {
  world.finishJobs();
  const page = changes(world.state, world.actor('cat'), { ...G, since: 0, after: null });
  const entries = page.changes.map(({ publisher: _p, revision: _r, ...entry }) => [entry.path, entry]);
  return [Object.fromEntries(entries), page.settings!.rules, world.state.groups.get('g')!.tree!.snapshots[0]?.name];
}

const APP = { secret_hash: secretHashOf('app') };
const APP_EDIT = { path: 'plan', expect: 'anything', to: 'moved', to_expect: 'nothing', mtime_ms: 1, life_ms: 1_000 };

/** For each command that writes, the fields with which its example succeeds in an open group. */
const WRITES: { readonly [T in CommandType]?: (project: Project) => object[] } = {
  commit: ({ bob }) =>
    [
      bob.put('new'),
      bob.touch('plan', 1),
      bob.mkdir('d'),
      bob.link('l', 'plan'),
      bob.move('a', 'b'),
      bob.remove('plan'),
    ].map((step) => payloadOfCommit(bob.params([step]))),
  share_file: () => [{ file_name: 'new' }],
  replace_file: () => [{ ...NEW, replaces: null }],
  restore_file: () => [{}, { file_name: 'deleted' }],
  remove_file: () => [{}],
  remove_version: () => [{}],
  remove_directory: () => [{}],
  change_publisher: () => [{ user_id: 'cat' }],
  edit_tree: () => [{}, { path: 'new', to: null }],
  edit_entries: () => ['moved', null].map((to) => ({ edits: [{ path: 'plan', to, replace: false }] })),
  upload: () => [NEW],
  revert: ({ bob, revision }) => [
    { reverts: [{ path: 'plan', expect: bob.at('plan')!.revision, revision, from: null }] },
  ],
  change_ignore_rules: () => [{}],
  lock: () => [{ path: 'plan' }],
  unlock: () => [{ path: 'plan' }],
  remove_snapshot: () => [{}],
  purge_versions: ({ bob }) => [{ path: 'plan', keep: 9, expect: { revision: bob.at('plan')!.revision, versions: 0 } }],
  link_upload: () => [{ ...NEW, secret_hash: secretHashOf('link') }],
  app_upload: () => [{ ...NEW, ...APP, directory: 0 }],
  app_edit: () =>
    appEditSchema.options.flatMap(({ entries }) => {
      const op = entries.op.literal;
      const fields = Object.fromEntries(Object.entries(APP_EDIT).filter(([name]) => name in entries));
      if (op === 'copy') Object.assign(fields, { path: 'a/file', hash: hashOf('a/file') });
      return op === 'note_use' ? [] : { ...APP, edit: { op, ...fields, ...(op === 'mkdir' && { path: 'new' }) } };
    }),
};

test('every write is refused, and works after reopening', () => {
  // `reports` is a batch of commits.
  assert.equal(
    COMMAND_TYPES.filter((type) => !alwaysAllows('archived', type) && !WRITES[type] && type !== 'reports'),
    [],
  );
  const sample = project();
  for (const type of COMMAND_TYPES) {
    for (const fields of WRITES[type]?.(sample) ?? []) {
      const made = project();
      const before = frozenPartOf(made);
      setArchived(made, true);
      safety.match(JSON.stringify(send(made, type, fields).reply), /FORBIDDEN.*group_archived/, type);
      safety.equal(frozenPartOf(made), before, type);
      setArchived(made, false);
      ok(send(made, type, fields));
      closeState(made.world.state);
    }
  }
});

test('no other command changes it, although it takes the last copy away', () => {
  // cat reads the group afterwards, and so must stay in it.
  const fields: { readonly [T in CommandType]?: object } = {
    operator_remove: { successor: null },
    remove_members: { user_ids: ['bob'] },
  };
  // The first has no session, and the second deletes any group with the cluster key.
  for (const type of COMMAND_TYPES.filter(
    (one) => one !== 'register_client' && one !== 'remove_group' && !WRITES[one],
  )) {
    const made = project();
    const before = frozenPartOf(made);
    setArchived(made, true);
    const { reply } = send(made, type, fields[type] ?? {});
    assert.not.match(JSON.stringify(reply), 'group_archived', type);
    safety.equal(frozenPartOf(made), before, type);
    closeState(made.world.state);
  }
});

test('only the Trash can be purged, a replaced directory keeps its link, and the store gives files back', () => {
  const made = project();
  const { world, bob, store } = made;
  setArchived(made, true);
  safety.is(world.run('ann', 'purge', { ...G, path: 'plan', from: null }).reply.ok, false);
  ok(world.run('ann', 'purge', { ...G, path: 'deleted', from: null }));
  ok(world.run('bob', 'commit', payloadOfCommit({ ...bob.params([]), replaced: [bob.at('a')!.id] })));
  assert.equal(
    world.state.gateway.linksIn('g').map(({ suspension }) => suspension),
    [null],
  );
  store.commit([store.put('lost')]);
});

test('it is for managers and operators, names what it strands, is audited, and survives a restart', () => {
  const { world, store } = project();
  const request = { ...G, on: true };
  refused(world.run('cat', 'archive_group', request), 'NOT_OWNER');
  refused(world.run('bob', 'archive_group', request), 'NEEDS_ATTENTION');
  ok(world.run('bob', 'logout', {}));
  const computers = [{ user_id: 'bob', name: 'bob', reason: 'offline' }];
  const report = (seesPaths: boolean) => reportArchiving(world.state, world.state.groups.get('g')!, seesPaths);
  assert.equal(report(true), { lacking: ['plan'], computers });
  safety.equal(report(false), { lacking: [], unnamed: 1, computers });
  store.commit([], { hold: ['second'] });
  for (const on of [true, true, false, true]) ok(asOperator(world, 'operator_archive_group', { ...G, on }));
  const hash = hashHex(world.state);
  world.restart();
  assert.equal([hashHex(world.state), world.state.groups.get('g')!.isArchived], [hash, true]);
  const rows = world.state.audit.table.select(null, "type = 'archiving_changed'");
  assert.equal(
    rows.map(({ actor, detail }) => `${actor} ${JSON.parse(detail).archived}`),
    ['ops true', 'ops false', 'ops true'],
  );
});

test('only open groups count toward the limit of their owner', () => {
  const made = project();
  const { world } = made;
  refused(world.run('ann', 'create_group', { group_id: 'next' }), 'FORBIDDEN');
  setArchived(made, true);
  ok(world.run('ann', 'create_group', { group_id: 'next' }));
  refused(world.run('ann', 'archive_group', { ...G, on: false }), 'FORBIDDEN');
  ok(world.run('ann', 'transfer_ownership', { group_id: 'g', user_id: 'bob' }));
  ok(world.run('bob', 'transfer_ownership', { group_id: 'g', user_id: 'ann' }));
});

test('single copies need no warning only after a later, sound off-site copy of all files', async () => {
  const made = project();
  const { world, store } = made;
  const isQuiet = (offsite: Health['offsite']) => {
    const health = { get: async () => ({ ...unknownHealth(null), offsite }) };
    return isArchivedOffsite({ state: () => world.state, server: { health } as never }, 'g');
  };
  const later = { state: 'complete', last_complete_at: world.at + 60_000 } as const;
  store.commit([], { hold: ['second'] });
  safety.is(await isQuiet(later), false, 'an open group');
  setArchived(made, true);
  assert.ok(await isQuiet(later));
  safety.is(await isQuiet({ ...later, last_complete_at: world.state.now }), false, 'an earlier copy');
  safety.is(await isQuiet({ ...later, state: 'failed' }), false, 'a damaged copy');
  safety.is(await isQuiet(unknownHealth(null).offsite), false, 'stale health');
  ok(world.run('ann', 'store_group', { ...G, on: false, force: true }));
  safety.is(await isQuiet(later), false, 'a group that is not stored');
  world.passHours(1);
  ok(world.run('ann', 'store_group', { ...G, on: true }));
  store.commit([], { hold: ['second', 'a/file'] });
  safety.is(await isQuiet(later), false, 'a group that was stored after the copy');
});

test.run();
