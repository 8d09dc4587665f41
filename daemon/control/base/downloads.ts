// What the handlers of `download_file`, `download_subdirectory` and `download_snapshot` share.

import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { PublicationEvent, SourceRow } from '../../../codec/control/download-fields.ts';
import { MtError, nullOn } from '../../../codec/errors.ts';
import { pathOfFileName } from '../../../codec/group-path.ts';
import { orNull } from '../../../codec/or-null.ts';
import { pathWithin } from '../../folder/disk/root.ts';
import { markerPath, PRIVATE_DIRECTORY } from '../../folder/rules/ignore.ts';
import { type FolderRecord, isReceiver } from '../../folder/rules/settings.ts';
import { SourceTally } from '../../network/flow/source-tally.ts';
import { statOrNull } from '../../tree-downloads/base/inspect.ts';
import type { DownloadPorts } from '../../tree-downloads/base/ports.ts';
import { type ControlContext, callOptions } from './context.ts';
import { pathOfCopy } from './local-copy.ts';

export async function downloadPortsOf(
  context: ControlContext,
  request: { group_id: string; is_named?: boolean | undefined; timeout_ms?: number | undefined },
  signal: AbortSignal,
): Promise<DownloadPorts> {
  const { client, copies, shares, hasher, trees, folders } = context;
  const groupId = request.group_id;
  // A folder that could not be started publishes later.
  const unstarted = await folders.unstarted();
  const records = unstarted?.records ?? (await folders.active()).map(({ record }) => record);
  return {
    groupId,
    client,
    copies,
    shares,
    hasher,
    trees,
    signal,
    transfers: context.dataPlane,
    tally: new SourceTally(),
    wait: callOptions(request, signal),
    dataDir: context.about.dataDir,
    folderRoots: records.map(({ path }) => path),
    requireIntended: (path) => {
      if (request.is_named === false) requireNoForeignFolder(path, groupId, records);
    },
    isPlaceInFolder: (fileName, path) => {
      const asPath = pathOfFileName(fileName);
      const receiver = records.find((record) => record.groupId === groupId && isReceiver(record));
      if (!receiver || pathWithin(receiver.path, path) !== asPath) return false;
      // Only a running folder knows which paths it ignores.
      return unstarted !== null || folders.owns(groupId, path, asPath);
    },
    pathOfCopy: (fileName) => pathOfCopy(context, { groupId, fileName }),
  };
}

/** Refuses a path inside or around a folder that could publish the download in another group. */
function requireNoForeignFolder(path: string, groupId: string, records: readonly FolderRecord[]): void {
  const overlaps = (root: string): boolean =>
    root === path || Boolean(pathWithin(root, path) ?? pathWithin(path, root));
  const folders = records.filter((record) => record.mode !== 'receive' && overlaps(record.path));
  const groups = folders.map((record) => record.groupId);

  // Only their markers reveal the folders of other accounts and daemons.
  for (let root = path; root !== dirname(root); root = dirname(root))
    if (!records.some((record) => record.path === root)) groups.push(...groupsMarkedIn(root));

  const other = groups.find((group) => group !== groupId);
  if (other === undefined) return;
  throw new MtError(
    'USAGE',
    `A download to ${path} would write into a folder of ${other}, whose members would get it`,
    'Name a destination outside that folder. To publish it there, name this one.',
  );
}

function groupsMarkedIn(root: string): string[] {
  const namesIn = (path: string): string[] => orNull(() => readdirSync(join(root, path))) ?? [];
  return namesIn(PRIVATE_DIRECTORY).filter((group) => {
    const directory = `${PRIVATE_DIRECTORY}/${group}`;
    return namesIn(directory).some((name) => `${directory}/${name}`.startsWith(markerPath(group, '')));
  });
}

type SourcesField = { sources?: SourceRow[] };

/** Returns the functions that give the field `sources` of a call's events, and of its result. */
export function sourcesOfCall(
  { sourceNames }: ControlContext,
  { tally }: DownloadPorts,
): { now(): SourcesField; atEnd(): Promise<SourcesField> } {
  // The query runs beside the transfer, so that the result need not wait for it.
  void sourceNames.refresh();
  return {
    now: () => sourceNames.field(tally.rows()),
    atEnd: async () => {
      const rows = tally.rows().filter(({ bytes, rejected_pieces }) => bytes + rejected_pieces > 0);
      if (rows.length > 0) await sourceNames.refresh();
      return sourceNames.field(rows.map((row) => ({ ...row, rate: 0 })));
    },
  };
}

/**
 * Returns a function that gives the warning for a destination (absolute, without symlinks) that a folder publishes.
 * With `warns_early`, it emits the warning once instead: a run that fails has no result, and may have written files.
 * @param isExpected reports whether a path in a group needs no warning.
 */
export async function publicationWarner(
  { folders }: ControlContext,
  caller: { warns_early?: boolean | undefined; emit(event: PublicationEvent): void },
  isExpected: (groupId: string, path: string) => boolean = () => false,
): Promise<(destination: string) => string | null> {
  const active = (await folders.active().catch(nullOn())) ?? [];
  let hasEmitted = false;
  return (destination) => {
    const groups = new Set<string>();
    for (const { record, view } of active) {
      const path = destination === record.path ? '' : pathWithin(record.path, destination);
      if (path === null || record.mode === 'receive' || isExpected(record.groupId, path)) continue;
      const isDirectory = orNull(() => statOrNull(destination))?.isDirectory() ?? false;
      if (path === '' || view.rules().ignoredBy(path, isDirectory) === null) groups.add(record.groupId);
    }
    if (groups.size === 0) return null;

    const publication = `${destination} is inside a folder of ${[...groups].join(' and ')}, so it will be published there.`;
    if (!caller.warns_early) return publication;
    if (!hasEmitted) caller.emit({ publication });
    hasEmitted = true;
    return null;
  };
}
