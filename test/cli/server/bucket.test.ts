// The refusals of `mt server start --store s3:…`, with the real probe, and the warnings about a bucket.
import { existsSync, mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isInOtherStorage, isRemoteAddress, parseBucketAddress } from '../../../cli/server/bucket/address.ts';
import {
  type BucketStart,
  prepareBucket,
  requireExport,
  requireNamedStore,
} from '../../../cli/server/bucket/prepare.ts';
import { bucketWarnings } from '../../../cli/server/bucket-warnings.ts';
import { hasDocument, readDocument, writeDocument } from '../../../cli/server/files.ts';
import { forgetLeftPlaces, leftPlaces } from '../../../cli/server/left-store.ts';
import { exportBucket } from '../../../cli/server/offsite/bucket-export.ts';
import { accessOf, readEnvFile, variablesOf } from '../../../cli/server/offsite/variables.ts';
import { settingsForStore, storeDataDir } from '../../../cli/server/store.ts';
import { Supervisor } from '../../../cli/server/supervisor.ts';
import { isMtError } from '../../../codec/errors.ts';
import { defaultPeerDir, ownTrackerDir } from '../../../codec/system/base/default-paths.ts';
import { markMovedToBucket } from '../../../codec/system/files/top-folder.ts';
import { writeWatchedDirectories } from '../../../codec/system/files/watched-directories.ts';
import type { BucketStatus } from '../../../codec/tracker/bucket-status.ts';
import { probe } from '../../../daemon/bucket/objects/probe.ts';
import { openDaemonDatabase } from '../../../daemon/storage/database/database.ts';
import { SettingsTable } from '../../../daemon/storage/database/settings-table.ts';
import { failsWith } from '../../harness/fails-with.ts';
import { whyNo } from '../../harness/gateway.ts';
import { makeS3Certificate, S3_ENV, S3Server } from '../../harness/s3-server.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';

const test = suite('a server with a bucket');
const root = mkdtempSync(join(tmpdir(), 'mt-bucket-'));
test.after(() => rmSync(root, { recursive: true }));

const noRestic = process.env.FAKETIME ? 'restic ignores libfaketime, so its signatures are too old' : whyNo('restic');
const testWithRestic = (name: string, body: () => Promise<void>) => testOrSkip(test, name, noRestic, body);

/** Makes a new state directory the one of this process. @returns a first start there, with `--yes`. */
function startAt(s3: S3Server): BucketStart {
  const home = mkdtempSync(join(root, 'h'));
  process.env.XDG_STATE_HOME = home;
  writeFileSync(join(home, 'keys.env'), S3_ENV);
  return {
    address: s3.access('first').address,
    stored: {},
    envFile: join(home, 'keys.env'),
    recoveryFile: join(home, 'lab.recovery'),
    isConfirmed: true,
    isForeground: false,
    roots: async () => [],
    probe,
    signal: new AbortController().signal,
  };
}

/** As `startAt`, for a server that already has its store there. */
function restartAt(s3: S3Server): BucketStart {
  const start = startAt(s3);
  mkdirSync(ownTrackerDir(process.env), { recursive: true });
  writeDocument('bucket', { ...s3.access('first'), is_versioned: false, former_directory: null });
  return { ...start, stored: { store: { bucket: start.address } } };
}

test('an address is stored in one form, however it was typed', () => {
  const forms = ['s3:https://s3.example.org/lab/', ' S3:https://S3.example.org:443/lab\n', 's3:s3.example.org/lab'];
  for (const typed of [...forms, 's3://s3.example.org/lab'])
    assert.is(parseBucketAddress(typed), 's3:https://s3.example.org/lab');
  assert.is(parseBucketAddress('s3:http://[::1]:9000/lab/a/b'), 's3:http://[::1]:9000/lab/a/b');
});

test('another remote address is refused, and a key in it is not repeated', () => {
  const wrong = ['s3://lab/store', 's3:https://s3.example.org', 'https://s3.example.org/lab', 'b2:lab', 's3:'];
  const unsafe = ['a b', 'a?x=1', 'a//b', 'ä'].map((prefix) => `s3:https://s3.example.org/lab/${prefix}`);
  for (const typed of [...wrong, ...unsafe, 's3:https://id:SECRET@s3.example.org/lab']) {
    assert.ok(isRemoteAddress(typed), typed);
    const isRefusal = (error: Error) => isMtError(error, 'INVALID_ARGUMENT') && !error.message.includes('SECRET');
    assert.throws(() => parseBucketAddress(typed), isRefusal, typed);
  }
  assert.equal(['off', './s3:groups', 'D:\\groups'].filter(isRemoteAddress), []);
});

test('a pasted address is refused with the form that works', () => {
  const forms = {
    'https://s3.example.org/lab': 's3:https://s3.example.org/lab',
    's3.example.org/lab': 's3:https://s3.example.org/lab,',
    'arn:aws:s3:::lab': 's3:https://s3.REGION.amazonaws.com/lab,',
    's3:arn:aws-cn:s3:::lab/team/*': 's3:https://s3.REGION.amazonaws.com.cn/lab/team,',
    'arn:aws:s3:eu-central-1:1:accesspoint/lab': 's3:https://s3.REGION.amazonaws.com/BUCKET,',
    'nas:9000/lab': 's3:https://nas:9000/lab,',
    's3:https://my.lab.s3.eu-central-1.amazonaws.com/a': 's3:https://s3.eu-central-1.amazonaws.com/my.lab/a',
    'lab.s3.us-east-005.backblazeb2.com': 's3:https://s3.us-east-005.backblazeb2.com/lab',
    'https://lab.fsn1.your-objectstorage.com/': 's3:https://fsn1.your-objectstorage.com/lab',
  };
  for (const [typed, right] of Object.entries(forms)) {
    assert.ok(isRemoteAddress(typed), typed);
    assert.throws(
      () => parseBucketAddress(typed),
      ({ suggestion }) => suggestion.startsWith(`Write ${right}`),
      typed,
    );
  }
  for (const host of ['s3.eu-central-1.amazonaws.com', 'fsn1.your-objectstorage.com', 'a1.eu.r2.cloudflarestorage.com'])
    assert.is(parseBucketAddress(`s3:${host}/lab`), `s3:https://${host}/lab`);
});

test('each value of --env is checked, and reaches the store and restic in one form', async () => {
  const file = join(root, 'checked.env');
  const read = (line: string) => {
    writeFileSync(file, `# keys\n${line}\n`);
    return readEnvFile(file);
  };
  writeFileSync(join(root, 'ca.pem'), (await makeS3Certificate()).cert);
  const variables = read(`${S3_ENV}RESTIC_CACERT=ca.pem\nhttps_proxy=proxy:3128\nAWS_REGION=fsn1`);
  const access = accessOf({ address: 's3:https://s3.example.org/lab', key: '', variables });
  const expected = { ca_file: join(root, 'ca.pem'), proxy: 'http://proxy:3128', region: 'fsn1' };
  assert.equal({ ca_file: access.ca_file, proxy: access.proxy, region: access.region }, expected);
  assert.equal(variablesOf(access), variables);

  const temporary = ['AWS_SESSION_TOKEN=SECRET', 'AWS_ACCESS_KEY_ID=ASIASECRET0123456789'];
  const files = ['RESTIC_CACERT=absent.pem', 'RESTIC_CACERT=checked.env'];
  const others = ['AWS_SECRET_ACCESS_KEY=SECRET…', 'AWS_REGION="EU (Frankfurt)"', 'HTTPS_PROXY=ftp://u:SECRET@proxy'];
  for (const line of [...temporary, ...files, ...others])
    assert.throws(
      () => read(line),
      ({ message }) => message.startsWith('Line 2 ') && !message.includes('SECRET'),
      line,
    );
});

test('backups count as elsewhere only in remote storage other than the bucket', () => {
  const elsewhere = ['s3:s3.example.org/other', 's3:https://s3.example.com/lab', 'sftp:host:lab'];
  const all = [...elsewhere, 's3:s3.example.org/lab/copies', '/mnt/disk'];
  safety.equal(
    all.filter((repository) => isInOtherStorage(repository, 's3:https://s3.example.org/lab/store')),
    elsewhere,
  );
});

test('a first start without --yes is refused, also with versioning, and leaves nothing behind', async () => {
  await using s3 = await S3Server.start();
  const start = { ...startAt(s3), isConfirmed: false };
  safety.match((await failsWith('NEEDS_ATTENTION', prepareBucket(start))).message, /only copy.*versioning is off/);
  s3.isVersioned = true;
  safety.match((await failsWith('NEEDS_ATTENTION', prepareBucket(start))).message, /files\. The server's backups/);
  assert.equal([existsSync(start.recoveryFile!), hasDocument('bucket'), s3.objects.size], [false, false, 0]);
});

test('no key is stored unless the recovery file has been written', async () => {
  await using s3 = await S3Server.start();
  const start = startAt(s3);
  await failsWith('USAGE', prepareBucket({ ...start, recoveryFile: null }));
  const failure = await prepareBucket({ ...start, recoveryFile: join(root, 'missing/file') }).catch((error) => error);
  safety.equal([isMtError(failure), hasDocument('bucket')], [true, false]);
});

test('a file of --env in a folder is refused, since the group would get the keys', async () => {
  await using s3 = await S3Server.start();
  const start = { ...startAt(s3), recoveryFile: join(root, 'outside.recovery') };
  const roots = async (): Promise<string[]> => [realpathSync(dirname(start.envFile!))];
  safety.match((await failsWith('INVALID_ARGUMENT', prepareBucket({ ...start, roots }))).message, 'The file of --env');
});

test('no export is written into a watched folder, whose group would get the files of every other', async () => {
  await using s3 = await S3Server.start();
  writeDocument('options', restartAt(s3).stored);
  // An export that got past the check would run this file as `mt`.
  const signal = AbortSignal.abort();
  const watched = realpathSync(mkdtempSync(join(root, 'watched')));
  const exported = exportBucket({ directory: join(watched, 'out'), roots: [watched], signal, note: () => {} });
  safety.match((await failsWith('INVALID_ARGUMENT', exported)).message, 'watched folder');

  // A daemon that is stopped names no roots, and has only listed its watches.
  mkdirSync(defaultPeerDir(process.env), { recursive: true });
  writeWatchedDirectories(defaultPeerDir(process.env), [{ path: watched, subdirectories: true }]);
  const unasked = exportBucket({ directory: join(watched, 'out'), signal, note: () => {} });
  safety.match((await failsWith('INVALID_ARGUMENT', unasked)).message, 'An export must not be written');
  assert.equal(readdirSync(watched), []);
});

test('a start that repeats its flags sends no request, and writes no recovery file in a container', async () => {
  await using s3 = await S3Server.start();
  const start = restartAt(s3);
  assert.is(await prepareBucket({ ...start, envFile: null, recoveryFile: null }), null);
  assert.is(await prepareBucket({ ...start, isForeground: true }), null);
  safety.equal([s3.takeCounts(), existsSync(start.recoveryFile!)], [{}, false]);
});

test('another bucket that lacks the store is refused, even with --yes', async () => {
  await using s3 = await S3Server.start();
  const start = { ...restartAt(s3), address: s3.access('second').address };
  safety.match((await failsWith('NEEDS_ATTENTION', prepareBucket(start))).message, 'has no copy of them');
});

test('a new cluster is not founded on the bucket of a lost server', async () => {
  await using s3 = await S3Server.start();
  const start = { ...startAt(s3), probe: async () => ({ isVersioned: true, hasOwner: true }) };
  safety.match((await failsWith('NEEDS_ATTENTION', prepareBucket(start))).suggestion, 'mt offsite restore');
});

test('a server that has lost its key generates no other', async () => {
  await using s3 = await S3Server.start();
  const start = startAt(s3);
  const stored = { store: { bucket: start.address } };
  safety.match((await failsWith('INVALID_ARGUMENT', prepareBucket({ ...start, stored }))).message, "store's key");
});

test('a server neither leaves its bucket without an export, nor forgets it with its options', async () => {
  await using s3 = await S3Server.start();
  const { stored } = restartAt(s3);
  assert.throws(() => requireExport(root), /has no export/);
  writeDocument('last-start', { id: 'series', url: 'https://example.org', gateway_dir: root });
  assert.throws(() => requireNamedStore({}), /options are lost/);
  requireNamedStore(stored);
});

testWithRestic('a bucket after --store off knows the left directory, so that purges name it', async () => {
  await using s3 = await S3Server.start();
  const start = { ...startAt(s3), stored: { store: 'off' } };
  const path = join(root, 'left');
  mkdirSync(storeDataDir(), { recursive: true });
  const db = openDaemonDatabase(join(storeDataDir(), 'peerd.sqlite'));
  const settings = new SettingsTable(db);
  for (const folders of [[{ userId: 'server', path, namedPath: path, askAboveBytes: null }], []]) {
    // The second start follows the move and another --store off.
    settings.set('top_folders', folders);
    await prepareBucket(start);
    safety.is(readDocument('bucket')?.former_directory, path);
  }
  db.close();
});

testWithRestic('a left bucket or directory counts until the operator gives it up, even if it is missing', async () => {
  await using s3 = await S3Server.start();
  const former = join(root, 'former');
  const start = { ...startAt(s3), stored: { store: former } };
  await prepareBucket(start);
  safety.equal(leftPlaces(start.address), [former]);

  // As 0.11.0 wrote it.
  writeDocument('bucket', { ...readDocument('bucket')!, places: undefined });
  safety.equal(leftPlaces(start.address), [former]);
  safety.equal(leftPlaces(root), [former, start.address]);

  mkdirSync(former);
  markMovedToBucket(former);
  assert.throws(() => forgetLeftPlaces(start.address), /has left no/);
  rmSync(former, { recursive: true });
  assert.is(forgetLeftPlaces(start.address), former);
  const revived = [{ before: 1, hashes: null }];
  writeDocument('bucket', { ...readDocument('bucket')!, revived });
  await prepareBucket({ ...start, stored: { store: { bucket: start.address } }, recoveryFile: join(root, 'new') });
  safety.equal(readDocument('bucket')!.revived, revived, 'a new recovery file keeps what a restore has recorded');
  assert.equal(leftPlaces(start.address), []);
  safety.equal(leftPlaces('s3:https://example.org/second'), [start.address]);
});

/** Stands in for every program: a service gets ready, and the tracker has no room to log a move. */
const FULL_TRACKER = `
  if (process.argv.includes('retire_store')) console.log('{"error":{"code":"DISK_FULL","message":"No room"}}');
  else {
    console.log('{"ready":true,"cluster_id":"c"}');
    process.stdin.resume();
  }`;

test('a restart with the stored options fails if the move of the store cannot be logged', async () => {
  await using s3 = await S3Server.start();
  const { stored: options } = restartAt(s3);
  writeDocument('options', options);
  writeDocument('bucket', { ...readDocument('bucket')!, former_directory: join(root, 'left') });
  const ownProgram = process.argv[1]!;
  process.argv[1] = join(root, 'mt.cjs');
  writeFileSync(process.argv[1], FULL_TRACKER);

  const supervisor = new Supervisor({ options }, false);
  const refusal = await supervisor.start(false).catch((error: unknown) => error);
  const running = supervisor.status().programs.filter(({ state }) => state === 'running');
  await supervisor.stop(false);
  process.argv[1] = ownProgram;
  safety.ok(isMtError(refusal, 'DISK_FULL'));
  safety.equal(
    running.map(({ name }) => name),
    ['tracker'],
  );
});

test('the store gets the typed cache size, and no keys of another address', async () => {
  await using s3 = await S3Server.start();
  const { stored } = restartAt(s3);
  assert.is(settingsForStore({ ...stored, 'store-cache': '20M' }).cache_size, 20 * 2 ** 20);
  assert.throws(() => settingsForStore({ store: { bucket: s3.access('second').address } }), /keys .* are missing/);
});

test('each trouble of a bucket has its warning', () => {
  const healthy: BucketStatus = {
    address: 's3:https://s3.example.org/lab',
    is_owner: true,
    contents: 9,
    size: 99,
    pending: 0,
    is_uploading: false,
    unlisted: 0,
    only_here: 9,
    damaged: 0,
    unreadable: [],
    leftovers: [],
    checked_at: null,
    full_check_days: 182,
    problem: null,
  };
  const cases: [Partial<BucketStatus>, string[]][] = [
    [{}, []],
    [{ problem: 'It answers 503.', is_owner: null, pending: 1 }, ['BUCKET']],
    [{ is_owner: false }, ['BUCKET_NOT_OWNER']],
    [{ damaged: 1 }, ['BUCKET_DAMAGED']],
    [{ unreadable: [{ group_id: 'lab', size: 9, saved_at: null, standing: 'earlier' }] }, ['BUCKET_DAMAGED']],
    [{ pending: 1 }, ['NOT_STORED']],
    [{ unlisted: 1 }, ['STORE_UNLISTED']],
    [{ leftovers: [{ group_id: 'old', size: 1 }] }, ['STORE_LEFTOVER']],
  ];
  const codesOf = (bucket: BucketStatus | null): string[] => bucketWarnings(bucket).map(({ code }) => code);
  for (const [change, codes] of cases) safety.equal(codesOf({ ...healthy, ...change }), codes);
  safety.equal(codesOf(null), ['NOT_STORED']);

  const progressOf = (is_uploading: boolean): true | undefined =>
    bucketWarnings({ ...healthy, pending: 1, is_uploading })[0]!.is_progressing;
  assert.equal({ uploading: progressOf(true), stalled: progressOf(false) }, { uploading: true, stalled: undefined });
});

test.run();
