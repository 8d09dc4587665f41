// A leader that stops hands over, and stays until the transferee leads. The test speaks for the other trackers, so that
// messages come in an order that processes bring about once in a hundred stops.

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Message } from '../../../../cluster/raft/messages.ts';
import { until } from '../../../harness/until.ts';
import { OWN, openLoneEngine } from '../lone-engine.ts';

const SECOND = '2'.repeat(32);
const THIRD = '3'.repeat(32);
const LONG_MS = 10_000;
/** Of the event loop: long enough for whatever need not wait. */
const TURNS = 100;

function open() {
  const lone = openLoneEngine({ others: [SECOND, THIRD] });
  const said = <T extends Message['type']>(type: T, is: (message: Message & { type: T }) => boolean = () => true) =>
    until(type, () => lone.sent.find((m): m is Message & { type: T } => m.type === type && is(m as never)));
  return { ...lone, said };
}

const envelope = (from: string, term: number) => ({ from, to: OWN, term });

async function lead({ engine, said }: ReturnType<typeof open>): Promise<void> {
  engine.start();
  engine.driver.campaign();
  for (const pre of [true, false]) {
    const { term } = await said('request_vote', (m) => m.pre === pre);
    engine.driver.input({
      type: 'message',
      message: { type: 'request_vote_reply', ...envelope(THIRD, term), pre, granted: true },
    });
  }
  await said('append');
  const reply = { type: 'append_reply', boot: 1, ok: true, index: 1, hintIndex: 0, hintTerm: 0 } as const;
  for (const from of [SECOND, THIRD])
    engine.driver.input({ type: 'message', message: { ...reply, ...envelope(from, 1) } });
  await until('it leads', () => engine.status().commitIndex === 1);
}

test('a leader that hands over waits to vote for the transferee, even after another message of the new term', async () => {
  using scene = open();
  const { engine, said } = scene;
  await lead(scene);
  let isOver = false;
  const handedOver = engine.handOver(LONG_MS).then(() => {
    isOver = true;
  });
  const { to: transferee } = await said('timeout_now');
  const state = { boot: 1, round: 0, fit: true, commit: 1 } as const;
  engine.driver.input({ type: 'message', message: { type: 'heartbeat_reply', ...envelope(transferee, 2), ...state } });
  await until('its term has ended', () => !engine.isLeader);
  for (let turn = 0; turn < TURNS; turn++) await new Promise((resolve) => setImmediate(resolve));
  assert.not(isOver, 'it left before it could vote');
  const request = { type: 'request_vote', pre: false, transfer: true, lastIndex: 1, lastTerm: 1 } as const;
  engine.driver.input({ type: 'message', message: { ...request, ...envelope(transferee, 2) } });
  assert.ok((await said('request_vote_reply', (m) => m.to === transferee)).granted);
  engine.driver.input({ type: 'message', message: { type: 'heartbeat', ...envelope(transferee, 2), round: 0 } });
  await handedOver;
  assert.is(engine.status().leader, transferee === SECOND ? 2 : 3);
});

test.run();
