// Hands single shares over to the folder in which their files are stored, so that each file has one owner. It upgrades
// the syncs, watches and keepers of release 0.2.0, and takes what upload_file and download_file share inside a folder.
//
// The folder's database is written first, and the registry forgets the share afterwards. No round runs between the two,
// so after a crash the same shares are imported again. The trackers are not notified: the same daemon still holds the
// same content.

import { leafName, parentOf, pathOfFileName } from '../../../../codec/group-path.ts';
import { hexOf } from '../../../base/system/hex.ts';
import type { EarlierCopy } from '../../../storage/database/earlier-copy-table.ts';
import type { ShareRecord } from '../../../storage/database/share-table.ts';
import type { Shares } from '../../../transfers/shares/registry.ts';
import { assumedRemote, IMPORTED, isSame, type Local, type Marks, NO_LOCAL, stopStamp } from '../../core/entries.ts';
import { diskPathWithin } from '../../disk/root.ts';
import { RootChanged } from '../../ports/disk.ts';
import type { Rules } from '../../rules/ignore.ts';
import type { StoppedFile } from '../../rules/settings.ts';
import type { Deps } from '../round/deps.ts';
import type { Loop } from '../round/loop.ts';
import type { Scanner } from '../scan/scanner.ts';
import type { Workspace } from '../workspace/workspace.ts';

/** Shares in one transaction of each database. */
const PAGE_SHARES = 1_000;

type Single = ShareRecord | EarlierCopy;

interface ImportDeps extends Deps {
  readonly rules: Rules;
  readonly shares: Shares;
}

export class Importer {
  readonly #loop: Loop;
  #isDue = true;

  constructor(loop: Loop) {
    this.#loop = loop;
  }

  /** Requests an import before the next round. */
  request(): void {
    this.#isDue = true;
  }

  /** Imports the pending single shares. Runs before each round. */
  async run(): Promise<void> {
    const loop = this.#loop;
    const { workspace } = loop;
    const { singles } = workspace.ports;
    if (!singles || !this.#isDue || !workspace.isActive) return;
    this.#isDue = false;
    // The first import needs no disk, and the round reports why it cannot be opened.
    await workspace.disk.open().catch(() => {});
    try {
      if (await importShares(loop, { ...loop.deps, rules: workspace.rules(), shares: singles.shares })) this.request();
      const stopped = singles.stopped();
      if (stopped.length === 0) return;
      await loop.transact(() => importStopped(workspace, stopped));
      singles.forgetStopped();
    } catch (error) {
      this.request();
      if (!(error instanceof RootChanged)) throw error;
    }
  }
}

/**
 * Imports the single shares inside the folder. Ignored files stay single shares.
 * @returns whether shares remain that a later call can take.
 * @throws RootChanged
 */
async function importShares(loop: Loop, deps: ImportDeps): Promise<boolean> {
  const { workspace, shares } = deps;
  const isInside = ({ groupId, path }: Single): boolean =>
    groupId === workspace.groupId && diskPathWithin(workspace.record.path, path) !== null;
  // Earlier versions come first, so that the current one becomes the base where both name a path.
  const singles = [...shares.versions.of(workspace.groupId), ...shares.records()].filter(isInside);
  let isWaiting = false;
  for (let from = 0; from < singles.length; from += PAGE_SHARES) {
    const page = singles.slice(from, from + PAGE_SHARES);
    const outcomes = await loop.transact(() => page.map((single) => take(deps, single)));
    const taken = page.filter((_, index) => outcomes[index] === 'taken');
    await shares.handOverInside(taken, workspace.signal);
    isWaiting ||= outcomes.includes('later');
    await workspace.pause();
  }
  return isWaiting;
}

/** Imports the files that a user stopped sharing in release 0.2.0. They stay unshared until they change. */
function importStopped(workspace: Workspace, files: readonly StoppedFile[]): void {
  for (const { diskPath, size, mtime } of files) {
    if (workspace.trees.get(diskPath.normalize()).base) continue;
    const stopped = stopStamp(mtime === '0' ? NO_LOCAL : { ...NO_LOCAL, size, mtime });
    place(workspace, diskPath, NO_LOCAL, { stopped });
  }
}

function take({ workspace, scanner, rules, shares }: ImportDeps, single: Single): 'taken' | 'left' | 'later' {
  const diskPath = diskPathWithin(workspace.record.path, single.path)!;
  const path = diskPath.normalize();
  const isArchived = workspace.hasMarker && parentOf(diskPath) === workspace.archiveDirectory;
  if (!isArchived && rules.ignoredBy(path, single.tree !== null) !== null) return 'left';
  // The registry reports the share again when the trackers have acknowledged it. An earlier copy of the same content
  // waits too, since taking it would end the upload.
  if (shares.shareOf(single)?.published === false) return 'left';

  const local = importedEntry(single);
  if (!isArchived && path !== pathOfFileName(single.fileName)) {
    // The file was shared under another name. The folder serves it under that one too, once it has published it.
    if (workspace.record.mode === 'receive') return 'left';
    const row = workspace.trees.get(path);
    if (row.state === 'synced' && isSame(row.base?.local, local)) return 'taken';
    return !row.base || isSame(row.base.local, local) ? 'later' : 'left';
  }

  // The file may be an edit that the group never received, so it must not become a base.
  if (!isArchived && 'isUnanswered' in single && single.isUnanswered) return 'taken';
  const manifest = shares.contentOf(single);
  if (!manifest) return 'later';

  workspace.contents.put(local.content, manifest, single.tree);
  workspace.contents.claim(local.content);
  // Only an upload records the group that it was published for.
  if (!isArchived && single.groupMadeAt) workspace.contents.markUploaded(local.content);
  if (isArchived) addArchived(workspace, leafName(diskPath), single, local);
  else addBase(workspace, scanner, diskPath, local);
  return 'taken';
}

function importedEntry({ manifestHash, tree, inode, sizeBytes, mtimeNs }: Single): Local {
  const stamp = { inode: String(inode), size: sizeBytes, mtime: String(mtimeNs), ctime: IMPORTED };
  return { ...NO_LOCAL, kind: tree ? 'bundle' : 'file', content: hexOf(manifestHash), ...stamp };
}

function addArchived(workspace: Workspace, name: string, single: Single, local: Local): void {
  const isCopy = 'addedAtMs' in single;
  workspace.archived.put({
    name,
    path: pathOfFileName(single.fileName),
    local,
    isVerified: false,
    archivedAtMs: isCopy ? single.addedAtMs : workspace.clock.wallMs(),
    disposition: isCopy && single.isUnanswered ? 'unreceived' : 'retired',
  });
}

function addBase(workspace: Workspace, scanner: Scanner, diskPath: string, imported: Local): void {
  const mayStat = imported.kind === 'bundle' && workspace.db.progress.revision > 0;
  const local = mayStat ? { ...imported, birth: workspace.disk.stat(diskPath)?.birth ?? '' } : imported;
  const path = diskPath.normalize();
  scanner.request(path);
  const { base, marks } = workspace.trees.get(path);
  if (isSame(base?.local, local) && !marks.stopped) return;
  // Only a scan clears the rows below a directory that has become a bundle.
  const seen = workspace.trees.hasChildren(path) ? NO_LOCAL : local;
  // Before a receiving folder replaces or removes the file, the trackers confirm that they know its version.
  place(workspace, diskPath, seen, workspace.record.mode === 'send' ? {} : { unverified: true });
  workspace.trees.update(path, { base: { local, remote: assumedRemote(local) } });
  // A download may not be durable yet. Before the first round, the disk may be absent.
  if (workspace.db.progress.revision > 0) workspace.relyOn(diskPath, local.kind === 'file');
}

/**
 * Adds a local entry that no scan has seen. Its ancestors get one too, or the scanner would not notice that they are
 * missing.
 */
function place(workspace: Workspace, diskPath: string, local: Local, marks: Marks): void {
  const { trees } = workspace;
  const path = diskPath.normalize();
  const name = leafName(diskPath);
  const parent = parentOf(diskPath);
  if (parent !== '' && !trees.get(parent.normalize()).local) place(workspace, parent, NO_LOCAL, {});
  const spelling = name === leafName(path) ? undefined : name;
  trees.update(path, { local, marks: { ...marks, spelling }, problem: null, state: 'dirty' });
}
