// Takes the file or bundle that an ordinary download replaces through the gate, and keeps it if there is no proof.

import { renameSync } from 'node:fs';
import { basename, dirname, relative, sep } from 'node:path';
import { nullOn } from '../../../codec/errors.ts';
import { getOrInsert } from '../../../codec/maps.ts';
import type { ReplacedFile } from '../../network/flow/ports.ts';
import type { DownloadRecord } from '../../storage/database/download-table.ts';
import { withDownloadDirectory } from '../../transfers/fetch/directory.ts';
import type { Candidate } from '../base/inspect.ts';
import type { DownloadPorts } from '../base/ports.ts';
import { EvictionGate, type GatePorts } from './eviction-gate.ts';
import { followCopies, freeOldName, SetAside } from './set-aside.ts';

type Ports = GatePorts & Pick<DownloadPorts, 'trees' | 'folderRoots'>;

/** Implements `DataPlanePorts.guardReplaced`. */
export function guardReplaced(record: DownloadRecord, old: Candidate, ports: Ports): ReplacedFile {
  const gate = new EvictionGate(ports);
  // The download has all its pieces, and finishes even if the trackers do not answer.
  const mayDestroy = async (): Promise<boolean> =>
    (await gate.refusalOf(old).then((refusal) => refusal === null, nullOn())) ?? false;
  return {
    mayDestroy,
    setAside: () => withDownloadDirectory(record, async (place) => keep(record, old, place.root, ports)),
    [Symbol.dispose]: () => gate[Symbol.dispose](),
  };
}

/** @param directory the destination's directory, through its handle. @returns the copy's new path. */
function keep({ destination, placement }: DownloadRecord, old: Candidate, directory: string, ports: Ports): string {
  const root = placement.root ?? dirname(destination);
  const source = `${directory}/${basename(destination)}`;
  const aside = new SetAside(root, { ...ports, force: false });
  if (placement.root || aside.isInFolder) {
    const place = placement.root ? getOrInsert(ports.trees.asides, root, () => aside) : aside;
    return place.keepLastCopy(relative(root, destination).replaceAll(sep, '/'), source, old);
  }

  const kept = freeOldName(destination);
  renameSync(source, `${directory}/${basename(kept)}`);
  followCopies(old, { path: kept }, ports.shares);
  return kept;
}
