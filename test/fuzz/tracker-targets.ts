// What one tracker reads from another, from its administrator and from its own log and snapshots.

import { createHash, randomBytes } from 'node:crypto';
import { packManifests, unpackManifests } from '../../cluster/persistence/manifest-pack.ts';
import { decodeMembership, encodeMembership } from '../../cluster/raft/membership.ts';
import { apply } from '../../cluster/state/apply.ts';
import { decodeCommand, encodeCommand, UnknownCommandError } from '../../cluster/state/log/commands.ts';
import { payloadOfCommit } from '../../cluster/state/log/commit-payload.ts';
import { noManifests } from '../../cluster/state/model/manifests.ts';
import { SnapshotImport } from '../../cluster/state/old-rules/snapshot-import.ts';
import { StateDamageError } from '../../cluster/state/storage/database.ts';
import { decodeRaftMessage, encodeRaftMessage, type RaftMessageWire } from '../../codec/cluster/raft-messages.ts';
import {
  decodeOutcomes,
  decodeProposals,
  encodeOutcomes,
  encodeProposals,
} from '../../codec/cluster/tracker-channel.ts';
import { isMtError } from '../../codec/errors.ts';
import { decodeRows, encodeRows } from '../../codec/wire/byte-rows.ts';
import { manifestOf, TestFolder } from '../cluster/state/folder.ts';
import { releasedSnapshotOf } from '../cluster/state/released-form.ts';
import { checkTree } from '../cluster/state/tree-invariants.ts';
import { closeState, emptyState, restoreFrom, StateWorld, snapshotOf } from '../cluster/state/world.ts';
import type { Random } from './sample.ts';
import { isDeclared, type Target } from './target.ts';

const raft: Target = {
  name: 'raft message',
  seed: (random) => {
    const term = random(9);
    const entries = Array.from({ length: random(4) }, (): [number, 'command', Uint8Array, Uint8Array | null] => [
      term,
      'command',
      randomBytes(random(40)),
      random(3) === 0 ? randomBytes(random(90)) : null,
    ]);
    const messages: RaftMessageWire[] = [
      { type: 'append', term: 9, prev_index: 1, prev_term: 0, commit: 1, boot: 1, entries },
      { type: 'append_reply', term, boot: 1, ok: true, index: 1, hint_index: 1, hint_term: 1 },
      { type: 'request_vote', term, pre: false, transfer: false, last_index: 1, last_term: 1 },
      { type: 'heartbeat', term, round: 1 },
      { type: 'read_reply', term, boot: 1, id: 1, index: null },
    ] as RaftMessageWire[];
    return Uint8Array.from(Buffer.concat(encodeRaftMessage(messages[random(messages.length)]!)));
  },
  run: (bytes) => void decodeRaftMessage(bytes),
  allows: isDeclared,
};

const rows: Target = {
  name: 'rows of bytes',
  seed: (random) =>
    encodeRows(
      Array.from({ length: random(6) }, (_, number) => ({
        number,
        tag: random(256),
        data: randomBytes(random(20)),
        attachment: random(2) === 0 ? null : randomBytes(random(20)),
      })),
    ),
  run: (bytes) => {
    const total = decodeRows(bytes, 64, 'rows').reduce((sum, { data }) => sum + data.length, 0);
    if (total > bytes.length) throw new Error('more than came');
  },
  allows: isDeclared,
};

const membership: Target = {
  name: 'membership',
  seed: (random) => {
    const voters = Array.from({ length: 1 + random(3) }, () => randomBytes(4).toString('hex'));
    const info = Object.fromEntries(
      voters.map((node, at) => [node, { number: at + 1, host: '127.0.0.1', port: 5353 }]),
    );
    return encodeMembership({ voters, learners: [], info });
  },
  run: (bytes) => {
    const read = decodeMembership(bytes);
    if (read && !Array.isArray(read.voters)) throw new Error('no membership');
  },
  allows: () => false,
};

const log: Target = {
  name: 'log command',
  seed: (random) => {
    const actor = { fingerprint: 'ab'.repeat(32), session: random(2) === 0 ? null : 'cd'.repeat(16) };
    const payload = [{ client_id: 'ab'.repeat(16) }, { group_id: 'g' }, { group_id: 'g', user_id: 'u' }][random(3)];
    const type = ['register_client', 'create_group', 'accept_request'][random(3)]!;
    return encodeCommand({ type, at: 1, clientId: 'cd'.repeat(16), seq: 1, acked: 0, actor, payload } as never);
  },
  run: (bytes) => void decodeCommand(bytes),
  allows: (error) => isDeclared(error) || error instanceof UnknownCommandError,
};

/** A group with every kind of tree record, and a commit with every kind of step that would be applied to it. */
const tree = (() => {
  const world = StateWorld.ofToday().people('ann', 'bob').group('g', 'ann', 'bob');
  const ann = new TestFolder(world, 'ann');
  ann.commit(['d/a', 'd/b', 'c', 'e', '.gone'].map((path) => ann.put(path)));
  ann.commit([ann.link('l', 'c'), ann.remove('.gone')]);
  world.run('ann', 'change_ignore_rules', { group_id: 'g', add: ['*.o'], remove: [] });
  const steps = [
    ann.put('c', 'new'),
    ann.touch('d/a', 1),
    ann.mkdir('m'),
    ann.link('l', 'd'),
    ann.move('d', 'm/d'),
    ann.remove('e'),
  ];
  const payload = payloadOfCommit(ann.params(steps, { hold: ['e'], release: ['c'], evict: [['d/b', 1]] }));
  return { image: snapshotOf(world.state), entry: encodeCommand(world.next('ann', 'commit', payload)) };
})();

/** Whatever decodes is applied: it may be refused, but must neither throw nor break the tree. */
const commit: Target = {
  name: 'commit',
  seed: () => tree.entry,
  run: (bytes) => {
    const command = decodeCommand(bytes);
    const state = restoreFrom(tree.image);
    try {
      apply(state, state.index + 1, command);
      checkTree(state);
      closeState(restoreFrom(snapshotOf(state)));
    } finally {
      closeState(state);
    }
  },
  allows: (error) => (isDeclared(error) && !isMtError(error, 'INTEGRITY')) || error instanceof UnknownCommandError,
};

const pack: Target = {
  name: 'manifest pack',
  seed: (random) => packManifests(Array.from({ length: random(4) }, (_, i) => manifestOf(String(i)))).bytes,
  run: (bytes) => {
    const total = unpackManifests(bytes).reduce((sum, manifest) => sum + manifest.length, 0);
    if (total > bytes.length) throw new Error('more than came');
  },
  allows: () => false,
};

const sha256 = (bytes: Uint8Array): Uint8Array => createHash('sha256').update(bytes).digest();
const snapshotChunks = (() => {
  const world = new StateWorld().people('ann', 'bob').group('lab', 'ann', 'bob');
  world.share('ann', 'lab', 'f');
  world.beginDownload('bob', 'lab', 'f');
  return releasedSnapshotOf(world.state);
})();
const treeChunks = (() => {
  const world = StateWorld.ofToday(3).people('ann').group('g', 'ann');
  const ann = new TestFolder(world, 'ann');
  ann.commit(['d/a', 'c', '.gone'].map((path) => ann.put(path)));
  ann.commit([ann.link('l', 'c'), ann.remove('.gone')]);
  return releasedSnapshotOf(world.state);
})();

/** The true head, then rows that are not what was written. */
const snapshotTarget = (name: string, chunks: readonly Uint8Array[]): Target => ({
  name,
  seed: (random: Random) => chunks[random(chunks.length)]!,
  run: (bytes, random) => {
    const state = emptyState();
    const reader = new SnapshotImport(state, sha256);
    try {
      if (random(4) > 0) reader.push(chunks[0]!, noManifests);
      reader.push(bytes, noManifests);
      reader.finish();
    } finally {
      closeState(state);
    }
  },
  allows: (error) => error instanceof StateDamageError || error instanceof UnknownCommandError,
});

export const TRACKER_TARGETS: readonly Target[] = [
  raft,
  rows,
  membership,
  {
    ...raft,
    name: 'proposals',
    seed: (random) => encodeProposals([[random(99), randomBytes(5), random(2) === 0 ? null : randomBytes(9)]]),
    run: (bytes) => void decodeProposals(bytes),
  },
  {
    ...raft,
    name: 'outcomes',
    seed: () => Uint8Array.from([...encodeOutcomes([{ ref: 1, outcome: 'unknown' }], 1)][0]!),
    run: (bytes) => void decodeOutcomes(bytes),
  },
  log,
  commit,
  pack,
  snapshotTarget('snapshot', snapshotChunks),
  snapshotTarget('snapshot with a tree', treeChunks),
];
