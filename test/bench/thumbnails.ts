// The first screen of a directory of 12-megapixel photos on a phone, with an empty cache and no decoder running.
import { writeFileSync } from 'node:fs';
import { findBrowser, openBrowser } from '../cli/page/browser.ts';
import { Folder } from '../harness/folders.ts';
import type { Gateway } from '../harness/gateway.ts';
import { decoderOf, startVips } from '../harness/pictures.ts';
import { until } from '../harness/until.ts';
import type { Daemon } from '../harness/world.ts';
import { peakMiB } from './transfer-scenarios.ts';

const PHONE = { viewport: { width: 390, height: 780 }, ignoreHTTPSErrors: true };
const COUNTS = `[...document.querySelectorAll('.thumbnail')].filter((one) => one.getBoundingClientRect().top < innerHeight)
  .reduce(([shown, all], one) => [shown + one.children.length, all + 1], [0, 0])`;

/** Noise at two scales: the fine one gives the file a camera's size, and the coarse one gives the thumbnail detail. */
async function drawPhoto(): Promise<Buffer> {
  const vips = await startVips();
  const noise = (side: number, sigma: number, mean: number) =>
    vips.Image.bandjoin([1, 2, 3].map((seed) => vips.Image.gaussnoise(side, (side * 3) / 4, { sigma, mean, seed })));
  const image = noise(200, 30, 128)
    .resize(20, { kernel: 'linear' })
    .add(noise(400, 9, 0).replicate(10, 10));
  const photo = Buffer.from(image.cast('uchar').copy({ interpretation: 'srgb' }).jpegsaveBuffer({ Q: 88 }));
  vips.shutdown();
  return photo;
}

/** @param restart empties the gateway's cache. @returns the figures. */
export async function timeThumbnails(gateway: Gateway, member: Daemon, count: number, restart: () => Promise<void>) {
  const folder = new Folder(member, 'photos');
  const photo = await drawPhoto();
  await member.ok('create_group', 'photos', '--team');
  // Bytes after the end of a JPEG make each a content of its own.
  for (let at = 0; at < count; at++)
    writeFileSync(folder.file(`roll/IMG_${1_000 + at}.JPG`, 0).path, Buffer.concat([photo, Buffer.from(`${at}`)]));
  await (await folder.sync()).ok('wait');
  await restart();

  await using browser = await openBrowser(findBrowser()!);
  const context = await browser.newContext({ ...PHONE, baseURL: gateway.url });
  const data = { user_id: member.name, password: `pw-${member.name}` };
  await context.request.post('/api/login', { data, headers: { origin: gateway.url } });
  const page = await context.newPage();
  const devtools = await context.newCDPSession(page);
  let fetchedBytes = 0;
  devtools.on('Network.loadingFinished', ({ encodedDataLength }) => (fetchedBytes += encodedDataLength));
  await devtools.send('Network.enable');
  const startedAt = performance.now();
  const secondsUntil = async (isMet: (shown: number, all: number) => boolean): Promise<string> => {
    await until('thumbnails', async () => isMet(...(await page.evaluate<[number, number]>(COUNTS))), { everyMs: 50 });
    return ((performance.now() - startedAt) / 1_000).toFixed(1);
  };
  await page.goto('/#/group/photos/files/roll');
  const listed = await secondsUntil((_, all) => all > 0);
  const first = await secondsUntil((shown) => shown > 0);
  const screen = await secondsUntil((shown, all) => shown === all);
  const [, tiles] = await page.evaluate<[number, number]>(COUNTS);
  const { pid } = gateway.program;
  return [
    `each ${(photo.length / 1e6).toFixed(1)} MB; tiles after ${listed} s, the first thumbnail after ${first} s, the screen's ${tiles} after ${screen} s`,
    `${(fetchedBytes / 1e6).toFixed(2)} MB fetched, with the page; gateway and decoder ${peakMiB(pid)} + ${peakMiB(decoderOf(pid)!)} MiB`,
  ].join('; ');
}
