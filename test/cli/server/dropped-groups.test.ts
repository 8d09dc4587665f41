// The warning about groups that have left the off-site copy.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { acceptDropped, droppedGroups, droppedWarnings, keepAcceptances } from '../../../cli/server/dropped-groups.ts';
import { serverDir, writeDocument } from '../../../cli/server/files.ts';
import { updateRecord } from '../../../cli/server/offsite/record.ts';
import { safety } from '../../harness/safety.ts';

const test = suite('groups that have left the off-site copy');
const home = mkdtempSync(join(tmpdir(), 'mt-dropped-'));
test.after(() => rmSync(home, { recursive: true }));

test('a dropped group has a warning until it is accepted, and again after it was copied in between', () => {
  Object.assign(process.env, { HOME: home, XDG_STATE_HOME: home });
  assert.ok(serverDir().startsWith(home));
  mkdirSync(serverDir(), { recursive: true });
  const teamGroups = { on: ['back'], waiting: [], off: ['handed', 'kept'] };
  const warned = () =>
    droppedWarnings(droppedGroups(teamGroups, ['kept'])).map(({ message }) => message.split(' ').at(-1));
  assert.equal(warned(), [], 'without off-site copies');

  const settings = { id: 'a', started_at: 1, variables: { RESTIC_REPOSITORY: home }, keep: 1, limit: 0, ping: null };
  writeDocument('offsite', settings);
  updateRecord(settings, { dropped: ['unkept', 'back'] });
  safety.equal(warned(), ['handed', 'unkept']);
  for (const id of warned()) acceptDropped(id);
  assert.equal(warned(), []);
  keepAcceptances(['unkept']);
  safety.equal(warned(), ['handed']);
});

test.run();
