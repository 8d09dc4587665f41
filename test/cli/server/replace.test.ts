// What `--replace` moves aside, and that a failed restore moves it back.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import { writeDocument } from '../../../cli/server/files.ts';
import { otherTimelineWarnings, withDataAside } from '../../../cli/server/replace.ts';
import { ownTrackerDir, stateDir } from '../../../codec/system/base/default-paths.ts';
import { contentOf } from '../../harness/folders.ts';
import { writeFiles } from '../../harness/offsite.ts';
import { safety } from '../../harness/safety.ts';

const test = suite('replacing a server');
const root = mkdtempSync(join(tmpdir(), 'mt-replace-'));
test.after(() => rmSync(root, { recursive: true }));

const MOVED = {
  'cluster.key': 'key',
  'own-tracker/tracker.sqlite': 'log',
  'gateway/spool/upload': 'the only copy',
  'server/options.json': '{}',
};
const STAYING = { 'stored-groups/lab/plan.txt': 'plan', 'peer/identity.pem': 'identity' };

function writeServer(): string {
  process.env.XDG_STATE_HOME = mkdtempSync(join(root, 'state-'));
  writeFiles(stateDir(process.env), { ...MOVED, ...STAYING });
  return stateDir(process.env);
}

test("a restore finds only the store's files and the member's daemon, and the rest is kept aside", async () => {
  const state = writeServer();
  const { aside } = await withDataAside({ hasKey: true }, async () => {});
  safety.equal(contentOf(aside!), MOVED);
  rmSync(aside!, { recursive: true });
  safety.equal(contentOf(state), STAYING);
});

test('a restore that fails halfway leaves the server as it was', async () => {
  const state = writeServer();
  const failure = await withDataAside({ hasKey: true }, async () => {
    mkdirSync(ownTrackerDir(process.env));
    writeFileSync(join(ownTrackerDir(process.env), 'closed.json'), '{}');
    writeFileSync(join(state, 'cluster.key'), "the backup's");
    throw new Error('the disk is full');
  }).catch((error: Error) => error.message);
  safety.is(failure, 'the disk is full');
  safety.equal(contentOf(state), { ...MOVED, ...STAYING });
});

test("a backup of another timeline than the replaced server's gives a warning", () => {
  writeServer();
  writeDocument('last-start', { id: 'aaaaaaaa', url: 'https://192.0.2.1:8443', gateway_dir: root });
  safety.equal(otherTimelineWarnings('a'.repeat(32)), []);
  safety.match(otherTimelineWarnings('b'.repeat(32)).join(), 'its own changes are not restored');
});

test.run();
