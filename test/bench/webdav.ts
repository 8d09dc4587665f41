// `rclone sync` of small files into the gateway, beside the same into `rclone serve webdav`. Both use TLS and a
// password.
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { Folder } from '../harness/folders.ts';
import { type Gateway, runTool } from '../harness/gateway.ts';
import { until } from '../harness/until.ts';
import { DavApp } from '../harness/webdav.ts';
import type { Daemon } from '../harness/world.ts';
import { median } from './side-by-side.ts';
import { cpuSeconds, peakMiB } from './transfer-scenarios.ts';

/** @returns the figures. */
export async function compareRclone(
  gateway: Gateway,
  member: Daemon,
  { fileCount, rounds }: { fileCount: number; rounds: number },
): Promise<string> {
  const { host, pemFile, program } = gateway;
  const folder = new Folder(member, 'rclone');
  await member.ok('create_group', folder.group, '--team');
  folder.write({ source: null, served: null });
  const app = await DavApp.make(gateway, folder, '--write');
  const serve = [
    'serve',
    'webdav',
    folder.path('served'),
    '--addr',
    `${host}:9443`,
    '--cert',
    pemFile,
    '--key',
    pemFile,
  ];
  const login = { RCLONE_CONFIG: '', RCLONE_USER: app.user, RCLONE_PASS: app.password };
  const server = spawn('rclone', serve, { env: { PATH: process.env.PATH, ...login }, stdio: 'ignore' });
  const timed = async (env: NodeJS.ProcessEnv, ...args: string[]): Promise<number> => {
    const startedAt = performance.now();
    const { code, stderr } = await runTool('rclone', ['--ca-cert', pemFile, '--retries', '1', ...args], env);
    if (code !== 0) throw new Error(stderr);
    return (performance.now() - startedAt) / 1_000;
  };
  try {
    const toGateway = await app.rcloneEnv();
    const toRclone = await app.rcloneEnv(`https://${host}:9443/`);
    await until('rclone listens', () => timed(toRclone, 'lsf', 'lab:').catch(() => false), { everyMs: 200 });
    const [ours, theirs]: [number[], number[]] = [[], []];
    const cpuBefore = cpuSeconds(program.pid);
    for (let round = 0; round < rounds; round++) {
      for (let at = 0; at < fileCount; at++) writeFileSync(folder.path(`source/${at}.bin`), randomBytes(4_096));
      ours.push(await timed(toGateway, 'sync', folder.path('source'), `lab:${round}`));
      theirs.push(await timed(toRclone, 'sync', folder.path('source'), `lab:${round}`));
    }
    const listedCount = (await folder.listed()).length;
    if (listedCount !== fileCount * rounds) throw new Error(`The group has ${listedCount} files`);
    const own = median(ours);
    const other = median(theirs);
    const cpu = (cpuSeconds(program.pid) - cpuBefore) / rounds;
    const cost = `${cpu.toFixed(1)} CPU s and ${peakMiB(program.pid)} MiB in the gateway`;
    return `${own.toFixed(1)} s, rclone serve webdav ${other.toFixed(1)} s: ${(own / other).toFixed(2)} times; ${cost}`;
  } finally {
    server.kill();
  }
}
