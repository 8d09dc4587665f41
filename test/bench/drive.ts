// npm run bench -- drive [--rtt 0] [--only drive,rclone,sshfs,scale] [--steps REGEXP] [--small 200] [--files
// 100000]: the same reads through each way of mounting files that are not local. CPU seconds are those of all
// processes. With --rtt, the reader is that many ms away from the tracker and the server, which needs root. rclone also
// serves sshfs's SFTP. `--only saves` compares writes with `rclone mount --vfs-cache-mode writes`.
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { childrenOf, isMounted, run, startMount, withDrive } from '../harness/mounts.ts';
import { BINS } from '../harness/program.ts';
import { until } from '../harness/until.ts';
import { WideNetwork } from '../harness/wide-network.ts';
import { type Daemon, World } from '../harness/world.ts';
import { publishNames } from './published-names.ts';
import { cpuSeconds, peakMiB } from './transfer-scenarios.ts';

const { values } = parseArgs({
  options: {
    rtt: { type: 'string', default: '0' },
    only: { type: 'string', default: 'drive,rclone,sshfs,saves' },
    steps: { type: 'string', default: '' },
    small: { type: 'string', default: '200' },
    files: { type: 'string', default: '100000' },
  },
});
// This process publishes the names itself, and is outside the network in which `--rtt` puts the tracker.
if (values.rtt !== '0' && values.only.includes('scale')) throw new Error('Run `--only scale` without `--rtt`.');

const MIB = 2 ** 20;
const HOSTS = { tracker: 1, server: 2, reader: 3 };
const RANDOM_READS = `import os
f = os.open("medium", os.O_RDONLY)
for i in range(1, 51): os.pread(f, 4096, i * 7919 * 4099 * 13 % (63 << 20))`;
const STEPS = {
  '`ls -lR` of 5,000 files': 'ls -lR small | wc -l',
  [`${values.small} small files`]: `ls -d small/d0[01]/* | head -${values.small} | xargs cat | wc -c`,
  '`tar` of 300 files in 60 directories': 'tar cf - tree | wc -c',
  '300 such files, shuffled': 'find tree2 -type f | shuf --random-source="$1/medium" | xargs cat | wc -c',
  '`tar` of 40 photos of 2 MB': 'tar cf - photos | wc -c',
  '40 such photos, shuffled': 'ls -d photos2/* | shuf --random-source="$1/medium" | xargs cat | wc -c',
  '256 MiB in order': 'dd if=large of=/dev/null bs=128K',
  'the same again': 'dd if=large of=/dev/null bs=128K',
  '50 random reads of 4 KiB': `python3 -S -c '${RANDOM_READS}'`,
};
const REPLACE = `import os
for i in range(200): open("t", "w").write(str(i)); os.replace("t", "saved")`;
const CREATE = `import os
for i in range(1000): open(f"new-{i}", "wb").write(os.urandom(4000))`;
const SAVES = {
  '256 MiB in writes of 1 MiB': 'dd if=/dev/zero of=render bs=1M count=256',
  '32 MiB in writes of 4 KiB': 'dd if=/dev/zero of=log bs=4K count=8192',
  '1,000 new files of 4 KB': `python3 -S -c '${CREATE}'`,
  '200 saves by rename': `python3 -S -c '${REPLACE}'`,
};

const network = values.rtt === '0' ? null : await WideNetwork.open(3);
network?.set(HOSTS.reader, { delay: Number(values.rtt) / 2 });
const world = new World({
  trackerCount: 1,
  ...(network && { netns: network.netns(HOSTS.tracker), addresses: [{ host: network.address(1), port: 5353 }] }),
});
if (process.env.PROFILE) world.env.NODE_OPTIONS = `--cpu-prof --cpu-prof-dir=${process.env.PROFILE}`;
const person = async (name: string, host: number) =>
  (await world.daemon(name, network?.netns(host)).start('--trust-first-use')).enter();
const point = join(world.dir, 'mount');
const files = join(world.dir, 'files');
const rivals: ChildProcess[] = [];

/** The CPU seconds of these processes and their children, and of this process's children that have ended. */
function cpuOf(pids: readonly number[]): number {
  const own = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)!.split(' ');
  const all = pids.flatMap((pid) => [pid, ...childrenOf(pid).filter(Boolean)]);
  return all.reduce((sum, pid) => sum + cpuSeconds(pid), (Number(own[13]) + Number(own[14])) / 100);
}

async function measure(name: string, pids: readonly number[], serverPid: number): Promise<void> {
  const top = name === 'drive' ? join(point, 'lab') : point;
  const sent = () => Number(/wchar: (\d+)/.exec(readFileSync(`/proc/${serverPid}/io`, 'utf8'))![1]) / MIB;
  for (const [step, script] of Object.entries(STEPS)) {
    if (!new RegExp(values.steps).test(step)) continue;
    const before = { cpu: cpuOf(pids), sent: sent(), ms: performance.now() };
    await run('sh', ['-c', `cd "$0" && ${script}`, top, files], { timeout: 300_000, killSignal: 'SIGKILL' });
    const seconds = (performance.now() - before.ms) / 1_000;
    await sleep(name === 'drive' ? 2_200 : 200); // until the read-ahead has ended
    const figures = [`${seconds.toFixed(2)} s`, `${(cpuOf(pids) - before.cpu).toFixed(2)} CPU s`];
    console.log(`| ${name} | ${step} | ${figures.join(' | ')} | ${(sent() - before.sent).toFixed(1)} MiB sent |`);
  }
}

/** Measures until the program has saved. Neither side sends anything meanwhile. */
async function measureSaves(name: string, directory: string, pids: readonly number[]): Promise<void> {
  for (const [step, script] of Object.entries(SAVES)) {
    if (!new RegExp(values.steps).test(step)) continue;
    const before = { cpu: cpuOf(pids), ms: performance.now() };
    await run('sh', ['-c', `cd "$0" && ${script}`, directory], { timeout: 300_000, killSignal: 'SIGKILL' });
    const seconds = (performance.now() - before.ms) / 1_000;
    console.log(`| ${name} | ${step} | ${seconds.toFixed(2)} s | ${(cpuOf(pids) - before.cpu).toFixed(2)} CPU s |`);
  }
}

async function saves(): Promise<void> {
  const carl = await world.person('carl');
  await carl.ok('create_group', 'saves', '--team');
  await withDrive(startMount(world, carl, ['--all', point]), async ({ mt }) => {
    await carl.ok('sync', 'saves', '--in-drive');
    await carl.ok('sync', 'saves', '--pause');
    await measureSaves('drive', join(point, 'saves'), [carl.program.pid, mt.child.pid!]);
  });
  await carl.program.stop();

  const remote = join(world.dir, 'remote');
  for (const directory of [remote, point]) mkdirSync(directory, { recursive: true });
  const cache = ['--vfs-cache-mode=writes', '--vfs-write-back=1h', `--cache-dir=${world.dir}/rclone-cache`];
  const client = startOn(HOSTS.reader, ['rclone', 'mount', remote, point, '--config=', ...cache]);
  try {
    await until('rclone has mounted', () => isMounted(point));
    await measureSaves('rclone', point, [client.pid!]);
  } finally {
    await run('fusermount3', ['-uz', point]).catch(() => {});
    for (const child of rivals.splice(0)) child.kill('SIGKILL');
  }
}

async function ours(ann: Daemon): Promise<void> {
  const reader = await person('reader', HOSTS.reader);
  await reader.ok('join_group', 'lab');
  await ann.ok('accept_request', 'lab', reader.name);
  await withDrive(startMount(world, reader, ['--all', point]), async ({ mt }) => {
    const pids = [world.trackers.get(1)!.pid, ann.program.pid, reader.program.pid, mt.child.pid!];
    await measure('drive', pids, ann.program.pid);
    console.log(`| drive | peak memory of \`mt mount\` | ${peakMiB(mt.child.pid!)} MiB |`);
  });
  await reader.program.stop();
}

/** Starts a program on a host. Unlike `ip netns exec`, nsenter shares this process's mounts. */
function startOn(host: number, words: readonly string[]): ChildProcess {
  const [command, ...rest] = [...(network ? ['nsenter', `--net=/run/netns/${network.netns(host)}`] : []), ...words];
  rivals.push(spawn(command!, rest, { env: world.env, stdio: ['pipe', 'ignore', 'pipe'] }));
  return rivals.at(-1)!;
}

async function rival(name: 'rclone' | 'sshfs'): Promise<void> {
  const host = network?.address(HOSTS.server) ?? world.trackerAddress(1).host;
  const port = name === 'rclone' ? 8080 : 8022;
  const password = randomBytes(16).toString('hex');
  const protocol = name === 'rclone' ? ['webdav'] : ['sftp', '--user=bench', `--pass=${password}`];
  const server = startOn(HOSTS.server, ['rclone', 'serve', ...protocol, files, '--config=', `--addr=${host}:${port}`]);
  let output = '';
  server.stderr!.on('data', (text) => (output += text));
  await until('the server listens', () => output.includes(`:${port}`));

  mkdirSync(point, { recursive: true });
  const ssh = `ro,password_stdin,StrictHostKeyChecking=no,UserKnownHostsFile=${world.dir}/hosts,PubkeyAuthentication=no`;
  const client = startOn(
    HOSTS.reader,
    name === 'rclone'
      ? ['rclone', 'mount', ':webdav:', point, '--config=', '--read-only', `--webdav-url=http://${host}:${port}/`]
      : ['sshfs', '-f', '-p', String(port), '-o', ssh, `bench@${host}:/`, point],
  );
  client.stdin!.end(`${password}\n`);
  try {
    await until(`${name} has mounted`, () => isMounted(point));
    await measure(name, [server.pid!, client.pid!, ...(name === 'sshfs' ? await sshOf(host) : [])], server.pid!);
  } finally {
    await run('fusermount3', ['-uz', point]).catch(() => {});
    for (const child of rivals.splice(0)) child.kill('SIGKILL');
  }
}

/** Finds the ssh of sshfs, which is not its child. */
async function sshOf(host: string): Promise<number[]> {
  return (await run('pgrep', ['-f', `^ssh .*${world.dir}/hosts.*${host}`])).stdout.trim().split('\n').map(Number);
}

/** Mounts a small and a large group, lists every file, and then stays idle. */
async function scale(): Promise<void> {
  const bob = await world.person('bob');
  for (const count of [100, Number(values.files)]) {
    const pathOf = (index: number) => `d${Math.floor(index / 1_000)}/e${index % 10}/file-${index}.txt`;
    await publishNames(world, bob, { groupId: `g${count}`, count, pathOf });
    const services = [world.trackers.get(1)!.pid, bob.program.pid];
    const before = cpuOf(services);
    await withDrive(startMount(world, bob, [`g${count}`, point]), async ({ mt }) => {
      const pids = [...services, mt.child.pid!];
      const mounted = cpuOf(pids);
      const beganMs = performance.now();
      await run('sh', ['-c', 'ls -lR "$0" | wc -l', point]);
      const listing = `${((performance.now() - beganMs) / 1_000).toFixed(2)} s, ${(cpuOf(pids) - mounted).toFixed(2)} CPU s`;
      const figures = `mounting ${(mounted - before).toFixed(2)} CPU s | \`ls -lR\` ${listing}`;
      console.log(`| drive | ${count} files | ${figures} | ${peakMiB(mt.child.pid!)} MiB |`);
    });
  }
}

async function publish(): Promise<Daemon> {
  for (let index = 0; index < 5_000; index++) {
    const directory = join(files, 'small', `d${String(Math.floor(index / 100)).padStart(2, '0')}`);
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, `f${String(index % 100).padStart(2, '0')}`), randomBytes(4_000));
  }
  for (const suffix of ['', '2']) {
    for (let index = 0; index < 300; index++) {
      const directory = join(files, `tree${suffix}`, `project-${index % 6}`, `part-${index % 60}`);
      mkdirSync(directory, { recursive: true });
      writeFileSync(join(directory, `file-${index}`), randomBytes(500 + ((index * 7_919) % 30_000)));
    }
    mkdirSync(join(files, `photos${suffix}`));
    for (let index = 0; index < 40; index++) {
      writeFileSync(join(files, `photos${suffix}`, `IMG_${1_000 + index}.jpg`), randomBytes(2e6));
    }
  }
  writeFileSync(join(files, 'large'), randomBytes(256 * MIB));
  writeFileSync(join(files, 'medium'), randomBytes(64 * MIB));
  const ann = await person('ann', HOSTS.server);
  await ann.ok('create_group', 'lab');
  await ann.ok('sync', 'lab', files, '--yes');
  await ann.ok('wait', 'lab', '--timeout', '300');
  return ann;
}

try {
  // A tracker makes its own key only on loopback.
  if (network) await run(process.execPath, [BINS.trackerd, 'init'], { env: world.env, cwd: world.dir });
  await world.startTracker(1);
  const kinds = values.only.split(',');
  const ann = kinds.every((kind) => kind === 'scale' || kind === 'saves') ? null : await publish();
  for (const kind of kinds) {
    if (kind === 'scale') await scale();
    else if (kind === 'saves') await saves();
    else if (kind === 'rclone' || kind === 'sshfs') await rival(kind);
    else await ours(ann!);
  }
} finally {
  await world.close();
  network?.close();
}
