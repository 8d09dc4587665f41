// Syncthing and libtorrent in the networks of `bench -- sites`. Both run without discovery, relays and port mapping.
// Instead, each computer gets a forwarded port and the best address of every other.
import { execFileSync, spawn } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import {
  type Delivery,
  deliver,
  type Files,
  folderDelivery,
  randomFiles,
  writeFiles,
} from '../harness/site-delivery.ts';
import type { Sites } from '../harness/sites.ts';
import { until } from '../harness/until.ts';
import { Syncthing } from './syncthing.ts';

const PYTHON = '/usr/bin/python3';
const SCRIPT = join(import.meta.dirname, 'wan-libtorrent.py');
/** The port of wan-libtorrent.py, which Syncthing gets too. */
const PORT = 6881;

export type Prepare = (from: string, files: Files) => Delivery | Promise<Delivery>;

function placesOf(sites: Sites, hosts: readonly string[]) {
  return hosts.map((name, index) => {
    const host = sites.host(name);
    return { ...host, name, listen: `${host.address}:${PORT}`, dialled: sites.forward(name, PORT, PORT + 1 + index) };
  });
}

export async function startSyncthing(
  sites: Sites,
  hosts: readonly string[],
  dir: string,
  compression: 'metadata' | 'always',
): Promise<Prepare> {
  const start = Syncthing.prepare(
    dir,
    placesOf(sites, hosts).map((place) => ({ ...place, gui: '127.0.0.1:8384' })),
  );
  const folders = new Map(hosts.map((host, index) => [host, start(index, { compression }).folder]));

  const isMeshed = (host: string): boolean => {
    const sockets = execFileSync('ss', ['-N', sites.host(host).netns, '-Htn', 'state', 'established']).toString();
    return sockets.split('\n').length >= hosts.length;
  };
  await until('all instances are connected', () => hosts.every(isMeshed), { everyMs: 1_000, timeoutMs: 180_000 });
  // Instances that have dialled each other at the same moment drop connections, and dial again.
  let connectionCount = -1;
  const isSettled = async (): Promise<boolean> => {
    const before = connectionCount;
    connectionCount = (await sites.traffic()).connections;
    return connectionCount === before && hosts.every(isMeshed);
  };
  await until('the connections are stable', isSettled, { everyMs: 12_000, timeoutMs: 180_000 });
  await deliver(folderDelivery(folders, hosts[0]!, randomFiles(1, 100)));
  return (from, files) => folderDelivery(folders, from, files);
}

/** Each delivery is one torrent, with new processes. Neither their start nor the hashing is measured. */
export function startLibtorrent(sites: Sites, hosts: readonly string[], dir: string): Prepare {
  const places = placesOf(sites, hosts);
  return async (from, files) => {
    const root = mkdtempSync(join(dir, 'torrent-'));
    const content = join(root, from, 'content');
    writeFiles(content, files);
    execFileSync(PYTHON, [SCRIPT, 'make', content]);

    const output = new Map<string, string>();
    const children = places.map(({ name, site, netns, address }) => {
      const others = places.filter((place) => place.name !== name);
      const peers = others.map((place) => (place.site === site ? place.listen : place.dialled));
      const args = [name === from ? 'seed' : 'leech', `${content}.torrent`, join(root, name), address, ...peers];
      const child = spawn('ip', ['netns', 'exec', netns, 'env', 'UTP=1', PYTHON, SCRIPT, ...args]);
      child.stdout.on('data', (text) => output.set(name, `${output.get(name) ?? ''}${text}`));
      return child;
    });
    await until('all peers are ready', () => output.size === hosts.length);

    return {
      receivers: hosts.filter((host) => host !== from),
      start: () => {
        for (const child of children) child.stdin.write('\n');
      },
      hasArrived: (host) => output.get(host)!.includes('done'),
      close: () => {
        for (const child of children) child.kill('SIGKILL');
      },
    };
  };
}
