// The stored reasons for which an entry stays ignored: their stored form, and what another folder inherits.
import Database from 'better-sqlite3';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { FolderDb } from '../../../daemon/folder/engine/store/folder-db.ts';
import { inherit } from '../../../daemon/folder/engine/workspace/inherit.ts';
import { RetainedEntries } from '../../../daemon/folder/engine/workspace/retained-entries.ts';
import { inheritanceAt } from '../../../daemon/folder/rules/inheritance.ts';

const test = suite('retained entries');
const RULE = { rule: 'p/.env', origin: 'p/.env', isDirectory: false, cause: 'rules' } as const;
const WAIT = { rule: '.env (.gitignore)', origin: 'p/.env', isDirectory: false, cause: 'uncovered' } as const;
const newDatabase = () => new FolderDb(new Database(':memory:'));

test('a single reason in the form of release 0.4.0 stays when a second one comes and goes', () => {
  const db = newDatabase();
  db.sql.prepare(`INSERT INTO path_records VALUES ('retained', 'q/.env', ?)`).run(JSON.stringify(RULE));
  new RetainedEntries(db).add('q/.env', WAIT);
  assert.equal(new RetainedEntries(db).covering('q/.env'), [RULE, WAIT]);
  new RetainedEntries(db).endWait('q/.env');
  assert.equal(new RetainedEntries(db).covering('q/.env'), [RULE]);
});

test("a folder in the same directory inherits every reason, and one elsewhere only the rules'", () => {
  const retained = new RetainedEntries(newDatabase());
  for (const reason of [WAIT, RULE]) retained.add('q/.env', reason);
  const place = { path: '/lab', inode: '1' };
  const none = { localRules: [], keptRules: [], negations: [], localNegations: [] };
  const source = { ...place, ...none, state: 'ended', records: retained.inheritable(() => false) } as const;
  const inheritedAt = (at: typeof place) => {
    const db = newDatabase();
    inherit(db, inheritanceAt(at, [source]));
    return new RetainedEntries(db).covering('q/.env');
  };
  assert.equal([inheritedAt(place), inheritedAt({ path: '/copy', inode: '2' })], [[RULE, WAIT], [RULE]]);
});

test.run();
