// Benchmarks that do the same with mini-torrent and with Syncthing, one after the other: two computers of each, the
// line between them, and the table of what was measured.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../harness/free-ports.ts';
import type { Program } from '../harness/program.ts';
import { Relay } from '../harness/relay.ts';
import { unpackRelease } from '../harness/release.ts';
import { type Daemon, World } from '../harness/world.ts';
import { Syncthing } from './syncthing.ts';

interface Closable {
  close(): Promise<void>;
}

/** What the two computers say to each other goes through `relay`, which counts it. */
interface Pair extends Closable {
  readonly relay: Relay;
}

/** Two members of the group `lab`, and their tracker. @param release whose programs run instead of today's. */
export async function ourPair(
  release?: string,
): Promise<Pair & { world: World; alice: Daemon; bob: Daemon; tracker: Program }> {
  const world = new World({ trackerCount: 1, startsMt: true });
  if (release) world.bins = unpackRelease(release, world.dir);
  const tracker = await world.startTracker(1);
  const alice = world.daemon('alice');
  const bob = world.daemon('bob');
  const [port] = await freePorts(1);
  const relay = await Relay.open({ host: '127.0.0.1', port: port! }, alice.address);
  await (await alice.start('--announce', `127.0.0.1:${port}`)).enter();
  await (await bob.start()).enter();
  await world.group('lab', alice, bob);
  return { world, alice, bob, tracker, relay, close: () => world.close() };
}

/** @param watchDelayS how long a folder must be quiet after a change. */
export async function syncthingPair(
  watchDelayS?: number,
): Promise<Pair & { a: Syncthing; b: Syncthing; startThird: () => Syncthing }> {
  const dir = mkdtempSync(join(tmpdir(), 'syncthing-'));
  const ports = (await freePorts(6)).map((port) => `127.0.0.1:${port}`);
  const [listenA, listenB, guiA, guiB, guiC, dialled] = ports as [string, string, string, string, string, string];
  const at = (address: string) => ({ host: '127.0.0.1', port: Number(address.split(':')[1]) });
  const relay = await Relay.open(at(dialled), at(listenA));
  // The second one cannot be dialled: all of it goes through the relay.
  const places = [
    { listen: listenA, dialled, gui: guiA },
    { listen: listenB, dialled: '127.0.0.1:1', gui: guiB },
    { listen: '127.0.0.1:0', dialled: '127.0.0.1:1', gui: guiC },
  ] as const;
  const [a, b, third] = await Syncthing.pair(dir, places, watchDelayS);
  const all = [a, b];
  const startThird = () => all[all.push(third()) - 1]!;
  const close = async () => {
    await Promise.all(all.map((one) => one.close()));
    relay.close();
    rmSync(dir, { recursive: true, force: true });
  };
  return { a, b, startThird, relay, close };
}

/**
 * Prints a table and ends the process.
 * @param rows what is measured. @param measure their figures for one product, in that order.
 */
export async function besideSyncthing<S extends Closable>(
  rows: readonly string[],
  starts: { readonly ours: () => Promise<S>; readonly syncthing?: (() => Promise<S>) | undefined },
  measure: (side: S) => Promise<string[]>,
): Promise<never> {
  const columns: string[][] = [];
  for (const start of starts.syncthing ? [starts.ours, starts.syncthing] : [starts.ours]) {
    const side = await start();
    columns.push(await measure(side).finally(() => side.close()));
  }
  console.log('| | mini-torrent | Syncthing |\n|---|---|---|');
  for (const [i, row] of rows.entries()) console.log(`| ${row} | ${columns.map((cells) => cells[i]).join(' | ')} |`);
  process.exit(0);
}

export function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}
