// A team whose server stores in a bucket, on a disk that is smaller than its largest file.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { Test } from 'uvu';
import * as assert from 'uvu/assert';
import type { BucketAccess } from '../../../codec/control/bucket.ts';
import { orNull } from '../../../codec/or-null.ts';
import { S3Client } from '../../../daemon/bucket/objects/s3-client.ts';
import { bucketFlags, untilBucket } from '../../harness/bucket-team.ts';
import { contentOf } from '../../harness/folders.ts';
import { downloadPath, hostIn, MIB, runTool, whyNo } from '../../harness/gateway.ts';
import { mountRefusal, withMount } from '../../harness/mount.ts';
import { writeFiles } from '../../harness/offsite.ts';
import { S3Program, type S3ProgramName, whyNoS3 } from '../../harness/s3-programs.ts';
import { forSafety, safety } from '../../harness/safety.ts';
import { type Computer, withComputers } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { StoredTeam } from '../../harness/stored-team.ts';
import { until } from '../../harness/until.ts';
import type { World } from '../../harness/world.ts';

const DISK_MIB = 80;
const FILM_MIB = 100;
const PLANTED_NAME = 'merger-with-initech';
const PLANTED_TEXT = 'The offer is 4711 million. ';
const POLL = { everyMs: 500, timeoutMs: 60_000 };

/** Returns every object's key, apart from restic's and the log's. */
export async function storeKeys(access: BucketAccess): Promise<string[]> {
  const client = new S3Client(access);
  const all = await Array.fromAsync(client.list('')).finally(() => client.close());
  return all.map(({ key }) => key).filter((key) => !/^(backups|log)\//.test(key));
}

export function testTeamOn(test: Test, name: S3ProgramName, options?: Parameters<typeof S3Program.start>[1]): void {
  const refusal = whyNoS3(name) ?? whyNo('restic', 'curl') ?? mountRefusal();
  testOrSkip(
    test,
    `${name}: every file is served with all laptops off, and the bucket reveals nothing`,
    refusal,
    async () => {
      await using s3 = await S3Program.start(name, options);
      await teamStory(s3.access('store'));
    },
  );
}

function teamStory(access: BucketAccess): Promise<void> {
  return withComputers(async (add, world) => {
    const team = new StoredTeam(world, add);
    const { server, bob } = team;
    await withMount(server.state(), `size=${DISK_MIB}m,mode=700`, async () => {
      await team.found(...bucketFlags(server, access));
      const film = await fillAndFree(team);
      const link = await bob.ok<{ download_url: string }>('link', 'lab', 'film.bin');
      const cat = add('cat');
      cat.env.MT_PEERD_ADDRESS = `${hostIn(world, 21)}:18000`;
      await cat.ok('join', (await server.ok<{ code: string }>('invite', 'lab')).code, 'cat', 'pw-cat');
      await bob.die();

      // A restart empties the store's memory, and needs no flag.
      await server.ok('server', 'stop');
      await server.ok('server', 'start');
      await untilBucket(server, ({ pending, only_here }) => pending === 0 && only_here === 3);

      await expectAtGateway(server, cat, link.download_url, film);
      await expectOnLaptop(cat, world, film);
      await expectNothingReadable(server, access);
      await expectPurge(server, access);
      assert.is((await server.ok('server', 'bucket', 'check', '--all')).damaged, 0);
      await server.die();
    });
  })();
}

/** Bob saves, edits and deletes files, and then frees the rest. @returns the large file. */
async function fillAndFree(team: StoredTeam): Promise<Buffer> {
  const { server, bob } = team;
  const film = randomBytes(FILM_MIB * MIB);
  writeFiles(bob.path('Team'), { 'plan.txt': 'first', 'gone.txt': 'deleted later' });
  await team.settle();
  await server.ok('snapshot', 'lab', 'signed');

  rmSync(bob.path('Team/gone.txt'));
  writeFiles(bob.path('Team'), { 'plan.txt': 'second', [`${PLANTED_NAME}.txt`]: PLANTED_TEXT.repeat(99) });
  writeFileSync(bob.path('Team/film.bin'), film);
  await team.settle(180);
  await bob.ok('free', 'lab', 'film.bin', 'plan.txt', `${PLANTED_NAME}.txt`);
  await until('Bob has no file left', () => readdirSync(bob.path('Team')).join() === '.mt-kept');
  return film;
}

/** Reads through a link, the page's API and WebDAV. */
async function expectAtGateway(server: Computer, cat: Computer, link: string, film: Buffer): Promise<void> {
  const { url } = await server.status();
  const curl = async (...words: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runTool('curl', ['-sSL', '--fail', ...words]);
    assert.is(code, 0, `curl ${words.at(-1)}: ${stderr}`);
    return stdout;
  };

  await curl('-o', cat.path('linked'), link);
  safety.ok(film.equals(readFileSync(cat.path('linked'))), 'a link has the large file');

  const login = JSON.stringify({ user_id: 'cat', password: 'pw-cat' });
  const answer = await curl('-i', '-H', `origin: ${url}`, '--data-binary', login, `${url}/api/login`);
  const browser = ['-H', `cookie: ${/^set-cookie: ([^;]+)/im.exec(answer)![1]}`];
  const plan = url + downloadPath('lab', 'plan.txt');
  safety.equal([await curl(...browser, plan), await curl(...browser, `${plan}&version=1`)], ['second', 'first']);

  const app = await cat.ok<{ password: string; url: string }>('app_password', 'lab', '--write');
  const dav = (path: string, ...more: string[]) => curl('-u', `cat:${app.password}`, ...more, app.url + path);
  safety.is(await dav('plan.txt'), 'second');
  await dav('phone.txt', '-X', 'PUT', '--data-binary', 'from a phone');
  const spool = server.state('gateway/spool');
  await until('the spool drains', () => !readdirSync(spool).some((name) => /^[0-9a-f]{24}$/.test(name)), POLL);
  safety.is(await dav('phone.txt'), 'from a phone');
}

/** Reads through `mt mount`, a snapshot, the Trash and a new folder. */
async function expectOnLaptop(cat: Computer, world: World, film: Buffer): Promise<void> {
  const mount = world.startMt('', ['mount', 'lab', '--json'], cat.home, cat.env);
  const { url } = JSON.parse((await once(createInterface({ input: mount.stdout }), 'line'))[0]);
  const start = 8 * MIB - 500;
  await runTool('curl', ['-sS', '--fail', '-r', `${start}-${start + 999}`, '-o', cat.path('part'), `${url}film.bin`]);
  safety.ok(film.subarray(start, start + 1_000).equals(readFileSync(cat.path('part'))), 'mt mount reads a range');
  mount.kill('SIGINT');

  await cat.ok('download_snapshot', 'lab', 'signed', 'signed');
  safety.equal(contentOf(cat.path('signed')), { 'plan.txt': 'first', 'gone.txt': 'deleted later' });

  await cat.ok('restore_file', 'lab', 'gone.txt');
  await cat.ok('sync', 'lab', 'Team');
  await cat.ok('wait', 'lab');
  safety.is(readFileSync(cat.path('Team/gone.txt'), 'utf8'), 'deleted later');
  safety.ok(film.equals(readFileSync(cat.path('Team/film.bin'))), 'a new folder has the large file');
}

/** Searches the raw bucket for names and content, and the logs, status and process list for the secrets too. */
async function expectNothingReadable(server: Computer, access: BucketAccess): Promise<void> {
  const recovery = readFileSync(server.path('lab.recovery'), 'utf8');
  const ownSecrets = [...recovery.matchAll(/(?:STORE_KEY|RESTIC_PASSWORD)='(\w+)'/g)].map(([, value]) => value!);
  assert.is(ownSecrets.length, 2);
  const secrets = [access.secret_access_key, ...ownSecrets];
  const foundIn = (bytes: Buffer | string, words: readonly string[]) => words.filter((word) => bytes.includes(word));

  const client = new S3Client(access);
  const planted = [PLANTED_NAME, PLANTED_TEXT, 'plan.txt', ...secrets];
  let sizeSum = 0;
  for await (const { key } of client.list('')) {
    // restic removes its locks meanwhile.
    const body = key.startsWith('backups/locks/') ? '' : await client.get(key);
    safety.equal([...foundIn(key, [...planted, '/lab/']), ...foundIn(body, planted)], [], key);
    sizeSum += body.length;
  }
  client.close();
  assert.ok(sizeSum > FILM_MIB * MIB);

  const ofProcesses = (name: string) => server.pids().map((pid) => orNull(() => readFileSync(`/proc/${pid}/${name}`)));
  const shown = [await server.text('server', 'status'), JSON.stringify(await server.status())];
  const everything = [server.logs(), ...shown, ...ofProcesses('cmdline')].join('\n');
  assert.match(everything, 'peerd');
  safety.equal(foundIn(everything, [PLANTED_TEXT, ...secrets]), []);
  // Only restic gets credentials in its environment, and nothing gets the store's key.
  safety.equal(foundIn(ofProcesses('environ').join(), [/STORE_KEY='(\w+)'/.exec(recovery)![1]!]), []);
}

async function expectPurge(server: Computer, access: BucketAccess): Promise<void> {
  const before = await storeKeys(access);
  await server.ok('remove_file', 'lab', 'film.bin');
  const text = await server.text('purge', 'lab', 'film.bin', '--yes');
  // Versioning may have been turned on since the first start.
  safety.match(text, /lifecycle\s+rule/);

  // Only the film has parts, and it has one head.
  const expected = before.filter((key) => !key.includes('/parts/')).length - 1;
  await forSafety(until('its objects are gone', async () => (await storeKeys(access)).length === expected, POLL));
}
