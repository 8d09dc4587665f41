// What a daemon says of files that exist here only, while the trackers answer and while they do not.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { MtError } from '../../../../codec/errors.ts';
import { OnlyHereCache } from '../../../../daemon/transfers/shares/copies.ts';

const test = suite('copies');
const PATIENCE = { timeoutMs: 100, signal: new AbortController().signal };

test('without trackers, the count of only copies is the last answer, or all shares if there was none', async () => {
  let answer: number | null = null;
  const read = async () => {
    if (answer === null) throw new MtError('NO_QUORUM', 'nobody answers');
    return { only_here: answer, files: [], requests: 1 };
  };
  const onlyHere = new OnlyHereCache({ read: read as never });
  const ask = async (user: string | null, shares: number, settings: typeof PATIENCE | null = PATIENCE) =>
    (await onlyHere.read(user, shares, settings)).only_here;
  assert.is(await ask(null, 7), 0);
  assert.is(await ask('alice', 7), 7);
  answer = 3;
  assert.is(await ask('alice', 7), 3);
  answer = null;
  assert.is(await ask('alice', 7), 3);
  assert.is(await ask('alice', 2, null), 2, 'never more than there are');
  assert.is(await ask('bob', 7), 7, 'of somebody else nothing is known');
});

test.run();
