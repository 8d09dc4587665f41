// How often a tracker that is alone wakes up. One real engine on a real database, with an injected clock.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { pino } from 'pino';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TICK_MS } from '../../../../cluster/node/base/settings.ts';
import { RaftEngine } from '../../../../cluster/node/replication/raft-engine.ts';
import { Channels } from '../../../../cluster/node/transport/channels.ts';
import { openState } from '../../../../cluster/persistence/load-state.ts';
import { TrackerDatabase } from '../../../../cluster/persistence/tracker-database.ts';
import { withClock } from '../../../harness/mock-clock.ts';

const OWN = '1'.repeat(32);

test(
  'a tracker that is alone answers a read at once, and its timer still fires only once a second',
  withClock(async (elapse) => {
    using cleanUp = new DisposableStack();
    const dir = cleanUp.adopt(mkdtempSync(join(tmpdir(), 'mt-ticks-')), (path) => rmSync(path, { recursive: true }));
    const database = cleanUp.adopt(new TrackerDatabase(dir, 1, OWN), (opened) => opened.close());
    database.joinCluster('c'.repeat(32), [{ number: 1, incarnation: OWN, host: '127.0.0.1', port: 7_000 }]);
    const log = pino({ level: 'silent' });
    let firedCount = 0;
    const engine = new RaftEngine({
      database,
      stateFile: cleanUp.adopt(openState(database), (opened) => opened.close()),
      channels: new Channels({ identity: {} as never, key: {} as never, log, hello: () => ({}) as never }, {} as never),
      log,
      onRoleChange: () => {},
      onMembership: () => {},
      onSnapshotToSend: () => {},
      onTick: () => firedCount++,
      nowMs: Date.now,
      onFatal: (error) => {
        throw error;
      },
    });
    cleanUp.defer(() => engine.stop());
    const passSecond = async (): Promise<void> => {
      for (let passedMs = 0; passedMs < 1_000; passedMs += TICK_MS) {
        await nextTurn();
        elapse(TICK_MS);
      }
    };
    engine.start();
    await passSecond();

    firedCount = 0;
    for (let second = 0; second < 10; second++) {
      await engine.readBarrier(1_000);
      await passSecond();
    }
    assert.is(firedCount, 10);
  }),
);

test.run();
