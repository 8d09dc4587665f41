// Who is credited with a piece whose blocks came from several users.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { SourceTally } from '../../../../../daemon/network/flow/source-tally.ts';
import { PieceSenders } from '../../../../../daemon/network/peer/swarm/piece-senders.ts';

const test = suite("a piece's senders");

/** Delivers a block of 10 bytes from each user, and returns the rows after `end`. */
function rowsAfter(users: readonly string[], end: (senders: PieceSenders) => void): string[] {
  const tally = new SourceTally();
  const senders = new PieceSenders(tally);
  for (const user of users) senders.onKept(0, user, 10);
  end(senders);
  return tally.rows().map((row) => `${row.user_id} ${row.bytes} ${row.rejected_pieces}`);
}

test('each user is credited with its own blocks, and never with more than the piece', () => {
  const verify = (senders: PieceSenders): void => senders.onVerified(0, 30);
  assert.equal(rowsAfter(['ann', 'bob', 'ann'], verify), ['ann 20 0', 'bob 10 0']);
  assert.equal(rowsAfter(['ann', 'ann', 'bob', 'bob'], verify), ['bob 20 0', 'ann 10 0']);
});

test('a rejected piece adds no bytes, and names its sender only if it had one', () => {
  const reject = (senders: PieceSenders): void => senders.onRejected(0);
  assert.equal(rowsAfter(['ann', 'ann'], reject), ['ann 0 1']);
  assert.equal(rowsAfter(['ann', 'bob'], reject), ['null 0 1']);
});

test.run();
