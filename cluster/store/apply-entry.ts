// Applies one committed entry that carries a command. A running tracker and every replay come through here, so they agree on what it means.

import { MtError } from '../../codec/errors.ts';
import { apply, refuse } from '../state/apply.ts';
import { toHex } from '../state/base/bytes.ts';
import { readEntry } from '../state/log/gate.ts';
import type { Applied, Command } from '../state/log/types.ts';
import type { ManifestSource } from '../state/model/manifests.ts';
import type { State } from '../state/model/state.ts';
import { unpackManifests } from './manifest-pack.ts';

/**
 * @param manifests the entry's attachment, or another source of its manifests.
 * @returns `command` null for a malformed entry, which is refused. @throws UnknownCommandError
 */
export function applyEntry(
  state: State,
  index: number,
  data: Uint8Array,
  manifests?: Uint8Array | ManifestSource,
): { readonly command: Command | null; readonly applied: Applied } {
  const command = readEntry(data, state.version);
  if (command instanceof MtError) return { command: null, applied: refuse(state, index, command) };
  const source = manifests instanceof Uint8Array ? manifestsOf(command, manifests) : manifests;
  return { command, applied: apply(state, index, command, source) };
}

/** The manifests in a command's attachment. */
function manifestsOf({ type, payload }: Command, attachment: Uint8Array): ManifestSource {
  if (type !== 'commit') return () => attachment;
  const hashes = payload.steps.flatMap((step) => (step.op === 'put' ? toHex(step.manifest_hash) : []));
  const byHash = new Map(unpackManifests(attachment).map((manifest, at) => [hashes[at], manifest]));
  return (hash) => byHash.get(hash) ?? null;
}
