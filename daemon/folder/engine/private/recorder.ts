// Keeps the record of private paths (rules/private-record.ts) equal to the folder's marks, and marks the paths of a
// record that another database has written. Those entries wait for confirmation. No rule is inherited, because the
// directory may be a colleague's copy.

import { join, leafName, parentOf } from '../../../../codec/group-path.ts';
import { getOrInsert } from '../../../../codec/maps.ts';
import { orNull } from '../../../../codec/or-null.ts';
import { GITIGNORE_DIRECTIVE } from '../../../../codec/tracker/tree-rpc.ts';
import { isErrno } from '../../../base/system/disk-error.ts';
import { MESSAGES } from '../../core/messages.ts';
import { fixedRuleOf } from '../../rules/ignore.ts';
import {
  atRoot,
  groupsIn,
  type PrivateRecord,
  privateRecordPath,
  type RecordedDirectory,
  readPrivateRecord,
} from '../../rules/private-record.ts';
import type { FolderContext } from '../base/folder-context.ts';
import type { Crossings } from './crossings.ts';
import type { Exclusions } from './exclusions.ts';
import { isEntryName, mergeMarks, type PrivateMark, UNREAD, unreadMark } from './mark.ts';
import type { MarkTable } from './mark-table.ts';
import type { WaitingEntries } from './waiting-entries.ts';

export class Recorder {
  readonly #workspace: FolderContext;
  readonly #table: MarkTable;
  readonly #crossings: Crossings;
  readonly #waiting: WaitingEntries;
  /** The stamp of the group's record when it was last read or written. */
  #stamp: string | undefined;
  /** The `#version` that the record is known to have. */
  #savedVersion: string | undefined;
  /** The record is another folder's, and this one has not taken over its paths. */
  #isForeign = false;

  constructor(workspace: FolderContext, { privateFiles, crossings }: Exclusions, waiting: WaitingEntries) {
    this.#workspace = workspace;
    this.#table = privateFiles.table;
    this.#crossings = crossings;
    this.#waiting = waiting;
  }

  /** Whether `save` has nothing to write. */
  get isSaved(): boolean {
    return !this.#workspace.hasMarker || this.#isForeign || this.#version() === this.#savedVersion;
  }

  /** Has the record read again, as after a rollback. */
  reload(): void {
    this.#stamp = undefined;
  }

  /**
   * Marks the paths of the records that other databases have left. The group's own record may arrive at any time, with
   * a backup that is copied into the running folder.
   * @returns whether the folder must be scanned again.
   */
  adopt(): boolean {
    const { db, disk, hasMarker, isActive, record } = this.#workspace;
    const isStarting = isActive && record.mode !== 'receive' && db.progress.isRootNew === true;
    const stamp = hasMarker ? this.#readStamp() : '';
    const isChanged = hasMarker && (stamp !== this.#stamp || (this.#isForeign && isActive));
    const { changeCount } = this.#table;

    for (const groupId of isStarting ? groupsIn(disk) : isChanged ? [record.groupId] : []) {
      const found = readPrivateRecord(disk, groupId);
      // A database from a backup lacks the later marks of its own folder.
      const isForeign = found !== null && (found.folder !== record.id || db.progress.firstScan === 'restored');
      if (isForeign && isActive) this.#mark(found, groupId);
      if (groupId === record.groupId) this.#isForeign = isForeign && !isActive;
    }
    if (isChanged) this.#savedVersion = undefined;
    this.#stamp = stamp;
    return this.#table.changeCount !== changeCount;
  }

  /**
   * Writes the record if it is outdated. A disk that refuses that must not stop the folder, so the next round retries.
   * @param checkpoint stores the adopted marks, before the record that they came from is replaced.
   */
  async save(checkpoint: () => Promise<void>): Promise<void> {
    if (this.isSaved) return;
    const { disk, record } = this.#workspace;
    const version = this.#version();
    const directories = this.#directories();
    const bytes = Buffer.from(JSON.stringify({ folder: record.id, directories } satisfies PrivateRecord));
    const path = privateRecordPath(record.groupId);
    const isSaved =
      this.#stamp === '' ? directories.length === 0 : orNull(() => bytes.equals(disk.read(path))) === true;

    if (!isSaved) await checkpoint();
    try {
      if (!isSaved && !(await this.#replace(path, bytes))) return;
      this.#savedVersion = version;
    } catch (error) {
      if (!isErrno(error)) throw error;
    }
  }

  /** @returns false if another record has arrived since `adopt`. */
  async #replace(path: string, bytes: Uint8Array): Promise<boolean> {
    const { disk } = this.#workspace;
    const temporary = `${path}-new`;
    if (disk.stat(temporary)) disk.unlink(temporary);
    disk.write(temporary, bytes);
    await disk.flush([temporary], []);
    if (this.#readStamp() !== this.#stamp) return false;
    disk.rename(temporary, path);
    this.#stamp = this.#readStamp();
    await disk.flush([], [parentOf(path)]);
    return true;
  }

  /** @returns '' if there is no record. */
  #readStamp(): string {
    const stat = this.#workspace.disk.stat(privateRecordPath(this.#workspace.record.groupId));
    return stat ? `${stat.inode} ${stat.size} ${stat.mtime}` : '';
  }

  /** Returns a text that changes whenever the record's content may. */
  #version(): string {
    const { stoppedChangeCount } = this.#workspace.trees.withdrawals;
    const counts = [this.#table, this.#crossings, this.#waiting].map(({ changeCount }) => changeCount);
    return JSON.stringify([counts, stoppedChangeCount, this.#ownRules()]);
  }

  /** The rules that only this daemon knows. They cover the files that are created after its last scan. */
  #ownRules(): string[] {
    const { record, db } = this.#workspace;
    const rules = [...record.localRules, ...(db.progress.keptRules ?? []).flat()];
    return rules.filter((rule) => !rule.startsWith('!') && rule !== GITIGNORE_DIRECTIVE);
  }

  #directories(): RecordedDirectory[] {
    const directories = [atRoot(this.#ownRules())];
    for (const { path, identity, marks } of this.#table.places()) {
      if (fixedRuleOf(path)) continue;
      const entries = [...marks].filter(([name]) => isEntryName(name));
      const names = entries.map(([name, { isDirectory }]) => (isDirectory ? `${name}/` : name));
      const patterns = (marks.get(UNREAD)?.patterns ?? []).map(({ pattern, parent }) => ({ pattern, parent }));
      directories.push({ path, identity, names, patterns });
    }

    const { trees } = this.#workspace;
    const waiting = new Map<string, RecordedDirectory>();
    for (const path of [...this.#waiting.paths(), ...trees.withdrawals.stopped]) {
      const isDirectory = ['directory', 'bundle'].includes(trees.get(path).local?.kind ?? '');
      const { names } = getOrInsert(waiting, parentOf(path), () => ({ ...atRoot([]), path: parentOf(path) }));
      names.push(isDirectory ? `${leafName(path)}/` : leafName(path));
    }
    const ignored = this.#crossings.markedDirectories.map((directory) => ({ ...directory, names: [], patterns: [] }));
    return [...[...directories, ...waiting.values()].filter(hasEntries), ...ignored];
  }

  /** Marks a record's entries. A pattern that is a local rule here too needs no mark. */
  #mark({ directories }: PrivateRecord, groupId: string): void {
    const isOwnGroup = groupId === this.#workspace.record.groupId;
    const ownRules = isOwnGroup ? this.#ownRules() : [];
    const reason = { rule: MESSAGES.recordedRule, ...(!isOwnGroup && { groupId }) };

    for (const { path: directory, identity, names, patterns } of directories) {
      if (identity && !hasEntries({ names, patterns })) this.#crossings.onRecorded(directory, identity);
      const add = (name: string, mark: PrivateMark): void => {
        const path = join(directory, name);
        this.#table.set(path, mergeMarks(this.#table.at(path), mark), identity);
      };
      for (const name of names) add(name.replace(/\/$/, ''), { ...reason, isDirectory: name.endsWith('/') });
      const unknown = patterns.filter(({ pattern, parent }) => parent !== directory || !ownRules.includes(pattern));
      if (unknown.length > 0) add(UNREAD, unreadMark(unknown.map((unread) => ({ ...reason, ...unread }))));
    }
  }
}

function hasEntries({ names, patterns }: Pick<RecordedDirectory, 'names' | 'patterns'>): boolean {
  return names.length + patterns.length > 0;
}
