// Ends this daemon's record as a partial source, when a download stops without its content.

import type { FileRef } from '../../../codec/ids.ts';
import type { OpenContext } from './context.ts';

const RETRACT_MS_MAX = 1_000;

/**
 * Notifies the trackers that this daemon is no source of the content. If that fails, peers are refused when they dial.
 * The trackers have one record for a download and a complete copy, so it stays even while that copy's disk is away:
 * without its last holder, a file leaves the group.
 */
export async function retractPartial(
  { ports, serving }: OpenContext,
  { groupId, fileName }: FileRef,
  manifestHash: Uint8Array,
): Promise<void> {
  const file = { groupId, fileName };
  if (serving.has(file, manifestHash) || ports.shares.isSharedAgain({ file, manifestHash })) return;
  await ports.trackers.dropCopy(file, manifestHash, { timeoutMs: RETRACT_MS_MAX }).catch(() => {});
}
