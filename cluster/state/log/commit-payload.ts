// Converts a commit to its logged form. As for share_file, the entry has a summary of each manifest, and the manifests
// are attached to it. The receiving tracker checks the epoch.

import * as v from 'valibot';
import { decodeManifest, manifestHash } from '../../../codec/content/manifest.ts';
import { printable } from '../../../codec/ids.ts';
import { type Commit, type CommitStep, folderStateSchema } from '../../../codec/tracker/tree-rpc.ts';
import type { Payloads } from './payloads.ts';

/** One step of a folder's commit, in the form that the log stores. */
export type LoggedStep = Payloads['commit']['steps'][number];

/** Returns the log payload for a commit request. @throws MtError PROTOCOL if a manifest is malformed. */
export function payloadOfCommit(commit: Omit<Commit, 'epoch'>): Payloads['commit'] {
  const { group_id, created_at, folder, steps, hold, release, evict } = commit;
  const report = { ...folder, name: printable(folder.name) };
  // The folder state is only informational, so accept an unknown value from a newer daemon.
  if (report.state !== undefined && !v.is(folderStateSchema, report.state)) report.state = 'attention';
  const payload = { group_id, created_at, folder: report, steps: steps.map(logged), hold, release, evict };
  const { ignored, proof, cursor, replaced, merged } = commit;
  return {
    ...payload,
    ...(ignored && { ignored }),
    ...(proof && { proof }),
    ...(cursor && { cursor }),
    ...(replaced && { replaced }),
    ...(merged && { merged }),
  };
}

/** Reports whether the commit has a field that a tracker of rules 3 cannot read. */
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
