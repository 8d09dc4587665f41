// Pieces are made of the basis and the few bytes that differ, whether or not they fit the memory for arriving content.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { encodeSignatures } from '../../../../../codec/content/chunk-signatures.ts';
import { SourceTally } from '../../../../../daemon/network/flow/source-tally.ts';
import type { PieceRanges } from '../../../../../daemon/network/peer/connection/peer-messages.ts';
import { PieceDisk } from '../../../../../daemon/storage/disk/piece-disk.ts';
import { SLOT_SIZE_MAX, SlotPool } from '../../../../../daemon/storage/disk/slots.ts';
import { Patcher } from '../../../../../daemon/transfers/fetch/delta/patcher.ts';
import type { OnPieceVerified } from '../../../../../daemon/transfers/fetch/delta/piece-pipeline.ts';
import { makeFile } from '../../../../harness/files.ts';
import { openUpdate } from './updates.ts';

const KIB = 1024;
/** Chunks of a piece that holds an edit, at most. */
const NEW_BYTES_MAX = 3 * 4 * KIB;
const test = suite('patcher');

/** What is said of the first piece, from its new and its old bytes, and which pieces count then. */
const CASES: { what: string; told: (now: Buffer, old: Buffer) => Buffer; right: number[] }[] = [
  { what: 'an edited, a moved and a shortened piece are all patched', told: (now) => now, right: [0, 1, 2] },
  { what: 'signatures that hide an edit cost one whole piece', told: (_now, old) => old, right: [0, 1, 2] },
  {
    what: 'signatures in the wrong order cost one whole piece',
    told: (now) => Buffer.concat([now.subarray(4 * KIB), now.subarray(0, 4 * KIB)]),
    right: [0, 1, 2],
  },
  { what: 'truncated signatures yield no verified piece', told: (now) => now.subarray(now.length / 2), right: [1, 2] },
];

for (const pieceSize of [64 * KIB, 2 * SLOT_SIZE_MAX]) {
  for (const { what, told, right } of CASES) {
    test(`pieces of ${pieceSize / KIB} KiB: ${what}`, async () => {
      const dir = mkdtempSync(join(tmpdir(), 'mt-patching-'));
      const pool = new SlotPool(4 * SLOT_SIZE_MAX);
      const disk = new PieceDisk(pool, (error) => {
        throw error;
      });
      const path = join(dir, 'old');
      makeFile(path, 3 * pieceSize - 5_000, 'patching');
      const before = readFileSync(path);
      const edited = Buffer.from(before.subarray(0, pieceSize));
      edited.write('changed', pieceSize / 2);
      const after = Buffer.concat([edited, Buffer.from('0123456789'), before.subarray(pieceSize)]);
      const { file, old, partPath } = await openUpdate(disk, { dir, path, after, pieceSize });
      const bytesOf = (piece: number) => after.subarray(piece * pieceSize, (piece + 1) * pieceSize);
      let received = 0;
      const links = {
        requestSignatures: async (piece: number) =>
          encodeSignatures(piece === 0 ? told(edited, before.subarray(0, pieceSize)) : bytesOf(piece), pieceSize),
        receive: async (piece: number, into: Buffer, parts: PieceRanges) => {
          // No receive slot waits for a source.
          assert.is.not(into.buffer, pool.memory);
          for (const [offset, size] of parts) received += bytesOf(piece).copy(into, offset, offset, offset + size);
          return { userId: 'ann' };
        },
      } as never;
      const gained: number[] = [];
      try {
        const { signal } = new AbortController();
        const patcher = new Patcher({ deltaClient: links, old, file, disk, pool, signal, tally: new SourceTally() });
        const onGained: OnPieceVerified = (piece, _slot, done) => {
          gained.push(piece);
          done();
        };
        const made = await patcher.patch([0, 1, 2], [], onGained);
        assert.equal([made.sort(), gained.sort()], [right, right]);
        // A lie costs no more than that piece as a whole.
        if (!made.includes(0)) await patcher.fetch([0], onGained);
        const lostBytes = told(edited, before) === edited ? 0 : pieceSize;
        assert.ok(received <= NEW_BYTES_MAX + lostBytes, `${received} bytes were asked for`);
        assert.ok(readFileSync(partPath).equals(after));
        assert.is(pool.usedBytes, 0);
      } finally {
        await old.close();
        await file.close();
        await disk.close();
        rmSync(dir, { recursive: true, force: true });
      }
    });
  }
}

test.run();
