// Gathering fresh proof from holders that a test plays.

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { RemoteHolder } from '../../../../daemon/network/flow/folder-ports.ts';
import type { CopyClaim } from '../../../../daemon/storage/local-content/holder.ts';
import { gatherProof, type ProofRequirement } from '../../../../daemon/transfers/proof/gather.ts';

const test = suite('proof');

/** @param holders of all contents: the paths that each confirms. */
async function gather(needs: readonly ProofRequirement[], holders: Record<string, readonly string[]>) {
  const asked: string[] = [];
  const names = Object.keys(holders);
  const items = needs.map((_, index) => index);
  const located = {
    index: 7,
    copies: needs.map(() => names.length),
    holders: names.map((fingerprint) => ({ peer: { fingerprint }, items })),
  };
  const ask = async ({ peer }: RemoteHolder, copies: readonly CopyClaim[]) => {
    const has = holders[peer.fingerprint];
    asked.push(`${peer.fingerprint} ${copies.map(({ path }) => path)}`);
    return copies.map(({ path }) => has.includes(path!));
  };
  const { commit, verdicts } = await gatherProof(
    { nowMs: () => 0, locate: async () => located as never, confirm: ask },
    needs,
  );
  const shown = [...verdicts.values()].map((by) =>
    typeof by === 'string' ? by : by.map((index) => commit.confirmers[index]).join(),
  );
  return { shown, asked };
}

const need = (paths: string[], others = 1): ProofRequirement => ({ hash: paths.join(), paths, others });

test('each holder is asked once, and only about what is still open', async () => {
  const { shown, asked } = await gather([need(['a']), need(['b'])], { ann: ['a'], bob: ['a', 'b'], cat: ['a', 'b'] });
  assert.equal(
    [shown, asked],
    [
      ['ann', 'bob'],
      ['ann a,b', 'bob b'],
    ],
  );
});

test('every path of a content needs as many confirmations as were asked for', async () => {
  assert.equal((await gather([need(['a', 'b'])], { ann: ['a'] })).shown, ['unconfirmed']);
  assert.equal((await gather([need(['a', 'b'])], { ann: ['a'], bob: ['b'] })).shown, ['ann,bob']);
  assert.equal((await gather([need(['a'], 2), need(['b'], 2)], { ann: ['a', 'b'], bob: ['b'] })).shown, [
    'unconfirmed',
    'ann,bob',
  ]);
});

test('the verdict says why there is no proof', async () => {
  assert.equal((await gather([need(['a'])], {})).shown, ['last_copy']);
  assert.equal((await gather([need(['a'])], { bob: [] })).shown, ['unconfirmed']);
});

test.run();
