// How a slow computer applies many committed entries. One real driver on a real database, with a clock that only the
// disk's work advances.
import { mock } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { RaftEngine } from '../../../../cluster/node/replication/raft-engine.ts';
import { Raft } from '../../../../cluster/raft/core.ts';
import { openLoneEngine } from '../lone-engine.ts';

const COMMAND_COUNT = 2_000;
const READ_MS_PER_ENTRY = 0.03;
const FLUSH_MS = 20;

async function withSlowTracker(body: (engine: RaftEngine, counts: { read: number }) => Promise<void>): Promise<void> {
  using cleanUp = new DisposableStack();
  const { engine, database } = cleanUp.use(openLoneEngine());

  const counts = { read: 0, flushed: 0 };
  // Each entry costs a read, as it does once a backlog has outgrown the core's cache.
  const { entries } = Raft.prototype;
  const reading = mock.method(Raft.prototype, 'entries', function (this: Raft, lo: number, hi: number, bytes: number) {
    const read = entries.call(this, lo, hi, bytes);
    counts.read += read.length;
    return read;
  });
  cleanUp.defer(() => reading.mock.restore());
  const commit = database.commit.bind(database);
  database.commit = (writes) => {
    counts.flushed++;
    return commit(writes);
  };
  const now = mock.method(performance, 'now', () => counts.read * READ_MS_PER_ENTRY + counts.flushed * FLUSH_MS);
  cleanUp.defer(() => now.mock.restore());

  engine.start();
  await proposeMany(engine, 1);
  await body(engine, counts);
}

function proposeMany(engine: RaftEngine, count: number): Promise<unknown> {
  const payload = { groups_per_user: 10, files_per_user: 10 };
  const actor = { fingerprint: null, session: null };
  const command = { type: 'set_limits', payload, clientId: null, seq: 0, acked: 0, actor } as const;
  return Promise.all(Array.from({ length: count }, () => engine.propose(command, { timeoutMs: 600_000 })));
}

test('the entries of a backlog are not read again for each one that is applied', () =>
  withSlowTracker(async (engine, counts) => {
    await proposeMany(engine, COMMAND_COUNT);
    assert.ok(counts.read < 2 * COMMAND_COUNT, `${counts.read} entries were read`);
  }));

test('a slow flush does not use up the time for applying', () =>
  withSlowTracker(async (engine) => {
    const before = engine.status().lastIndex;
    const applied = proposeMany(engine, 50);
    while (engine.status().appliedIndex === before) await nextTurn();
    assert.is(engine.status().appliedIndex, before + 50);
    await applied;
  }));

test.run();
