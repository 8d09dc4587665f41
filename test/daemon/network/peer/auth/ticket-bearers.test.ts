// Ticket bearers are rechecked after missed events. A ticket newer than the gap is admitted meanwhile.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { CLOCK_SKEW_MS } from '../../../../../codec/auth/ticket.ts';
import type { TrackerPort } from '../../../../../daemon/network/flow/ports.ts';
import { type Revocation, Revocations } from '../../../../../daemon/network/peer/auth/revocations.ts';
import { type BearerStatus, TicketBearers } from '../../../../../daemon/network/peer/auth/ticket-bearers.ts';

const test = suite('ticket holders');
const GAP_ENDED = 1_700_000_000_000;
const bearer = { user_id: 'bob', fingerprint: 'ab'.repeat(32), group_id: 'lab' };

/** @param madeAtMs by the clock of the tracker that made the ticket. */
function connectingPeer(madeAtMs: number) {
  const answer = Promise.withResolvers<BearerStatus[]>();
  const cuts: Revocation[] = [];
  const revocations = new Revocations();
  const trackers = {
    connectionError: () => null,
    checkBearers: () => answer.promise,
  } as Partial<TrackerPort> as TrackerPort;
  const bearers = new TicketBearers(trackers, revocations, (revocation) => {
    cuts.push(revocation);
    revocations.revoke(revocation, null, GAP_ENDED + 1_000);
  });
  bearers.onGap([], GAP_ENDED);
  const ticket = { ...bearer, epoch: 1, file_name: 'file', manifest_hash: new Uint8Array(32) };
  const times = { not_before: madeAtMs - CLOCK_SKEW_MS, expires_at: madeAtMs + 600_000 };
  const enter = () =>
    bearers.confirm({ ...ticket, ...times }).then(
      () => 'in',
      ({ code }) => code,
    );
  return { enter, answer: (standing: BearerStatus) => answer.resolve([standing]), cuts };
}

test('a ticket from before the event stream began waits for the trackers', async () => {
  for (const [standing, result] of [
    ['valid', 'in'],
    ['left', 'FORBIDDEN'],
  ] as const) {
    const peer = connectingPeer(GAP_ENDED - 1);
    const entered = peer.enter();
    assert.is(await Promise.race([entered, new Promise((resolve) => setTimeout(resolve, 5, 'waits'))]), 'waits');
    peer.answer(standing);
    assert.is(await entered, result);
  }
});

test('a ticket from after the stream began is admitted at once, and cut off if its holder turns out to have left', async () => {
  const peer = connectingPeer(GAP_ENDED + 1);
  assert.is(await peer.enter(), 'in');
  assert.equal(peer.cuts, []);
  peer.answer('left');
  await new Promise(setImmediate);
  assert.equal(peer.cuts, [{ userId: 'bob', fingerprint: null, groupId: 'lab' }]);
  assert.is(await peer.enter(), 'FORBIDDEN', 'and stays out');
});

test.run();
