// The table of faulty sources against the four ways to fetch, between real data planes. The good holder is held back
// until the faulty source has been asked for content, so that every case meets its fault.

import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { mock } from 'node:test';
import type { Test } from 'uvu';
import * as assert from 'uvu/assert';
import type { WantedContent } from '../../../../daemon/network/flow/folder-ports.ts';
import { SourceTally } from '../../../../daemon/network/flow/source-tally.ts';
import { BatchConnection } from '../../../../daemon/transfers/fetch/batch/batch-connection.ts';
import { Reader } from '../../../../daemon/transfers/reader/reader.ts';
import { SliceCache } from '../../../../daemon/transfers/reader/slice-cache.ts';
import { manifestOf } from '../../../harness/files.ts';
import { freePorts } from '../../../harness/free-ports.ts';
import { Relay } from '../../../harness/relay.ts';
import { safety } from '../../../harness/safety.ts';
import { until } from '../../../harness/until.ts';
import { bombFrame } from '../../../harness/zblocks.ts';
import { DataPlaneWorld, GROUP, type TestDaemon } from '../../data-plane-world.ts';

export const WAYS = ['swarm', 'batch', 'delta', 'reader'] as const;
export const FAULTS = ['slow', 'trickling', 'frozen', 'lying', 'vanishing', 'zstd-bombing'] as const;
export const ROLES = ['holder', 'preferred source'] as const;

export type Way = (typeof WAYS)[number];

interface Case {
  readonly role: (typeof ROLES)[number];
  readonly way: Way;
  readonly fault: (typeof FAULTS)[number];
}

/** The bytes that the receiver lacks, in every case. */
const NEW_BYTES = 1_000_000;
const BATCH_FILES = 20;
const SLOW_BYTES_PER_S = 20_000;
/** Enough to count as progress, while one piece takes 20 s. */
const TRICKLE_BYTES_PER_S = 3_000;
const PIECE_BYTES = 65_536;
/** More than a handshake, and less than a piece or a file. */
const FREEZES_AT_BYTES = 20_000;
const DEADLINE_MS = 60_000;

/** Adds each case as a test. */
export function addCases(test: Test, cases: readonly Case[]): void {
  for (const row of cases) {
    const title = `a ${row.way} beside a ${row.fault} ${row.role} gets its content from a good holder`;
    if (title.includes(process.env.CASE ?? '')) test(title, () => fetchBesideFault(row));
  }
}

/** Fetches beside a faulty source, and checks the content, who sent it, and how much was fetched. */
async function fetchBesideFault({ way, fault, role }: Case): Promise<void> {
  const world = new DataPlaneWorld();
  const faulty = await world.daemon('faulty');
  const good = await world.daemon('good');
  const receiver = await world.daemon('receiver');
  // A reversed connection would bypass the wires.
  Object.assign(receiver.fetching.dialler, { reversalRequester: null });
  const faultyWire = await behindWire(faulty);
  const goodWire = await behindWire(good);
  const requests = mock.method(BatchConnection.prototype, 'request');
  try {
    const { contents, basis } = prepare(way, receiver);
    const tally = new SourceTally();
    const items = contents.map((content, index) => {
      faulty.sync(`f${index}`, content);
      if (fault === 'lying') faulty.folder.put(`f${index}`, corrupted(content), manifestOf(content));
      return { ...good.sync(`f${index}`, content), basis, tally };
    });
    if (fault === 'slow') faulty.plane.limits({ up: SLOW_BYTES_PER_S, down: null });
    if (fault === 'trickling') faulty.plane.limits({ up: TRICKLE_BYTES_PER_S, down: null });
    if (fault === 'frozen' || fault === 'vanishing') faultyWire.stallsAt = FREEZES_AT_BYTES;
    if (fault === 'zstd-bombing') sendBombs(faulty);
    if (role === 'preferred source') prefer(receiver, faulty);
    goodWire.stallsAt = 0;

    const recover = async (): Promise<void> => {
      await until('the faulty source sends content', () => faulty.plane.rates().bytesUploaded > 0);
      if (fault === 'vanishing') faultyWire.cut();
      goodWire.endStall();
    };
    const [fetched] = await Promise.all([fetchBy(way, receiver, items), recover()]);

    safety.ok(fetched.equals(Buffer.concat(contents)));
    const { bytesUploaded } = good.plane.rates();
    assert.ok(bytesUploaded > 0.7 * NEW_BYTES, `the fetch waited: the good holder sent only ${bytesUploaded} bytes`);
    assert.ok(bytesUploaded < 2 * NEW_BYTES, `the good holder sent ${bytesUploaded} bytes`);
    if (fault === 'trickling') assert.ok(faulty.plane.rates().bytesUploaded < PIECE_BYTES, 'a piece was awaited');
    // Halving the rest once a second would take five requests.
    if (role === 'holder' && fault === 'slow')
      assert.ok(requests.mock.callCount() <= 4, `${requests.mock.callCount()} batch requests`);
    if (fault === 'lying' && way !== 'reader') {
      const rows = tally.rows();
      const rejected = rows.filter(({ rejected_pieces }) => rejected_pieces > 0).map(({ user_id }) => user_id);
      assert.ok(rejected.includes('faulty') && !rejected.includes('good'), JSON.stringify(rows));
      assert.ok(rows[0]!.user_id === 'good' && rows[0]!.bytes > 0.7 * NEW_BYTES, JSON.stringify(rows));
    }
    if (fault !== 'lying') assert.equal(world.reported, []);
    else if (way !== 'batch') assert.equal(world.reported, ['faulty: corrupt']);
  } finally {
    requests.mock.restore();
    faultyWire.close();
    goodWire.close();
    await world.close();
  }
}

/**
 * Makes the trackers name this holder as the receiver's only source, until it asks to avoid it. A reader takes no
 * hints, so the holder is also known as very fast.
 */
function prefer({ fetching }: TestDaemon, { user, address, identity: { fingerprint } }: TestDaemon): void {
  const peer = { user_id: user, fingerprint, address, complete: true, reach: { addresses: [] } };
  const items = new Uint8Array(BATCH_FILES).fill(0xff);
  const hint = { items, any_holder: false, depth: 0, peers: [{ peer, near: false }] };
  fetching.ports.trackers.noteFetch = async ({ avoid }) => ({
    wait: false,
    hints: avoid.includes(fingerprint) ? [] : [hint],
  });
  fetching.dialler.peers.noteSpeed(fingerprint, { bytes: NEW_BYTES, ms: 10 });
}

/** Makes a daemon send, in place of each block, a frame that expands far beyond the block's size. */
function sendBombs({ fetching }: TestDaemon): void {
  fetching.resources.encoder.encode = (_receiver, _buffer, block) => {
    const frame = bombFrame(block);
    return { frame, wireBytes: frame.length };
  };
}

/** Puts a relay in front of a daemon's port. */
export async function behindWire(daemon: TestDaemon): Promise<Relay> {
  const [port] = await freePorts(1);
  const real = daemon.address;
  daemon.address = { host: '127.0.0.1', port: port! };
  return await Relay.open(daemon.address, real);
}

/** Fetches a content into the staging area, and returns it. */
export async function fetchStaged(receiver: TestDaemon, item: WantedContent): Promise<Buffer> {
  const destination = join(receiver.folder.root, 'staged');
  await receiver.plane.fetchToStaging({
    ...item,
    groupId: GROUP,
    destination,
    signal: AbortSignal.timeout(DEADLINE_MS),
  });
  return readFileSync(destination);
}

/** Returns the contents to fetch. For a delta, it gives the receiver an earlier version. */
function prepare(way: Way, receiver: TestDaemon): { contents: Buffer[]; basis: string | null } {
  const count = way === 'batch' ? BATCH_FILES : 1;
  const contents = Array.from({ length: count }, () => randomBytes(NEW_BYTES / count));
  if (way !== 'delta') return { contents, basis: null };
  const old = randomBytes(3 * NEW_BYTES);
  return { contents: [Buffer.concat([...contents, old])], basis: receiver.sync('f0', old).hash };
}

/** Fetches contents in one way, and returns them concatenated. */
export async function fetchBy(way: Way, receiver: TestDaemon, items: readonly WantedContent[]): Promise<Buffer> {
  if (way === 'reader') return await read(receiver, items[0]!);
  if (way !== 'batch') return await fetchStaged(receiver, items[0]!);
  const { got, errors } = await receiver.batch(items, AbortSignal.timeout(DEADLINE_MS));
  assert.equal(errors, {});
  return Buffer.concat(items.map(({ fileName }) => got.get(fileName)!.bytes));
}

async function read({ dir, fetching }: TestDaemon, { fileName, hash, sizeBytes }: WantedContent): Promise<Buffer> {
  const reader = new Reader(new SliceCache({ directory: join(dir, 'cache'), sizeBytesMax: 0, log: fetching.log }));
  const access = { fetching, paths: { listHolders: async () => [] } as never };
  const chunks: Buffer[] = [];
  const sink = async (bytes: Uint8Array) => void chunks.push(Buffer.from(bytes));
  const wait = { signal: AbortSignal.timeout(DEADLINE_MS), timeoutMs: DEADLINE_MS };
  await reader
    .read(access, { groupId: GROUP, fileName, hash }, { first: 0, length: sizeBytes }, sink, wait)
    .finally(() => reader.close());
  return Buffer.concat(chunks);
}

/** Returns a copy with a wrong byte in every piece and small file. */
function corrupted(content: Buffer): Buffer {
  const copy = Buffer.from(content);
  for (let at = 0; at < copy.length; at += 30_000) copy[at]! ^= 1;
  return copy;
}
