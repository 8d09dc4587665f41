// A link's download beside nginx, a crowd of visitors, archives and a form of small files, the page's thumbnails and
// upload queue, rclone over WebDAV, and a large upload, with TLS between real programs on loopback. Needs curl, nginx,
// chromium and rclone.
//
//   npm run bench -- gateway [--only link,crowd,zip,item,form,photos,queue,rclone,upload] [--mib 1024] [--rounds 3]
//                            [--seconds 30] [--upload-mib 5120] [--files 40000] [--queue-files 1000] [--photos 200]
//
// With MT_NO_MULTI_BUFFER=1, the programs hash one piece at a time.
import { fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, truncateSync, writeFileSync } from 'node:fs';
import { devNull, loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Folder, manyFiles } from '../harness/folders.ts';
import { formOf, Gateway, linkTo, MIB, type Visitor } from '../harness/gateway.ts';
import { until } from '../harness/until.ts';
import { World } from '../harness/world.ts';
import { median } from './side-by-side.ts';
import { timeThumbnails } from './thumbnails.ts';
import { cpuSeconds, peakMiB } from './transfer-scenarios.ts';
import { compareQueue } from './upload-queue.ts';
import { compareRclone } from './webdav.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: 'link,crowd,zip,item,form,photos,queue,rclone,upload' },
    'queue-files': { type: 'string', default: '1000' },
    photos: { type: 'string', default: '200' },
    files: { type: 'string', default: '40000' },
    mib: { type: 'string', default: '1024' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '30' },
    'upload-mib': { type: 'string', default: '5120' },
  },
});
const only = values.only.split(',');
const SIZE = only.includes('link') || only.includes('crowd') ? Number(values.mib) * MIB : MIB;
const VISITORS = 100;
const SLOW_BYTES_PER_S = 10_000;
const FILES = Number(values.files);
const SLOW_ARCHIVES = 17;

const world = new World({ trackerCount: 1 });
world.env.MT_NO_MULTI_BUFFER = process.env.MT_NO_MULTI_BUFFER;
const print = (name: string, figures: string): void => console.log(`| ${name} | ${figures} |`);
await world.startTracker(1);
const { kim } = await world.people('kim');
const gateway = new Gateway(world);
const lab = { member: kim, group: 'lab' };

/** With an empty cache, and a new peak of memory. */
async function restart(): Promise<void> {
  await gateway.program.stop();
  await gateway.start();
}

async function curl(...args: string[]): Promise<number> {
  const { code, stdout, stderr } = await gateway.visitor().curl('-f', '-o', devNull, '-w', '%{time_total}', ...args);
  if (code !== 0) throw new Error(stderr);
  return Number(stdout);
}

async function download(path: string, link: string): Promise<void> {
  const address = `${gateway.host}:9443`;
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`);
  const tls = `ssl_protocols TLSv1.3; ssl_certificate ${gateway.pemFile}; ssl_certificate_key ${gateway.pemFile};`;
  const server = `server { listen ${address} ssl; ${tls} location = /file { alias ${path}; } }`;
  const config = join(world.dir, 'nginx.conf');
  const http = `http { access_log off; ${temporary.join(' ')} ${server} }`;
  writeFileSync(config, `daemon off; master_process off; pid nginx.pid; events {} ${http}`);
  const nginx = spawn('nginx', ['-e', 'stderr', '-p', world.dir, '-c', config], { stdio: 'inherit' });
  const timed = async (url: string, ...pids: number[]) => {
    const before = pids.map(cpuSeconds);
    const seconds = await curl(url);
    return { seconds, cpu: pids.map((pid, at) => cpuSeconds(pid) - before[at]!) };
  };
  const runs = new Map<string, Awaited<ReturnType<typeof timed>>[]>();
  const add = (name: string, run: Awaited<ReturnType<typeof timed>>) =>
    runs.set(name, [...(runs.get(name) ?? []), run]);
  try {
    await until('nginx listens', () => curl('-I', `https://${address}/file`).catch(() => false), { everyMs: 200 });
    for (let round = 0; round < Number(values.rounds); round++) {
      await restart();
      add('nginx', await timed(`https://${address}/file`, nginx.pid!));
      add('a link (CPU: gateway + keeper)', await timed(link, gateway.program.pid, kim.program.pid));
    }
  } finally {
    nginx.kill();
  }
  for (const [name, all] of runs) {
    const cpu = all[0]!.cpu.map((_, at) => median(all.map((run) => run.cpu[at]!)).toFixed(2));
    print(
      name,
      `${(SIZE / 1e6 / median(all.map(({ seconds }) => seconds))).toFixed(0)} MB/s, ${cpu.join(' + ')} CPU s`,
    );
  }
}

/** Prints the gateway's CPU time and peak memory during `work`, and a member's listings meanwhile. */
async function whileListing(name: string, work: () => Promise<string>): Promise<void> {
  await restart();
  const { url, pemFile, program } = gateway;
  const { cookie } = await gateway.browserOf(kim);
  const lister = fork(join(import.meta.dirname, 'gateway-lister.ts'));
  const failed = once(lister, 'close').then(() => Promise.reject(new Error('The listings have failed')));
  const ask = async (message: object) => {
    lister.send(message);
    return (await Promise.race([once(lister, 'message'), failed]))[0];
  };
  try {
    await ask({ url, pemFile, cookie, group_id: 'lab' });
    const before = cpuSeconds(program.pid);
    const figures = await Promise.race([work(), failed]);
    const cpu = cpuSeconds(program.pid) - before;
    const times = ((await ask({})) as number[]).toSorted((a, b) => a - b);
    const [middle, p99, max] = [0.5, 0.99, 1].map((share) => times[Math.ceil(times.length * share) - 1]!.toFixed(0));
    const listings = `${times.length} listings: median ${middle} ms, p99 ${p99} ms, longest ${max} ms`;
    print(name, `${figures}, ${cpu.toFixed(1)} CPU s; ${peakMiB(program.pid)} MiB; ${listings}`);
  } finally {
    lister.kill();
  }
}

/** Each visitor begins at another place of the file, and every second one reads slowly. */
async function crowd(link: string): Promise<string> {
  const signal = AbortSignal.timeout(Number(values.seconds) * 1_000);
  const visit = async (visitor: Visitor, at: number): Promise<number> => {
    const range = `bytes=${Math.floor((SIZE / 2 / VISITORS) * at)}-`;
    const request = visitor.begin(link, { headers: { range } }).end();
    signal.addEventListener('abort', () => request.destroy());
    let bytes = 0;
    try {
      const [response] = await once(request, 'response');
      if (response.statusCode !== 206) return 0;
      for await (const { length } of response) {
        bytes += length;
        if (at % 2 === 0) await sleep((length / SLOW_BYTES_PER_S) * 1_000, null, { signal });
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    }
    return bytes;
  };
  const got = await Promise.all(Array.from({ length: VISITORS }, (_, at) => visit(gateway.visitor(), at)));
  const rate = got.reduce((sum, bytes) => sum + bytes) / 1e6 / Number(values.seconds);
  return `${got.filter(Boolean).length} served, ${rate.toFixed(0)} MB/s together`;
}

/** A synced directory with a quarter of the files. */
async function archive(): Promise<void> {
  const folder = new Folder(kim, 'small');
  const count = FILES / 4;
  await kim.ok('create_group', 'small', '--team');
  folder.write(manyFiles('files', count, 'x'.repeat(1_000)));
  await folder.sync();
  await folder.ok('wait');
  const link = await linkTo(folder, 'files');
  await whileListing(`a ZIP archive of ${count} files of 1 KB`, async () => {
    const pids = [gateway.program.pid, world.trackers.get(1)!.pid, kim.program.pid];
    const before = pids.map(cpuSeconds);
    const seconds = await curl(link.bytes);
    const each = pids.map((pid, at) => (((cpuSeconds(pid) - before[at]!) * 1_000) / count).toFixed(2));
    return `${seconds.toFixed(1)} s; CPU ms for each file in gateway, tracker and holder: ${each.join(' + ')}`;
  });
}

/** The clients read nothing after the headers. */
async function slowArchives(): Promise<void> {
  const source = new Folder(kim, 'lab', kim.path('source'));
  source.write(manyFiles('item', FILES, 'x'.repeat(300)));
  await source.upload(source.path('item'));
  const link = await linkTo(lab, 'item');
  await whileListing(`${SLOW_ARCHIVES} stalled ZIP archives of an item with ${FILES} files`, async () => {
    const idleMiB = peakMiB(gateway.program.pid);
    const stalled = await Promise.all(Array.from({ length: SLOW_ARCHIVES }, () => gateway.visitor().stall(link.bytes)));
    await sleep(3_000);
    for (const response of stalled) response.destroy();
    return `from ${idleMiB} MiB`;
  });
}

/** In a group of its own, since the member's listings would otherwise grow with it. */
async function form(): Promise<void> {
  await kim.ok('create_group', 'forms', '--team');
  const link = await linkTo({ member: kim, group: 'forms' }, '/', '--upload');
  const sent = formOf(Array.from({ length: 25_000 }, (_, at) => [`${at}.txt`, `text ${at}`] as const));
  await whileListing('a form with 25,000 files, to a link that takes 1,000', async () => {
    const { status, text } = await gateway.visitor().send(link.page, sent);
    return `${text.split('has arrived').length - 1} arrived, then ${status}`;
  });
}

/** No computer is online to fetch it. */
async function upload(inbox: string): Promise<void> {
  await kim.program.stop();
  const zeros = kim.file('zeros.bin', 0).path;
  const size = Number(values['upload-mib']) * MIB;
  truncateSync(zeros, size);
  await whileListing(`an upload of ${values['upload-mib']} MiB`, async () => {
    return `${(size / 1e6 / (await curl('-T', zeros, `${inbox}/zeros.bin`))).toFixed(0)} MB/s`;
  });
}

try {
  await kim.ok('create_group', 'lab', '--team');
  mkdirSync(kim.path('kept'));
  const { path } = kim.file('kept/large.bin', SIZE);
  await kim.ok('upload_file', path, 'lab');
  await kim.ok('keep', 'lab', kim.path('kept'));
  await kim.ok('wait', 'lab');
  await gateway.start();
  const link = await linkTo(lab, 'large.bin');
  const inbox = await linkTo(lab, '/', '--upload', '--max-size', '1T');
  if (only.includes('link')) await download(path, link.bytes);
  if (only.includes('crowd')) await whileListing(`${VISITORS} visitors`, () => crowd(link.bytes));
  if (only.includes('zip')) await archive();
  if (only.includes('item')) await slowArchives();
  if (only.includes('form')) await form();
  if (only.includes('photos')) {
    const count = Number(values.photos);
    print(`${count} photos of 12 megapixels at 390 px`, await timeThumbnails(gateway, kim, count, restart));
  }
  const fileCount = Number(values['queue-files']);
  const rounds = Number(values.rounds);
  if (only.includes('queue')) {
    await restart();
    const figures = await compareQueue(gateway, kim, { fileCount, rounds });
    print(`${fileCount} files of 4 KiB from Chromium`, `${figures}; ${peakMiB(gateway.program.pid)} MiB`);
  }
  if (only.includes('rclone'))
    print(`${fileCount} files of 4 KiB by rclone sync`, await compareRclone(gateway, kim, { fileCount, rounds }));
  if (only.includes('upload')) await upload(inbox.bytes);
  console.log(`Load average: ${loadavg()[0]!.toFixed(1)}`);
} finally {
  await world.close();
}
