// The server's JSON files: those of releases pass their schemas, and a damaged one is named, never taken for none, and
// kept.
import { globSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { DAMAGE_MESSAGES, type DocumentName } from '../../../cli/server/documents.ts';
import { damageWarnings, readDocument, serverDir, writeDocument } from '../../../cli/server/files.ts';
import { serverDataOf } from '../../fixtures/folder-data.ts';
import { releasesSince } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { restoreWorld } from '../../harness/saved-world.ts';
import { mt, mtHere } from '../run-mt.ts';

const test = suite("the server's files");
const root = mkdtempSync(join(tmpdir(), 'mt-documents-'));
test.after(() => rmSync(root, { recursive: true }));
const pathOf = (name: string): string => join(serverDir(), `${name}.json`);

/** Makes a release's server the one of this process. */
function useServerOf(release: string): void {
  const world = mkdtempSync(join(root, 'w'));
  restoreWorld(serverDataOf(release), world);
  const options = readdirSync(world, { recursive: true, encoding: 'utf8' }).find((path) =>
    path.endsWith(join('server', 'options.json')),
  );
  process.env.XDG_STATE_HOME = dirname(dirname(dirname(join(world, options!))));
}

const options = () => ({ socket: join(root, 'none.sock'), env: { XDG_STATE_HOME: process.env.XDG_STATE_HOME } });

for (const release of releasesSince('0.5.0')) {
  test(`every file of release ${release} is read whole`, () => {
    useServerOf(release);
    const names = globSync('*.json', { cwd: serverDir() }).map((file) => basename(file, '.json') as DocumentName);
    assert.ok(names.includes(release === '0.5.0' ? 'last-start' : 'offsite-record'), names.join());
    for (const name of names) safety.equal(readDocument(name), JSON.parse(readFileSync(pathOf(name), 'utf8')), name);
    assert.equal(damageWarnings(), []);
  });
}

test('each damaged file gets a warning with its path', () => {
  useServerOf('0.6.0');
  for (const text of ['', '{"at":', '[]', 'null', '{"at":"now","url":7}']) {
    const names = Object.keys(DAMAGE_MESSAGES);
    for (const name of names) writeFileSync(pathOf(name), text);
    assert.equal(
      damageWarnings().map(({ message }) => / in (.*) are damaged\. /.exec(message)?.[1]),
      names.map(pathOf),
      text,
    );
  }
});

test('a damaged file is kept when it is written again, and an intact one keeps the fields of a later release', () => {
  useServerOf('0.6.0');
  writeFileSync(pathOf('last-backup'), '{"at":12');
  writeDocument('last-backup', { at: 5 });
  const kept = globSync(`${pathOf('last-backup')}.*`);
  safety.equal(
    kept.map((path) => readFileSync(path, 'utf8')),
    ['{"at":12'],
  );
  assert.match(damageWarnings()[0]!.message, kept[0]!);
  writeFileSync(pathOf('last-backup'), '{"later":1,"at":5}');
  assert.equal(readDocument('last-backup'), { later: 1, at: 5 });
});

test('damaged off-site settings are not taken for "off", and stay as they are', async () => {
  useServerOf('0.6.0');
  const text = readFileSync(pathOf('offsite'), 'utf8').replace('"variables"', '"variablez"');
  writeFileSync(pathOf('offsite'), text);
  for (const action of ['stop', 'list', 'check']) {
    const { exit, stderr } = await mtHere(['offsite', action], options());
    assert.is(exit, 2, action);
    assert.match(stderr, `${pathOf('offsite')} are damaged.\nNo copies are made`);
  }
  const { checkServer } = await import('../../../cli/doctor/server.ts');
  assert.match(JSON.stringify(await checkServer(true)), /offsite\.json are damaged.*no copies are made/);
  safety.is(readFileSync(pathOf('offsite'), 'utf8'), text);
});

test('mt server start founds no cluster while the saved --registration setting is damaged', async () => {
  process.env.XDG_STATE_HOME = join(root, 'new');
  mkdirSync(serverDir(), { recursive: true, mode: 0o700 });
  writeFileSync(pathOf('registration-due'), '{"registration":"invi');
  const { exit, stderr } = await mt(
    ['server', 'start', '--tracker-listen', '127.0.0.1:1', '--listen', 'no address'],
    options(),
  );
  safety.equal(readdirSync(dirname(serverDir())), ['server']);
  assert.is(exit, 2);
  assert.match(stderr, 'registration-due.json are damaged');
});

test.run();
