// The log's form of a commit. As for share_file, the entry says what each manifest says and the manifests travel beside it; the epoch is
// checked by the receiving tracker.

import * as v from 'valibot';
import { decodeManifest, manifestHash } from '../../../codec/content/manifest.ts';
import { printable } from '../../../codec/ids.ts';
import { type Commit, type CommitStep, folderStateSchema } from '../../../codec/tracker/tree-rpc.ts';
import type { Payloads } from './payloads.ts';

export type LoggedStep = Payloads['commit']['steps'][number];

/** @throws MtError PROTOCOL when a manifest is malformed. */
export function payloadOfCommit(commit: Omit<Commit, 'epoch'>): Payloads['commit'] {
  const { group_id, created_at, folder, steps, hold, release, evict } = commit;
  const report = { ...folder, name: printable(folder.name) };
  // The state only informs, so a later release's daemon keeps working with one that is unknown here.
  if (report.state !== undefined && !v.is(folderStateSchema, report.state)) report.state = 'attention';
  const payload = { group_id, created_at, folder: report, steps: steps.map(logged), hold, release, evict };
  const { ignored, proof, cursor, replaced } = commit;
  return {
    ...payload,
    ...(ignored && { ignored }),
    ...(proof && { proof }),
    ...(cursor && { cursor }),
    ...(replaced && { replaced }),
  };
}

/** Whether the commit has a field that a tracker of rules 3 cannot read. */
export function needsProofRules(commit: Omit<Commit, 'epoch'> | Payloads['commit']): boolean {
  const { folder, evict, proof, cursor, steps } = commit;
  const fields = [folder.state, folder.versions, proof, cursor, ...evict.map(({ by }) => by)];
  const hasNewStep = steps.some((step) => 'parent' in step || ('mtime_ms' in step && step.mtime_ms < 0));
  return hasNewStep || fields.some((field) => field !== undefined);
}

function logged(step: CommitStep): LoggedStep {
  if (step.op !== 'put') return step;
  const { manifest, ...rest } = step;
  const { size, sha1, pieceSize: piece_size, pieceCount: piece_count } = decodeManifest(manifest);
  const hashes = { manifest_hash: new Uint8Array(manifestHash(manifest)), sha1: new Uint8Array(sha1) };
  return { ...rest, ...hashes, size, piece_size, piece_count };
}
