// The decisions of `mt offsite`: reading its files, retention, the schedule, restic's errors, and what a restore puts
// into a folder.
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { outsideCredentials, parseRepositoryAddress } from '../../../../cli/server/offsite/address.ts';
import type { Copy } from '../../../../cli/server/offsite/copies.ts';
import { Inventory } from '../../../../cli/server/offsite/inventory.ts';
import { rebuildFolder } from '../../../../cli/server/offsite/rebuild-folder.ts';
import { Restic } from '../../../../cli/server/offsite/restic.ts';
import { resticError } from '../../../../cli/server/offsite/restic-errors.ts';
import { directoryNameOf } from '../../../../cli/server/offsite/restore.ts';
import { copiesBefore, expiredCopies, unusedSnapshots } from '../../../../cli/server/offsite/retention.ts';
import { readEnvFile, readRecoveryFile, recoveryText } from '../../../../cli/server/offsite/variables.ts';
import { isCopyDue } from '../../../../cli/server/offsite-state.ts';
import { encodeManifest } from '../../../../codec/content/manifest.ts';
import { isMtError, type MtError } from '../../../../codec/errors.ts';
import { HOUR_MS } from '../../../../codec/time.ts';
import { ENCODINGS } from '../../../harness/encodings.ts';
import { contentOf } from '../../../harness/folders.ts';
import { whyNo } from '../../../harness/gateway.ts';
import { writeFiles } from '../../../harness/offsite.ts';
import { testOrSkip } from '../../../harness/skip.ts';

const test = suite('offsite');
const dir = mkdtempSync(join(tmpdir(), 'mt-offsite-'));
const { signal } = new AbortController();
test.after(() => rmSync(dir, { recursive: true }));

function saved(bytes: string | Buffer): string {
  writeFileSync(join(dir, 'file'), bytes);
  return join(dir, 'file');
}

const refusal = (words: string) => (error: MtError) =>
  error.code === 'INVALID_ARGUMENT' && error.message.includes(words) && !/hush/i.test(error.message + error.suggestion);

test('a recovery file survives every encoding and line end', () => {
  const variables = { RESTIC_REPOSITORY: 'sftp:nas:büro', RESTIC_PASSWORD: `$a 'b' "c" \\ #d=` };
  for (const [name, encode] of Object.entries(ENCODINGS))
    for (const end of ['\n', '\r\n', '\r', ' \u00a0\n\n\t'])
      assert.equal(readRecoveryFile(saved(encode(recoveryText(variables).replaceAll('\n', end)))), variables, name);
  assert.equal(outsideCredentials(variables), ['the SSH key for that server']);
});

test('a recovery file survives the wrapping and quoting of a mail program', () => {
  const variables = { RESTIC_REPOSITORY: 'sftp:nas:lab', RESTIC_PASSWORD: 'f'.repeat(48) };
  const wrapped = recoveryText(variables).replaceAll(/^(?=.{73})(.{1,72}) /gm, '$1 \n');
  for (const quote of ['', '> ', '> > '])
    assert.equal(readRecoveryFile(saved(wrapped.replaceAll(/^/gm, quote))), variables);
});

test('variables are read as shells and editors write them', () => {
  const forms = [
    'N=V',
    'export N="V" # ours',
    "N = 'V';",
    'export N=V;',
    'N=V ; # costs $5',
    'N=V\nB2_ACCOUNT_ID= #none',
    'set N=V',
    '$env:N = "V"',
    'N=“V”',
    'N=V\u200b',
    '[default]\nb2_account_key = V',
  ];
  for (const form of forms)
    assert.equal(
      readEnvFile(saved(form.replace('N', 'B2_ACCOUNT_KEY').replace('V', 'a/b+c#='))),
      { B2_ACCOUNT_KEY: 'a/b+c#=' },
      form,
    );
});

test('a bad file is refused with its cause, and without its secrets', () => {
  const cases = {
    hush: 'NAME=value',
    'hush42==': 'sets a variable',
    'LD_PRELOAD=hush': 'sets LD_PRELOAD',
    'RESTIC_PASSWORD_COMMAND=hush': 'does not pass',
    'RESTIC_PASSWORD=hush': 'sets itself',
    '\nB2_ACCOUNT_KEY="hush': 'Line 2',
    'B2_ACCOUNT_KEY=$(pass hush)': 'needs a shell',
    'B2_ACCOUNT_KEY=hush\nB2_ACCOUNT_KEY=other': 'second time',
  };
  for (const [text, words] of Object.entries(cases))
    assert.throws(() => readEnvFile(saved(text)), refusal(words), text);
  assert.throws(() => readRecoveryFile(saved('')), refusal('not a recovery file'));
  assert.throws(() => readRecoveryFile(dir), refusal('not a file'));
  const keyless = 'RESTIC_REPOSITORY=s3:s3.example.org/lab\nRESTIC_PASSWORD=hush';
  assert.throws(() => readRecoveryFile(saved(keyless)), refusal('AWS_ACCESS_KEY_ID'));
});

test('a mistyped address never becomes a local directory', () => {
  for (const good of [
    's3:s3.example.org/lab',
    's3:http://[::1]:9000/a/b',
    'sftp://me@nas:2222//srv/lab',
    'b2:team:lab',
    'azure:team:/',
    dir,
  ])
    assert.is(parseRepositoryAddress(` ${good} `), good);
  for (const bad of [
    '',
    's3://team/lab',
    's3:team',
    's3:https://s3.example.org',
    'https://s3.example.org/lab',
    's3.example.org/lab',
    'me@nas:lab',
    'rest:https://me:hush@nas/',
  ])
    assert.throws(() => parseRepositoryAddress(bad), refusal('address'), bad);
});

/** @param groups a letter for each folder: a capital if it is complete. */
function copyAt(hour: number, groups = 'A', series = 'own', key = 'key'): Copy {
  const folders = [...groups].map((letter) => ({
    group_id: letter,
    number: Number.parseInt(letter, 36),
    snapshot: `${letter}${hour}`,
    complete: letter < 'a',
    lost: 0,
  }));
  return {
    id: String(hour),
    series,
    key,
    sequence: hour,
    index: hour,
    at: hour * HOUR_MS,
    complete: /^[A-Z]+$/.test(groups),
    files: 0,
    size: 0,
    folders,
  };
}
const idsOf = (some: readonly { id: string }[]): string => some.map(({ id }) => id).join(' ');

test('retention keeps the first and last copy of a day, and the newest complete one of each group', () => {
  assert.is(
    idsOf(
      expiredCopies(
        [2403, 2402, 2401, 26, 25, 2, 1].map((hour) => copyAt(hour)),
        2,
      ),
    ),
    '2402 2 1',
  );
  const copies = [
    copyAt(99, 'ab'),
    copyAt(7, 'ab'),
    copyAt(6, 'Ab'),
    copyAt(5, 'aB'),
    copyAt(4, 'AB'),
    copyAt(3, 'AB'),
    copyAt(2, 'ABC'),
    copyAt(1, 'A', 'other'),
  ];
  assert.is(idsOf(expiredCopies(copies, 1)), '7 3');
});

test("forget reaches the lost server's copies, and neither another team's nor the newest complete one", () => {
  const copies = [
    copyAt(5, 'a'),
    copyAt(4, 'a'),
    copyAt(3, 'A', 'lost'),
    copyAt(2, 'A', 'lost'),
    copyAt(1, 'A', 'other', 'theirs'),
  ];
  assert.is(idsOf(copiesBefore(copies, 'own', 9 * HOUR_MS)), '4 2');
  assert.is(idsOf(copiesBefore(copies, 'own', 4 * HOUR_MS)), '2');
});

test('the last copy from before each loss stays until the lost files are restored or removed', () => {
  const losing = (lost: number, copy: Copy): Copy => ({ ...copy, folders: [{ ...copy.folders[0]!, lost }] });
  const copies = [
    ...[losing(9, copyAt(99)), losing(9, copyAt(6))],
    ...[losing(1, copyAt(5, 'a')), losing(1, copyAt(4)), losing(1, copyAt(3))],
    ...[copyAt(2), copyAt(1)],
  ];
  assert.is(idsOf(expiredCopies(copies, 1)), '6 3 1');
  assert.is(idsOf(copiesBefore(copies, 'own', 999 * HOUR_MS)), '6 3 1');
  assert.equal(expiredCopies([copyAt(999), ...copies], 1), copies);
});

test('a snapshot stays while any copy names it', () => {
  const dropped = [copyAt(2), copyAt(1)];
  const folders = [...['A1', 'A2', 'unnamed'].map((id) => ({ id, series: 'own' })), { id: 'theirs', series: 'other' }];
  assert.is(
    idsOf(unusedSnapshots({ copies: [{ ...copyAt(2), id: '3' }, ...dropped], folders }, dropped, 'own')),
    'A1 unnamed',
  );
});

test('a copy is due daily, an hour after the last one if access has changed, and with a backoff after failures', () => {
  const dueAfter = (attempts: number, accessChangedAtMs: number, started_at: number | null = 1): number | undefined =>
    [0, 0.1, 0.9, 1, 6, 23, 24].find((hours) =>
      isCopyDue(
        { started_at },
        { started_at: 1, tried_at: 5, last_at: 5, attempts, error: null },
        { nowMs: 5 + hours * HOUR_MS, accessChangedAtMs },
      ),
    );
  assert.equal(
    {
      unchanged: dueAfter(0, 4),
      accessChanged: dueAfter(0, 6),
      oneFailure: dueAfter(1, 0),
      manyFailures: dueAfter(20, 6),
      newBackup: dueAfter(0, 0, 2),
      noBackup: dueAfter(0, 6, null),
    },
    { unchanged: 24, accessChanged: 1, oneFailure: 0.1, manyFailures: 6, newBackup: 0, noBackup: undefined },
  );
});

test("only the storage's own answer means that there is no repository", () => {
  const variables = { RESTIC_REPOSITORY: 's3:s3.example.org/quota', AWS_SECRET_ACCESS_KEY: 'hush' };
  const cases = {
    'The specified key does not exist.': 'PATH_NOT_FOUND',
    'The AWS Access Key Id you provided does not exist in our records.': 'BAD_CREDENTIALS',
    'dial tcp: lookup s3.example.org: no such host': 'TIMEOUT',
    'something about hush': 'NEEDS_ATTENTION',
  };
  for (const [said, expected] of Object.entries(cases)) {
    const lines = [
      `Fatal: unable to open config file: Stat: ${said}`,
      'Is there a repository at the following location?',
      variables.RESTIC_REPOSITORY,
    ];
    const { code, message } = resticError(lines, variables);
    assert.equal([code, message.includes('hush')], [expected, false]);
  }
});

testOrSkip(test, 'restic is stopped when the storage never answers', whyNo('restic'), async () => {
  await using server = createServer((socket) => socket.on('error', () => {}).resume()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const variables = {
    RESTIC_REPOSITORY: `rest:http://127.0.0.1:${(server.address() as AddressInfo).port}/`,
    RESTIC_PASSWORD: 'hush',
  };
  const error = await new Restic({ variables, signal, responseMsMax: 200 })
    .run(['snapshots'])
    .catch((thrown: unknown) => thrown);
  assert.ok(isMtError(error, 'TIMEOUT'), String(error));
});

test("no group's folder is where another group's private files are", () => {
  const groups = ['lab', 'lab.unpublished', 'art', 'Art'].map((group_id, number) => ({ group_id, number }));
  assert.equal(
    groups.map((group) => directoryNameOf(group, groups)),
    ['lab', 'lab.unpublished+1', 'art+2', 'Art+3'],
  );
});

test("a rebuilt folder gets only files that match the group's hashes, also on a second run", async () => {
  const sha1 = hash('sha1', 'public', 'buffer');
  const rows = Buffer.concat([sha1, hash('sha256', 'public', 'buffer')]);
  const content = hash('sha256', encodeManifest({ size: 6, pieceSize: 65_536, pieceCount: 1, sha1, rows }));
  using inventory = new Inventory(dir);
  for (const path of ['caf\u00e9', 'edited', 'linked/file']) {
    const line = JSON.stringify({ kind: 'file', path, size: 6, piece_size: 65_536, hash: content, copies: 1 });
    inventory.db.prepare('INSERT INTO entries VALUES (?, ?, ?, ?)').run('lab', path, content, line);
  }
  const job = {
    inventory,
    group_id: 'lab',
    root: join(dir, 'lab'),
    unpublished: join(dir, 'fetched'),
    scratch: dir,
    signal,
  };
  writeFiles(job.unpublished, {
    'cafe\u0301': 'public',
    edited: 'secret',
    'private/file': 'public',
    [`.mt-kept/lab/${content}-00000000`]: 'secret',
  });
  symlinkSync('private', join(job.unpublished, 'linked'));
  // HFS+ stores every name decomposed, so the expected name comes from the disk too.
  writeFiles(join(dir, 'expected'), { 'caf\u00e9': 'public' });
  const expected = contentOf(join(dir, 'expected'));
  for (const _ of [1, 2]) {
    assert.equal(await rebuildFolder({ ...job, ignoredPaths: [] }), { missing: 2, set_aside: 4 });
    assert.equal([contentOf(job.root), readdirSync(join(job.root, '.mt-kept/lab'))], [expected, []]);
  }
});

test('shell syntax never becomes part of a key', () => {
  const endings = ['\\', ' \\', '\\ x', ';x', ' B2_ACCOUNT_ID=x', ' && x', '&', '|x', '>x', '"x"', "'", '$X', '`x`'];
  for (const value of [...endings.map((end) => `hush${end}`), '"hush$X"', "$'hush'", "'hush' \\", '~/hush', '%HUSH%'])
    assert.throws(() => readEnvFile(saved(`\nexport B2_ACCOUNT_KEY=${value}\n`)), refusal('Line 2'), value);
  const literal = { RCLONE_CONFIG_NAS_REMOTE: 'C:\\Program Files\\lab', AZURE_ACCOUNT_SAS: 'sv=2022-11-02&sig=a%2B' };
  for (const [name, value] of Object.entries(literal))
    assert.equal(readEnvFile(saved(`${name}=${value}`)), { [name]: value });
});

test('a recovery file survives the loss of its line breaks', () => {
  const variables = { RESTIC_REPOSITORY: 'sftp:nas:my lab', RESTIC_PASSWORD: "a' export B='c \\n #" };
  const whole = recoveryText(variables);
  for (const text of [whole, whole.replaceAll(/^#.*\n/gm, '')])
    for (const joint of ['', ' ', '\t', '; ', '\\n', '\\r\\n'])
      assert.equal(readRecoveryFile(saved(text.replaceAll('\n', joint))), variables, joint);
  assert.throws(() => readRecoveryFile(saved(`# ours ${whole.replaceAll('\n', ' ')}`)), refusal('line breaks'));
});

test("a failed SFTP session gets the advice on ssh, also without ssh's own message", () => {
  const fatal = 'Fatal: unable to open repository at sftp:nas:lab: unable to start the sftp session, error: EOF';
  for (const lines of [[fatal], ['subprocess ssh: Host key verification failed.', fatal]]) {
    const { code, suggestion } = resticError(lines, { RESTIC_REPOSITORY: 'sftp:nas:lab' });
    assert.match(`${code} ${suggestion}`, /^BAD_CREDENTIALS.*accept the host key/);
  }
});

test('an SSH key that is too open, and a user without an account, each get their own remedy', () => {
  const adviceFor = (...fromSsh: string[]) => {
    const lines = [...fromSsh.map((line) => `subprocess ssh: ${line}`), 'Fatal: unable to start the sftp session'];
    return resticError(lines, { RESTIC_REPOSITORY: 'sftp:nas:lab' }).suggestion!;
  };
  assert.match(adviceFor('Load key "/data/ssh_key": bad permissions', 'Permission denied (publickey).'), 'chmod 600');
  assert.match(adviceFor('No user exists for uid 4321'), '/etc/passwd');
});

test("a copy is due at once if the bucket's log archive has lost its base since the last one", () => {
  const record = { started_at: 1, tried_at: 100, last_at: 50, attempts: 0, error: null };
  const isDue = (baselessSinceMs: number | null) =>
    isCopyDue(record, record, { nowMs: 10_000, accessChangedAtMs: 0, baselessSinceMs });
  assert.equal([null, 40, 60].map(isDue), [false, false, true]);
});

test('after a proxy has refused its password, the next copy waits for a day', () => {
  const said = 'Fatal: unable to open config file: Head "https://nas/config": Proxy Authentication Required';
  const error = resticError([said], { RESTIC_REPOSITORY: 'rest:https://nas/' }).toWire();
  const record = { started_at: 1, tried_at: 0, last_at: 0, attempts: 1, error };
  const isDue = (hours: number) => isCopyDue(record, record, { nowMs: hours * HOUR_MS, accessChangedAtMs: 0 });
  assert.equal([23, 24].map(isDue), [false, true]);
});

test.run();
