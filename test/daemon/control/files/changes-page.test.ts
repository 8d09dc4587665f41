// The `changes` method over the real state machine. Readers stop and resume at random, also between two pages, and are
// compared with the state's table of entries.
import { mock } from 'node:test';
import Database, { type Statement } from 'better-sqlite3';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { joinChanges } from '../../../../cli/client/changes.ts';
import { lockOf } from '../../../../cluster/state/access/access.ts';
import { TOMBSTONES_KEPT } from '../../../../cluster/state/base/limits.ts';
import { changes } from '../../../../cluster/state/queries/tree-queries.ts';
import type { ChangeRow, Changes, ChangesPage } from '../../../../codec/control/changes-api.ts';
import { nullOn } from '../../../../codec/errors.ts';
import { type ReadFeed, readChanges } from '../../../../daemon/control/files/changes-page.ts';
import { TestFolder } from '../../../cluster/state/folder.ts';
import { rewindIn } from '../../../cluster/state/group-trackers.ts';
import { closeState, ok, restoreFrom, StateWorld, snapshotOf, tokenOf } from '../../../cluster/state/world.ts';
import { failsWith } from '../../../harness/fails-with.ts';
import { SEED } from '../../../harness/seed.ts';
import { Prng } from '../../../sim/cluster/prng.ts';

const test = suite('changes');
const G = { group_id: 'g' };
const HISTORY_COUNT = Number(process.env.HISTORIES ?? 20);
/** Few names, so that paths are reused. */
const PATHS = ['a', 'b', 'c', 'd', 'a/a', 'a/b', 'b/a', 'b/b', 'c/a', 'a/a/a', 'a/b/a', 'b/a/a'];

type Tree = Record<string, ChangeRow>;

/** A group that ann changes, and that the guest gus reads too. */
class Project {
  readonly world = StateWorld.ofToday().people('ann', 'gus').group('g', 'ann');
  ann = new TestFolder(this.world, 'ann');
  epoch = tokenOf('first epoch');

  constructor() {
    ok(this.world.runCluster('set_guest', { user_id: 'gus', on: true }));
    this.admitGuest();
  }

  admitGuest(): void {
    ok(this.world.runCluster('grant_membership', { ...G, user_id: 'gus', role: 'member' }));
  }

  read(cursor: string | null, { user = 'ann', rowsMax = 1_000 } = {}): Promise<ChangesPage> {
    const { world, epoch } = this;
    const readFeed: ReadFeed = async (request) => ({
      epoch,
      ...changes(world.state, world.actor(user), request, rowsMax),
    });
    return readChanges(readFeed, 'g', cursor);
  }

  async readAll(cursor: string | null): Promise<Changes> {
    return joinChanges(await this.read(cursor), (after) => this.read(after));
  }

  /** Returns the group's tree from the table of entries. */
  tree(): Tree {
    const { entries, groups } = this.world.state;
    const tree: Tree = {};
    for (const entry of entries.select(null, 'stage = 0 AND tree = ?', groups.get('g')!.number)) {
      const { path, kind, id, version, executable } = entry;
      const locked_by = lockOf(entry)?.user.id ?? null;
      const target = kind === 'link' ? entry.target : null;
      tree[path] = { path, kind, id, version, size: entry.content.size, executable, target, locked_by };
    }
    return tree;
  }

  /** Gives ann a new folder, whose record and replica no restore has outdated. */
  renewFolder(): void {
    this.ann = new TestFolder(this.world, 'ann');
    this.ann.id = tokenOf(`folder ${this.world.at}`);
  }
}

class RandomProject extends Project {
  /** The kinds of steps that have changed the tree. */
  readonly effective = new Set<string>();
  readonly #random: Prng;
  readonly #revisions: number[] = [];
  #backup = snapshotOf(this.world.state);

  constructor(random: Prng) {
    super();
    this.#random = random;
  }

  async step(): Promise<void> {
    const { world, ann } = this;
    const random = this.#random;
    const before = this.tree();
    const anyPath = random.pick(PATHS);
    const path = random.pick(Object.keys(before)) ?? anyPath;
    const common = {
      create: () => ann.send([ann.put(anyPath, `${world.at}`)]),
      edit: () => ann.send([ann.put(path, `${world.at}`)]),
      rename: () => ann.send([ann.move(path, anyPath)]),
      remove: () => ann.send([ann.remove(path)]),
    };
    const rare = {
      chmod: () => ann.send([ann.touch(path, world.at, true)]),
      symlink: () => ann.send([ann.link(anyPath, `${world.at}`)]),
      lock: () => world.run('ann', 'lock', { ...G, path, life_ms: 600_000, automatic: false }),
      expire: () => world.passHours(1),
      purge: () => this.#purge(path),
      rewind: () => rewindIn(world, 'ann', { to: { revision: random.pick(this.#revisions) ?? 0 } }).catch(nullOn()),
      // Another tracker has the stored state, and none of this one's memory.
      failover: () => world.restart(),
      backup: () => {
        this.#backup = snapshotOf(world.state);
      },
      restore: () => this.#restore(),
      rejoin: () => {
        ok(world.run('gus', 'leave_group', G));
        this.#purge(path);
        this.admitGuest();
      },
    };

    world.at += 1_000;
    const [name, act] = random.pick(Object.entries<() => unknown>(random.chance(0.7) ? common : rare));
    await act();
    this.#revisions.push(world.state.groups.get('g')!.tree?.revision ?? 0);
    if (JSON.stringify(this.tree()) !== JSON.stringify(before)) this.effective.add(name);
  }

  #purge(path: string): void {
    this.ann.send([this.ann.remove(path)]);
    this.world.run('ann', 'remove_directory', { ...G, path });
    this.world.run('ann', 'purge', { ...G, path, from: null });
  }

  #restore(): void {
    const { world } = this;
    closeState(world.state);
    world.state = restoreFrom(this.#backup);
    world.index = world.state.index;
    // A recovery begins a new epoch. A copied data directory does not.
    if (this.#random.chance(0.5)) this.epoch = tokenOf(`epoch ${world.at}`);
    for (const user of ['ann', 'gus']) world.registerClient(user);
    this.renewFolder();
  }
}

function applied(tree: Tree, { reset, changes: rows }: Changes): Tree {
  const next = reset ? {} : { ...tree };
  for (const row of rows) {
    if (row.kind === 'removed') delete next[row.path];
    else next[row.path] = row;
  }
  return next;
}

test("in random histories, applying the changes after any earlier cursor gives the group's tree", async () => {
  const effective = new Set<string>();
  const counts = { resets: 0, continued: 0 };
  for (let seed = SEED; seed < SEED + HISTORY_COUNT; seed++) {
    const random = new Prng(seed);
    const project = new RandomProject(random);
    const readers = ['ann', 'gus'].map((user) => ({ user, cursor: null as string | null, tree: {} as Tree }));
    for (let step = 0; step < 60; step++) {
      await project.step();

      const start = random.pick(random.chance(0.5) ? readers : readers.slice(-5));
      const { user } = start;
      let { tree } = start;
      const readPage = async (after: string | null): Promise<ChangesPage> => {
        if (random.chance(0.3)) await project.step();
        const page = await project.read(after, { user, rowsMax: random.pick([1, 3, 9]) });
        tree = applied(tree, page);
        readers.push({ user, cursor: page.cursor, tree });
        return page;
      };
      const joined = await joinChanges(await readPage(start.cursor), readPage);

      const where = `SEED=${seed}, step ${step}`;
      assert.equal(tree, project.tree(), `${where}: page by page`);
      assert.equal(applied(start.tree, joined), tree, `${where}: joined`);
      if (joined.reset) assert.is(joined.changes.length, Object.keys(tree).length, `${where}: a reset has removals`);
      counts[joined.reset ? 'resets' : 'continued']++;
    }
    for (const name of project.effective) effective.add(name);
    closeState(project.world.state);
  }

  const expected = 'chmod create edit expire lock purge rejoin remove rename restore rewind symlink';
  for (const name of expected.split(' ')) assert.ok(effective.has(name), `no ${name} changed a tree`);
  assert.ok(counts.continued > counts.resets, JSON.stringify(counts));
});

test('a rename keeps the id, and a reset names no earlier path', async () => {
  const project = new Project();
  const { ann } = project;
  ann.commit([ann.put('old')]);
  const first = await project.read(null);
  ann.commit([ann.move('old', 'new')]);

  const renamed = { ...first.changes[0]!, path: 'new' };
  const [arrival, removal] = (await project.read(first.cursor)).changes;
  assert.equal(arrival, renamed);
  assert.is(`${removal!.kind} ${removal!.path}`, 'removed old');
  assert.equal((await project.read(null)).changes, [renamed]);
});

const RESETS: Record<string, (project: Project) => void> = {
  'a removal has expired': ({ ann, world }) => {
    ann.commit([ann.remove('notes/plan')]);
    const { counts } = world.state.groups.get('g')!;
    world.state.records.update(counts);
    counts.tombstones += TOMBSTONES_KEPT; // as if that many removals had followed
    world.passHours(24 * 33);
  },
  'a recovery': (project) => {
    project.epoch = tokenOf('second epoch');
  },
  'the group was recreated': ({ world }) => {
    ok(world.runCluster('remove_group', G));
    world.group('g', 'ann');
  },
};
for (const [what, happen] of Object.entries(RESETS)) {
  test(`a cursor is reset after ${what}`, async () => {
    const project = new Project();
    project.ann.commit([project.ann.put('notes/plan')]);
    const { cursor } = await project.read(null);
    happen(project);
    const page = await project.read(cursor);
    assert.is(page.reset, true);
    assert.is((await project.read(page.cursor)).reset, false);
  });
}

test("a malformed cursor, or another group's, is refused before the trackers are queried", async () => {
  const { cursor } = await new Project().read(null);
  const noFeed: ReadFeed = () => Promise.reject(new Error('queried'));
  for (const malformed of ['', 'r71', 'e30', cursor.slice(0, -4), cursor + '='.repeat(40_000)])
    await failsWith('INVALID_ARGUMENT', readChanges(noFeed, 'g', malformed));
  await failsWith('INVALID_ARGUMENT', readChanges(noFeed, 'other', cursor));
});

test('asking when nothing has changed runs the same indexed queries in a large group as in one of ten files', async () => {
  const statements: Statement = Object.getPrototypeOf(new Database(':memory:').prepare('SELECT 1'));
  const workWith = async (fileCount: number) => {
    const project = new Project();
    const { ann, world } = project;
    ok(world.runCluster('set_limits', { groups_per_user: 9, files_per_user: 2 * fileCount }));
    for (let first = 0; first < fileCount; first += 250) {
      const length = Math.min(250, fileCount - first);
      ann.commit(Array.from({ length }, (_, index) => ann.putAsPulled(`data/${first + index}`)));
    }
    ann.commit([ann.move('data', 'moved')]);
    const whole = await project.readAll(null);
    assert.is(whole.changes.length, fileCount + 1);

    world.restart();
    const reads = mock.method(statements, 'all').mock;
    const answer = await project.readAll(whole.cursor);
    const { calls } = reads;
    mock.reset();
    assert.equal(answer, { cursor: whole.cursor, reset: false, changes: [] });
    return calls.map((call) => {
      const { database, source } = call.this as Statement;
      const plan = database.prepare(`EXPLAIN QUERY PLAN ${source}`).all(...call.arguments);
      assert.not.match(JSON.stringify(plan), /SCAN|TEMP B-TREE/, source);
      return { source, rows: call.result!.length };
    });
  };

  const small = await workWith(10);
  assert.ok(small.length > 0);
  assert.equal(await workWith(Number(process.env.MT_TEST_FILES ?? 2_500)), small);
});

test.run();
