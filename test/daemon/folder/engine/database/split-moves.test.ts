// A split move is only a representation: trees that use one answer as trees in which every row was changed.
import Database from 'better-sqlite3';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { assumedRemote, NO_LOCAL, type Row } from '../../../../../daemon/folder/core/entries.ts';
import { Contents } from '../../../../../daemon/folder/engine/database/contents.ts';
import { FolderDb } from '../../../../../daemon/folder/engine/database/folder-db.ts';
import { isPlain } from '../../../../../daemon/folder/engine/database/split-moves.ts';
import { Trees } from '../../../../../daemon/folder/engine/database/trees.ts';
import { Prng } from '../../../../sim/cluster/prng.ts';

const test = suite('split moves');
const SEED = Number(process.env.SEED ?? 1);
const REVISION = 9;
const INNER = ['a', 'b', 's', 's/c', 's/t', 's/t/d', 'new'];
const PATHS = ['p', 'q'].flatMap((top) => INNER.map((inner) => `${top}/${inner}`));

function syncedRow(id: number, kind: 'file' | 'directory') {
  const local = { ...NO_LOCAL, kind, inode: String(id), content: kind === 'file' ? 'ab'.repeat(32) : '' };
  const remote = { ...assumedRemote(local), id, revision: 1 };
  return { base: { local, remote }, local, remote, state: 'synced' } as const;
}

function planted(db: FolderDb): Trees {
  const trees = new Trees(db, new Contents(db));
  for (const [index, inner] of INNER.slice(0, -1).entries())
    trees.update(`p/${inner}`, syncedRow(index + 1, /[st]$/.test(inner) ? 'directory' : 'file'));
  trees.update('p/b', { marks: { stopped: '1 1' } });
  return trees;
}

function answersOf(trees: Trees): unknown {
  const sides = ({ path, base, local, remote }: Row) => ({ path, base: base?.local, local, remote });
  const sorted = (rows: readonly Row[]) => rows.map(sides).sort((a, b) => a.path.localeCompare(b.path));
  return [
    PATHS.map((path) => sides(trees.get(path))),
    ['p', 'q', ...PATHS].map((path) => [sorted(trees.children(path)), trees.hasChildren(path)]),
    INNER.map((_, index) => [sorted(trees.withInode(String(index + 1))), sorted(trees.withBaseId(index + 1))]),
  ];
}

for (const side of ['local', 'remote'] as const) {
  test(`every answer is the same after a move of the ${side} side, whatever follows`, () => {
    for (let seed = SEED; seed < SEED + 12; seed++) {
      const prng = new Prng(seed);
      const [db, plainDb] = [0, 1].map(() => new FolderDb(new Database(':memory:'))) as [FolderDb, FolderDb];
      let trees = planted(db);
      const expected = planted(plainDb);
      trees.split({ from: 'p', to: 'q', side, revision: REVISION });
      for (const row of [...expected.below('p')].filter(isPlain)) {
        const entry = side === 'local' ? row.local : { ...row.remote, revision: REVISION };
        expected.update(row.path, { [side]: null, state: 'removing' });
        expected.update(`q${row.path.slice(1)}`, { [side]: entry, state: 'dirty' });
      }
      for (let step = 0; step < 6; step++) {
        const path = prng.pick(PATHS);
        const change = prng.pick([
          { local: null, state: 'dirty' },
          { remote: null, state: 'dirty' },
          syncedRow(99, 'file'),
        ] as const);
        const action = prng.pick(['change', 'change', 'change', 'restart', 'list']);
        if (action === 'change') for (const one of [trees, expected]) one.update(path, change);
        if (action === 'list') assert.is([...trees.below(path)].length, [...expected.below(path)].length);
        if (action === 'restart') {
          trees.flush();
          trees = new Trees(db, new Contents(db));
        }
        assert.equal(answersOf(trees), answersOf(expected), `SEED=${seed}`);
      }
      for (const { sql } of [db, plainDb]) sql.close();
    }
  });
}

test('a rollback ends a split move that was not committed', () => {
  const db = new FolderDb(new Database(':memory:'));
  const trees = planted(db);
  const before = answersOf(trees);
  db.commit();
  trees.split({ from: 'p', to: 'q', side: 'local', revision: 0 });
  db.rollback();
  trees.onRollback();
  assert.equal(answersOf(trees), before);
});

test.run();
