// The lanes and the order in which a folder fetches its queued rows.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { NO_LOCAL, type Remote } from '../../../../../daemon/folder/core/entries.ts';
import { FetchLanes } from '../../../../../daemon/folder/engine/apply/fetch-lanes.ts';
import { Contents } from '../../../../../daemon/folder/engine/database/contents.ts';
import { FolderDb } from '../../../../../daemon/folder/engine/database/folder-db.ts';
import { Trees } from '../../../../../daemon/folder/engine/database/trees.ts';
import type { Workspace } from '../../../../../daemon/folder/engine/workspace/workspace.ts';

const CLIP: Remote = {
  kind: 'file',
  content: 'a'.repeat(64),
  revision: 1,
  id: 1,
  began: 1,
  version: 1,
  size: 100e6,
  mtimeMs: 0,
  executable: false,
  publisher: 'ann',
};
const test = suite('fetch lanes');

function folder() {
  const db = new FolderDb(':memory:');
  const trees = new Trees(db, new Contents(db));
  const record = { selection: { pinned: ['pinned'] } };
  const lanes = new FetchLanes({ db, trees, record, userId: 'me' } as unknown as Workspace);
  return {
    trees,
    add(path: string, change: Partial<Remote> = {}, { isEdit = false } = {}): void {
      const local = isEdit ? ({ ...NO_LOCAL, kind: 'file', content: 'b'.repeat(64) } as const) : null;
      lanes.add(trees.update(path, { remote: { ...CLIP, ...change }, local, state: 'dirty' }));
    },
    heads: (limit: number) =>
      lanes
        .open()
        .map((lane) => `${lane.publisher} ${lane.priority}: ${lanes.next(lane, limit).map(({ path }) => path)}`),
  };
}

test("each publisher's rows come by revision and path, whether they are stored or buffered", () => {
  const { trees, add, heads } = folder();
  for (const path of ['a', 'b', 'c', 'd', 'e']) add(path, { revision: 10 });
  add('z', { revision: 9 });
  add('other', { publisher: 'bob', revision: 11 });
  trees.flush();
  add('y', { revision: 9 });
  assert.equal(heads(3), ['ann bulk: y,z,a', 'bob bulk: other']);
});

test("a pinned file, an edit and a lone save pass their publisher's many photos", () => {
  const { add, heads } = folder();
  for (let index = 0; index < 9; index++) add(`photo${index}`, { size: 3e6 });
  assert.equal(heads(1), ['ann bulk: photo0']);

  add('pinned');
  add('edit', {}, { isEdit: true });
  add('document', { size: 3e6 });
  assert.equal(heads(1), ['ann interactive: pinned', 'ann small: edit', 'ann small: document', 'ann bulk: photo0']);
});

test('new files that arrive together pass bulk only up to 16 MiB, the smallest first', () => {
  const { add, heads } = folder();
  for (const path of ['a', 'b', 'c']) add(path, { size: 15e6 });
  add('document', { size: 3e6 });
  assert.equal(heads(3), ['ann small: document', 'ann bulk: a,b,c']);
});

test.run();
