// A file is brought up to date with what its basis has of it: nothing waits that could go on.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { encodeManifest, manifestHash } from '../../../../../codec/content/manifest.ts';
import { PieceDisk } from '../../../../../daemon/storage/disk/piece-disk.ts';
import { SLOT_SIZE_MAX, SlotPool } from '../../../../../daemon/storage/disk/slots.ts';
import { SLOTS_HELD_MAX } from '../../../../../daemon/storage/disk/whole-hash.ts';
import { chooseVersion } from '../../../../../daemon/transfers/download/choose-version.ts';
import { type OnPieceVerified, runPiecePipeline } from '../../../../../daemon/transfers/fetch/delta/piece-pipeline.ts';
import { reuseBasis } from '../../../../../daemon/transfers/fetch/delta/reuse.ts';
import { checkPieces } from '../../../../../daemon/transfers/fetch/part-file.ts';
import { makeFile, manifestOf } from '../../../../harness/files.ts';
import { until } from '../../../../harness/until.ts';
import { openUpdate } from './updates.ts';

const PIECE = 64 * 1024;

test('changed pieces are requested while unchanged ones are still being copied', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'mt-reuse-'));
  const pool = new SlotPool(SLOT_SIZE_MAX);
  const disk = new PieceDisk(pool, (error) => {
    throw error;
  });
  const path = join(dir, 'old');
  makeFile(path, 20 * PIECE, 'reuse');
  const before = readFileSync(path);
  const after = readFileSync(path);
  after.write('changed', 7 * PIECE + 5);
  const { file, old, partPath } = await openUpdate(disk, { dir, path, after, pieceSize: PIECE });
  const gained: number[] = [];
  const patch = async (pieces: readonly number[], _runs: unknown, onGained: OnPieceVerified) => {
    for (const piece of pieces) await file.writeAll(after.subarray(piece * PIECE, (piece + 1) * PIECE), piece * PIECE);
    const made = await checkPieces(file, disk, pieces);
    for (const piece of made) onGained(piece, null, () => {});
    return made;
  };
  const fetch = (pieces: readonly number[], onGained: OnPieceVerified) => patch(pieces, [], onGained);
  // No memory is free to copy through.
  const taken = pool.take(SLOT_SIZE_MAX)!;
  try {
    const reusing = reuseBasis({
      old,
      file,
      disk,
      pool,
      references: null,
      oldManifest: manifestOf(before, PIECE),
      verified: [],
      fetch: async () => {
        throw new Error('a whole piece was fetched');
      },
      patcher: { isUsable: true, patch, fetch } as never,
      onGained: (piece, _slot, done) => {
        gained.push(piece);
        done();
      },
      signal: new AbortController().signal,
    });
    await until('the changed piece is there', () => gained.length > 0);
    assert.equal(gained, [7]);
    pool.release(taken);
    await reusing;
    assert.is(gained.length, file.content.manifest.pieceCount);
    assert.ok(readFileSync(partPath).equals(after));
  } finally {
    await old.close();
    await file.close();
    await disk.close();
    rmSync(dir, { recursive: true, force: true });
  }
});

test('copying waits for the whole-file hasher, and holds a bounded number of pieces', async () => {
  const pool = new SlotPool(8 * SLOT_SIZE_MAX);
  const guesses = Array.from({ length: 100 }, (_, piece) => ({ piece, runs: [] }));
  const held: (() => void)[] = [];
  const gained: number[] = [];
  const passing = runPiecePipeline(guesses, {
    pool,
    file: { locate: () => ({ size: PIECE }) } as never,
    read: async () => true,
    check: async () => true,
    onGained: (piece, _slot, done) => {
      gained.push(piece);
      held.push(done);
    },
    signal: new AbortController().signal,
  });
  while (gained.length < guesses.length) {
    const before = gained.length;
    await new Promise((resolve) => setImmediate(resolve));
    if (gained.length > before) continue;
    assert.ok(held.length > 0 && held.length <= SLOTS_HELD_MAX, `${held.length} pieces in memory`);
    held.shift()!();
  }
  for (const done of held) done();
  await passing;
  assert.equal(gained, [...guesses.keys()]);
  assert.is(pool.usedBytes, 0);
});

test('the trackers are asked in parallel for the newest version and about the local copy', async () => {
  const encoded = encodeManifest(manifestOf(Buffer.alloc(10), PIECE));
  const next = encodeManifest(manifestOf(Buffer.alloc(11), PIECE));
  const copy = {
    groupId: 'lab',
    fileName: 'file',
    path: '/nowhere',
    manifest: encoded,
    manifestHash: manifestHash(encoded),
  };
  const asked = Promise.withResolvers<void>();
  const { size, sha1 } = manifestOf(Buffer.alloc(11), PIECE);
  const trackers = {
    locateFile: async () => {
      await asked.promise;
      return { file: { version: 2, manifest_hash: manifestHash(next), size, sha1 } };
    },
    getManifest: async () => next,
    hasVersion: async () => {
      asked.resolve();
      return true;
    },
  };
  const shares = { copyOf: () => copy, find: () => null, copiesAt: () => [] };
  const choosing = chooseVersion({ trackers, shares } as never, copy, { destination: '/nowhere' } as never);
  let path: string | undefined;
  void choosing.then(({ earlier }) => (path = earlier?.path));
  await until('the trackers were asked for both', () => path !== undefined);
  assert.is(path, copy.path);
});

test.run();
