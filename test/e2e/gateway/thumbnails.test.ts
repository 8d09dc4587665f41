// Thumbnails from the real decoder: alone, behind a gateway and a daemon, and in a browser as wide as a phone. With
// SHOTS=directory it saves screenshots, and with CASE=text it runs some cases.
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pino from 'pino';
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { DaemonClient } from '../../../cli/client/daemon-client.ts';
import { THUMBNAIL_SIDE } from '../../../codec/http/pictures.ts';
import { isRunning } from '../../../codec/system/process/processes.ts';
import { CONCURRENCY } from '../../../daemon/gateway/http/limits.ts';
import { convertHeic } from '../../../daemon/transfers/reader/heic.ts';
import { ThumbnailDecoder } from '../../../daemon/transfers/reader/thumbnail-decoder.ts';
import { findBrowser, openBrowser } from '../../cli/page/browser.ts';
import { inspect } from '../../cli/page/inspect.ts';
import { visit } from '../../cli/page/visit.ts';
import { failsWith } from '../../harness/fails-with.ts';
import { type Folder, Scene, settle } from '../../harness/folders.ts';
import { Gateway, linkTo, type Visitor } from '../../harness/gateway.ts';
import { blackPng, decoderOf, HEIC, heicOf, noHeic, startVips, type Vips } from '../../harness/pictures.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, World } from '../../harness/world.ts';

const test = suite('thumbnails');
const noBrowser = findBrowser() === null ? 'there is no browser here (install chromium)' : null;
const PHONE = { viewport: { width: 390, height: 780 }, ignoreHTTPSErrors: true };
const SECRET = 'taken at home';
const LONG_NAME = 'maximiliane.oberhausen-smith';
const PATIENT = { decodeMsMax: 120_000, idleMs: 120_000 };
const log = pino({ level: 'silent' });

const world = new World({ trackerCount: 1 });
let vips: typeof Vips;
let gateway: Gateway;
let scene: Scene;
let a: Folder;
let bob: Daemon;

/** Red on the left and blue on the right as it is stored, and so red at the top once it is upright. */
function photo(green = 0): Buffer {
  using black = vips.Image.black(400, 600);
  using image = black
    .newFromImage([255, green, 0])
    .join(black.newFromImage([0, green, 255]), 'horizontal')
    .copy({ interpretation: 'srgb' });
  image.setInt('orientation', 6);
  image.setString('exif-ifd0-ImageDescription', SECRET);
  return Buffer.from(image.jpegsaveBuffer());
}

function add(files: Record<string, Buffer>): Promise<void> {
  for (const [path, bytes] of Object.entries(files)) writeFileSync(a.file(path, 0).path, bytes);
  return settle(a);
}

test.before(async () => {
  [vips] = await Promise.all([startVips(), world.startTrackers()]);
  const people = await world.people(LONG_NAME, 'bob');
  bob = people.bob;
  scene = new Scene(world, 'lab', { ann: people[LONG_NAME], bob });
  [gateway, [a]] = await Promise.all([Gateway.of(world), scene.join()]);
  a.write({
    'Photos/notes.txt': 'notes',
    'Photos/Older/a.txt': 'a',
    'Minutes of the meeting in December, second draft.md': '#',
  });
  await a.sync();
  const roll = Array.from({ length: 45 }, (_, at) => [`Photos/IMG_${100 + at}.JPG`, photo(at * 5)]);
  const bad = {
    'Photos/0 bomb.png': blackPng(30_000, 30_000),
    'Photos/0 cut.jpg': photo().subarray(0, -500),
    'Photos/0.heic': HEIC,
  };
  await add({ ...Object.fromEntries(roll), ...bad });
});
test.after(async () => {
  vips?.shutdown();
  await world.close();
});

function check(name: string, body: () => Promise<void>, reason: string | null = null): void {
  if (new RegExp(process.env.CASE ?? '').test(name)) testOrSkip(test, name, reason, body);
}

async function withDecoder(times: typeof PATIENT, body: (decoder: ThumbnailDecoder) => Promise<void>): Promise<void> {
  const decoder = new ThumbnailDecoder(log, times);
  await body(decoder).finally(() => decoder.close());
}

const askFor = (visitor: Visitor, path: string) =>
  visitor.ask<{ image: string | null }>('read_thumbnail', { group_id: 'lab', path });
const thumbnailsIn = (dataDir: string) =>
  (existsSync(join(dataDir, 'cache')) ? readdirSync(join(dataDir, 'cache')) : []).map((name) =>
    join(dataDir, 'cache', name),
  );

async function askDaemon({ socket }: Daemon, path: string): Promise<string | null> {
  const daemon = new DaemonClient(socket, 60_000);
  const { signal } = new AbortController();
  return (await daemon.rpc('read_thumbnail', { group_id: 'lab', path }, { signal }).finally(() => daemon.close()))
    .image;
}

async function imagesOf(visitor: Visitor, page: string): Promise<string[]> {
  return [...(await visitor.send(page)).text.matchAll(/<img src="([^"]+)"/g)].map(([, source]) => source!);
}

check('the decoder makes upright squares without metadata, and refuses what is beyond its limits', () =>
  withDecoder(PATIENT, async (decoder) => {
    const whole = photo();
    safety.ok(whole.includes(SECRET));
    const thumbnail = (await decoder.decode(whole))!;
    const { pid } = decoder;
    using image = vips.Image.newFromBuffer(thumbnail);
    assert.equal([image.width, image.height], [THUMBNAIL_SIDE, THUMBNAIL_SIDE]);
    const isRed = (x: number, y: number) => image.getpoint(x, y)[0]! > 200;
    assert.equal(
      { topLeft: isRed(9, 9), topRight: isRed(350, 9), bottomLeft: isRed(9, 350), bottomRight: isRed(350, 350) },
      { topLeft: true, topRight: true, bottomLeft: false, bottomRight: false },
    );
    safety.not.match(thumbnail.toString('latin1'), /EXIF|XMP |ICCP|taken at/);
    const refused = {
      'too many pixels': blackPng(11_000, 11_000),
      'a format that is not offered': Buffer.from('P2\n1 1\n255\n0\n'),
      HEIC,
    };
    for (const [why, bytes] of Object.entries(refused)) assert.is(await decoder.decode(bytes), null, why);
    for (const format of ['png', 'webp', 'gif', 'tif'])
      assert.ok(await decoder.decode(image.writeToBuffer(`.${format}`)), format);
    using clear = image.bandjoin(0);
    using shown = vips.Image.newFromBuffer((await decoder.decode(clear.pngsaveBuffer()))!);
    assert.ok(shown.bands === 3 && shown.min() > 250, 'transparency is white');
    // Together more than the decoder's memory.
    const padded = Buffer.concat([whole, Buffer.alloc(30 * 2 ** 20)]);
    for (let round = 0; round < 11; round++) assert.ok(await decoder.decode(padded), 'no memory leaks');
    assert.is(decoder.pid, pid, 'one process did all that');
    assert.is(await decoder.decode(blackPng(10_900, 10_900, { isInterlaced: true })), null, 'too much memory');
    assert.is(decoder.pid, undefined);
    const noise = vips.Image.gaussnoise(2_000, 1_500, { sigma: 99 }).cast('uchar').tiffsaveBuffer();
    assert.is(vips.Image.newFromBuffer((await decoder.decode(noise, true))!).width, 1_280, 'too many bytes');
    assert.is(decoder.pid, undefined, 'a large copy ends its process');
  }),
);

check(
  "HEIC is decoded by the system's decoder within limits, and leaves no file",
  () =>
    withDecoder(PATIENT, async (decoder) => {
      const heic = heicOf(photo(), world.dir);
      const burst = heicOf(photo(), world.dir, 2);
      const temporary = join(world.dir, 'temporary');
      const tools = join(world.dir, 'tools');
      const { env } = process;
      for (const directory of [temporary, tools]) mkdirSync(directory);
      const before = { PATH: env.PATH, TMPDIR: tmpdir() };
      env.TMPDIR = temporary;
      try {
        safety.ok(heic.includes(SECRET));
        // A phone stores the rotation twice. Older encoders write only the Exif tag, so an optional box becomes the
        // other.
        if (!heic.includes('irot')) heic.write('irot\x03', heic.indexOf('pixi'));
        const large = (await decoder.decode(heic, true))!;
        using image = vips.Image.newFromBuffer(large);
        assert.equal(
          { width: image.width, height: image.height, isTopRightRed: image.getpoint(590, 9)[0]! > 200 },
          { width: 600, height: 800, isTopRightRed: true },
        );
        safety.not.match(large.toString('latin1'), /EXIF|taken at/);
        assert.ok(await decoder.decode(burst));
        env.PATH = tools;
        assert.is(await decoder.decode(heic), null, 'no decoder');
        const install = (script: string) =>
          writeFileSync(join(tools, 'heif-dec'), `#!/bin/sh\n${script}`, { mode: 0o755 });
        install('(ulimit -t; ulimit -d) >out.jpg');
        assert.is(String((await convertHeic(heic, PATIENT.decodeMsMax))?.jpeg), '30\n1048576\n');
        const huge = Buffer.from(heic);
        huge.writeUInt32BE(1_000_000, huge.indexOf('ispe') + 8);
        assert.is(await convertHeic(huge, PATIENT.decodeMsMax), null);
        install('sleep 9999');
        assert.is(await convertHeic(heic, 100), null);
        safety.equal(readdirSync(temporary), []);
      } finally {
        Object.assign(env, before);
      }
    }),
  noHeic,
);

check('a decoder that hangs is killed, an idle one ends, and one that cannot start is reported', async () => {
  const times = { ...PATIENT };
  await withDecoder(times, async (decoder) => {
    await decoder.decode(photo());
    const frozen = decoder.pid!;
    process.kill(frozen, 'SIGSTOP');
    times.decodeMsMax = 50;
    assert.is(await decoder.decode(photo()), null);
    await until('it has ended', () => !existsSync(`/proc/${frozen}`));
    Object.assign(times, PATIENT, { idleMs: 50 });
    assert.ok(await decoder.decode(photo()));
    const idle = decoder.pid!;
    await until('the idle one has ended', () => !existsSync(`/proc/${idle}`));
    process.env.MT_VIPS_DIR = world.dir;
    await failsWith('INTERNAL', decoder.decode(photo())).finally(() => delete process.env.MT_VIPS_DIR);
  });
});

check('a link has thumbnails while it lasts, and a stranger cannot queue without bound', async () => {
  const link = await linkTo(a, 'Photos');
  const visitor = gateway.visitor();
  const member = await gateway.browserOf(bob);
  const [bomb, cut, , first, second, ...others] = await imagesOf(visitor, link.page);
  assert.is(others.length, 43, 'text has none');
  const typeOf = async (url: string) => (await visitor.send(url)).headers['content-type'];
  assert.equal(
    [await typeOf(bomb!), await typeOf(cut!), await typeOf(first!)],
    ['image/svg+xml', 'image/svg+xml', 'image/webp'],
  );
  assert.is(thumbnailsIn(gateway.dataDir).length, 1, 'the pictures themselves are not cached');

  const decoder = decoderOf(gateway.program.pid)!;
  process.kill(decoder, 'SIGSTOP');
  assert.equal([await typeOf(bomb!), await typeOf(first!)], ['image/svg+xml', 'image/webp']);
  assert.is(await typeOf(cut!), 'image/svg+xml');
  assert.is(decoderOf(gateway.program.pid), decoder, 'none was decoded again');
  const flood = Array.from({ length: CONCURRENCY.linkThumbnails.each + 1 }, () => visitor.status(second!));
  assert.is(await Promise.race(flood), 429);
  assert.ok((await member.list('lab')).result, 'the gateway answers');
  process.kill(decoder, 'SIGKILL');
  await Promise.all(flood);
  assert.is(await typeOf(others[0]!), 'image/webp');

  await a.member.ok('link', 'lab', '--revoke', link.id);
  for (const url of [first!, first!.replace('?thumbnail', '?large')]) safety.is(await visitor.status(url), 404);
});

check('a corrupt thumbnail is made again, and files in a bundle have their own', async () => {
  const image = await askDaemon(bob, 'Photos/IMG_100.JPG');
  const [stored] = thumbnailsIn(join(bob.dir, 'data'));
  writeFileSync(stored!, readFileSync(stored!).subarray(0, -1));
  assert.is(await askDaemon(bob, 'Photos/IMG_100.JPG'), image);
  const item = scene.ann.path('item');
  mkdirSync(item);
  for (const green of [0, 250]) writeFileSync(join(item, `${green}.jpg`), photo(green));
  await a.upload(item);
  assert.is(await askDaemon(bob, 'item/0.jpg'), image);
  assert.is.not(await askDaemon(bob, 'item/250.jpg'), image);
});

const tile = (page: Page, name: string) => page.locator('.tile', { hasText: name });
const untilShown = (page: Page, name: string) =>
  until(
    `${name} has a thumbnail`,
    () =>
      page.evaluate<boolean>(
        `document.evaluate('//li[contains(., "${name}")]//img', document).iterateNext()?.naturalWidth === ${THUMBNAIL_SIDE}`,
      ),
    { everyMs: 200 },
  );

/** The texts of a row that are printed over each other. */
const OVERLAPS = `[...document.querySelectorAll('.row')].flatMap((row) => {
  const boxes = [...row.querySelectorAll('td')].filter((cell) => cell.textContent).map((cell) => {
    const range = document.createRange();
    range.selectNodeContents(cell);
    return [cell.textContent, range.getBoundingClientRect()];
  });
  return boxes.flatMap(([text, a], at) => boxes.slice(0, at).flatMap(([other, b]) =>
    a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom ? text + ' over ' + other : []));
})`;

async function browse(page: Page, where: string): Promise<void> {
  await page.getByRole('link', { name: 'Photos' }).waitFor();
  assert.equal(await page.evaluate(OVERLAPS), []);
  assert.ok(
    await page.evaluate(
      `[...document.querySelectorAll('.head > div, .tabs')].every((one) => one.scrollWidth <= one.clientWidth)`,
    ),
  );
  await inspect(page, `${where}-list`);
  await page.getByRole('link', { name: 'Photos' }).click();
  await untilShown(page, 'IMG_104');
  for (const name of ['0 bomb', '0 cut', '0.heic', 'IMG_144'])
    assert.is(await tile(page, name).locator('img').count(), 0, name);
  await inspect(page, `${where}-grid`);
}

check(
  'in a browser: one group opens at once, nothing overlaps, and both pages and a link have the grid',
  async () => {
    const browser = await openBrowser(findBrowser()!);
    try {
      const page = await (await browser.newContext({ ...PHONE, baseURL: gateway.url })).newPage();
      page.setDefaultTimeout(60_000);
      await page.goto('/');
      await page.getByLabel('User name').fill('bob');
      await page.getByLabel('Password', { exact: true }).fill('pw-bob');
      await page.keyboard.press('Enter');
      await browse(page, 'gateway');
      await tile(page, 'IMG_144').scrollIntoViewIfNeeded();
      await untilShown(page, 'IMG_144');
      await page.getByLabel('Select Photos/IMG_100.JPG').check();
      await page.getByText('1 selected').waitFor();
      await page.getByLabel('Select Photos/IMG_100.JPG').uncheck();
      await page.getByRole('button', { name: 'List', exact: true }).click();
      await page.locator('.row', { hasText: 'IMG_100' }).waitFor();
      await page.getByRole('link', { name: 'All groups' }).click();
      await page.getByRole('link', { name: /^lab/ }).waitFor();

      await page.goto((await linkTo(a, 'Photos')).page);
      await untilShown(page, 'IMG_104');
      await inspect(page, 'link-grid');
    } finally {
      await browser.close();
    }
    await visit(world, bob, ({ page }) => browse(page, 'local'), PHONE);
  },
  noBrowser,
);

check('thumbnails go with a purge, and with the membership', async () => {
  await add({ 'private.jpg': photo(33) });
  const member = await gateway.browserOf(bob);
  const before = new Set([gateway.dataDir, join(bob.dir, 'data')].flatMap(thumbnailsIn));
  const { image } = (await askFor(member, 'private.jpg')).result!;
  assert.is(image, await askDaemon(bob, 'private.jpg'));
  // Thumbnails that an earlier case has asked for may still arrive.
  const isThisOne = (path: string) => !before.has(path) && readFileSync(path).includes(Buffer.from(image!, 'base64'));
  const made = [gateway.dataDir, join(bob.dir, 'data')].flatMap(thumbnailsIn).filter(isThisOne);
  assert.is(made.length, 2);
  a.remove('private.jpg');
  await settle(a);
  await a.member.ok('purge', 'lab', 'private.jpg', '--yes');
  await until('both are deleted', () => !made.some(existsSync));

  assert.ok((await askFor(member, 'Photos/IMG_110.JPG')).result!.image);
  assert.ok(await askDaemon(bob, 'Photos/IMG_110.JPG'));
  await a.member.ok('remove_member', 'lab', 'bob');
  safety.is((await askFor(member, 'Photos/IMG_110.JPG')).error?.code, 'NOT_MEMBER');
  await until("bob's cache is empty", () => thumbnailsIn(join(bob.dir, 'data')).length === 0);
});

check('the decoder ends with its gateway, even after kill -9', async () => {
  const [, , , picture] = await imagesOf(gateway.visitor(), (await linkTo(a, 'Photos')).page);
  for (const end of ['kill', 'stop'] as const) {
    await gateway.program.stop();
    await gateway.start();
    await gateway.visitor().send(picture!);
    const decoder = decoderOf(gateway.program.pid)!;
    assert.ok(isRunning(decoder, 'thumbnail-worker'));
    await gateway.program[end]();
    await until(`the decoder has ended after ${end}`, () => !isRunning(decoder, 'thumbnail-worker'));
  }
});

test.run();
