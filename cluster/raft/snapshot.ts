/**
 * The leader's side of snapshots: when a member needs one, and what becomes of it. The bytes travel outside the core;
 * while they do, only that member waits, the log flows on to all others.
 */
import { invariant } from './invariant.ts';
import type { Progress } from './progress.ts';
import { sendEmptyAppend } from './sending.ts';
import type { RaftState } from './state.ts';
import type { Index, NodeId } from './types.ts';

/** Starts sending a snapshot to a peer whose next entries are purged, even if the log is empty (scenario 24). */
export function sendSnapshot(s: RaftState, peer: Progress): void {
  // An inactive member would pin the stream and the snapshot in vain. It is retried once it responds.
  if (!s.isActive(peer)) return;
  const snapshot = s.reader.snapshot();
  const { index } = snapshot;
  invariant(index >= s.log.firstIndex() - 1, `entries to ${s.log.firstIndex()} purged, snapshot only at ${index}`);
  peer.becomeSnapshot(index);
  s.out.snapshotsToSend.push({ type: 'install_snapshot', from: s.id, to: peer.id, term: s.term, snapshot });
}

/** Handles the end of the driver's snapshot stream. `index` may belong to a newer snapshot that was sent instead. */
export function onSnapshotSent(s: RaftState, to: NodeId, index: Index, ok: boolean): void {
  const peer = s.peers.get(to);
  if (peer === undefined || peer.state !== 'snapshot' || index < peer.snapshotIndex) return;
  if (ok) {
    // The logs match at the snapshot that was sent. The requested index may be purged by now.
    peer.snapshotIndex = index;
    peer.snapshotTaken = true;
    return;
  }
  peer.becomeProbe(peer.match + 1);
  // Retry only after the peer's next heartbeat reply.
  peer.probeSent = true;
}

/**
 * Checks that the peer's log matches at the snapshot's index. Runs with every heartbeat after the stream has ended,
 * since the acknowledgement may be lost, or the peer may have restarted or run out of space (scenario 23). A refusal
 * restarts the transfer.
 */
export function watchSnapshot(s: RaftState, peer: Progress): void {
  if (peer.state === 'snapshot' && peer.snapshotTaken) sendEmptyAppend(s, peer, peer.snapshotIndex);
}
