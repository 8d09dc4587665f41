// One real Raft engine on a real database, with no network. The test speaks for any other tracker.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { RaftEngine } from '../../../cluster/node/replication/raft-engine.ts';
import { Channels } from '../../../cluster/node/transport/channels.ts';
import { openState } from '../../../cluster/persistence/load-state.ts';
import { TrackerDatabase } from '../../../cluster/persistence/tracker-database.ts';
import type { Message } from '../../../cluster/raft/messages.ts';

/** The incarnation of the engine's tracker, whose number is 1. */
export const OWN = '1'.repeat(32);

class RecordingChannels extends Channels {
  readonly sent: Message[] = [];

  override send(message: Message): void {
    this.sent.push(message);
  }
}

/**
 * Opens the engine, which the test then starts. Disposing of the result stops it, and deletes its files.
 * @param others the incarnations of the cluster's other founders.
 */
export function openLoneEngine({ others = [] as string[], onTick = () => {} } = {}) {
  using cleanUp = new DisposableStack();
  const dir = cleanUp.adopt(mkdtempSync(join(tmpdir(), 'mt-engine-')), (path) => rmSync(path, { recursive: true }));
  const database = cleanUp.adopt(new TrackerDatabase(dir, 1, OWN), (opened) => opened.close());
  const founders = [OWN, ...others].map((incarnation, at) => ({
    number: at + 1,
    incarnation,
    host: '127.0.0.1',
    port: 7_000 + at,
  }));
  database.joinCluster('c'.repeat(32), founders);

  const log = pino({ level: 'silent' });
  const stateFile = cleanUp.adopt(openState(database), (opened) => opened.close());
  const channels = new RecordingChannels(
    { identity: {} as never, key: {} as never, log, hello: () => ({}) as never },
    {} as never,
  );
  const engine = new RaftEngine({
    database,
    stateFile,
    channels,
    log,
    onRoleChange: () => {},
    onMembership: () => {},
    onSnapshotToSend: () => {},
    onTick,
    nowMs: Date.now,
    onFatal: (error) => {
      throw error;
    },
  });
  cleanUp.defer(() => engine.stop());

  const owned = cleanUp.move();
  return { engine, database, stateFile, log, sent: channels.sent, [Symbol.dispose]: () => owned.dispose() };
}
