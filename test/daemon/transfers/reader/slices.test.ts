// The verification of a piece that is read in several slices. reader.test.ts checks it through whole reads.
import { randomBytes } from 'node:crypto';
import { suite } from 'uvu';
import { PieceProof, SLICE_SIZE_MAX, sliceAt } from '../../../../daemon/transfers/reader/slices.ts';
import { manifestOf } from '../../../harness/files.ts';
import { safety } from '../../../harness/safety.ts';

const test = suite('slices');

test('a piece with a wrong slice gets no proof, and a proof accepts only the right slices', async () => {
  const slices = [randomBytes(SLICE_SIZE_MAX), randomBytes(SLICE_SIZE_MAX)];
  const manifest = manifestOf(Buffer.concat(slices), 2 * SLICE_SIZE_MAX);
  const prove = (parts: Buffer[]) => PieceProof.of(manifest, 0, async (add) => parts.forEach(add));
  const wrong = randomBytes(SLICE_SIZE_MAX);
  const proof = (await prove(slices))!;
  for (const [index, right] of slices.entries()) {
    safety.is(await prove(slices.with(index, wrong)), null);
    safety.ok(proof.matches(sliceAt(manifest, index), right));
    safety.not(proof.matches(sliceAt(manifest, index), wrong));
  }
});

test.run();
