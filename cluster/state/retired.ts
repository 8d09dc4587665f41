// Mutators of the state, as those in state.ts: a file moves between its group's list and the retired versions.
import { metadataSizeOf } from './limits.ts';
import { type File, fileList, NO_FILES } from './records.ts';
import type { State } from './state.ts';

/** The group lists it no more, but it and who has it are remembered. @param removed the file left the group with it. */
export function retireFile(state: State, file: File, removed: boolean): void {
  const { files } = file.group;
  state.witness?.listChanging(files);
  reshelve(state, file, () => {
    files.delete(file.name);
    state.fileCount--;
    file.publisher.retiredBytes += metadataSizeOf(file.content);
    file.retired = retirementOf(state, file);
    file.retiredAt = state.now;
    file.removed = removed;
    state.retired.insert(file, file);
  });
}

/** The log index, or the next free number above it: one commit may retire several versions of a name. */
function retirementOf(state: State, { group, name }: File): number {
  let retired = state.index;
  for (const other of state.retired.values({ group, name, retired })) {
    if (other.group !== group || other.name !== name) break;
    retired = other.retired + 1;
  }
  return retired;
}

/** A current or retired version gets a name that has no versions of another file. */
export function renameFile(state: State, file: File, name: string, hidden: boolean): void {
  const { files } = file.group;
  state.witness?.listChanging(files);
  reshelve(state, file, () => {
    if (file.retired === 0) files.delete(file.name);
    else state.retired.delete(file);
    file.name = name;
    file.hidden = hidden;
    if (file.retired === 0) files.insert(name, file);
    else state.retired.insert(file, file);
  });
}

export function changeFile(
  state: State,
  file: File,
  change: Partial<Pick<File, 'began' | 'mtime' | 'executable'>>,
): void {
  state.changing(file);
  Object.assign(file, change);
  state.came(file);
}

/** Listed again, as the version that it was; the name is free. */
export function unretireFile(state: State, file: File): void {
  const { group } = file;
  if (group.files === NO_FILES) group.files = fileList();
  state.witness?.listChanging(group.files);
  reshelve(state, file, () => {
    state.retired.delete(file);
    file.retired = 0;
    file.retiredAt = 0;
    file.removed = false;
    group.files.insert(file.name, file);
    state.fileCount++;
    file.publisher.retiredBytes -= metadataSizeOf(file.content);
  });
}

/** Whether it is the last of what was removed from under its name: an earlier version like others once a newer one follows. */
export function setRemoved(state: State, file: File, removed: boolean): void {
  state.changing(file);
  file.removed = removed;
  state.came(file);
}

/** Another file was removed from under this name before: its versions count on from there. */
export function renumber(state: State, file: File, version: number): void {
  state.changing(file);
  file.version = version;
  state.came(file);
}

export function addRetired(state: State, file: File): void {
  state.retired.insert(file, file);
  state.countManifest(file, 1);
  state.came(file);
}

/** A retired version is forgotten, with who had it. */
export function forgetFile(state: State, file: File): void {
  for (const { daemon } of file.sharers.values()) state.removeShare(file, daemon);
  state.changing(file);
  state.retired.delete(file);
  state.countManifest(file, -1);
}

/** Changes a file's key, which is its name and whether it is retired: its row, those of its shares, and their order change with it. */
function reshelve(state: State, file: File, move: () => void): void {
  state.witness?.sharersChanging(file);
  state.hashSharers(file, -1);
  state.changing(file);
  const wasListed = file.retired === 0;
  const contents = file.group.tree?.contents;
  contents?.delete(file);
  move();
  contents?.insert(file, file);
  state.came(file);
  state.hashSharers(file, 1);
  const listed = Number(file.retired === 0) - Number(wasListed);
  if (listed !== 0) for (const { daemon } of file.sharers.values()) daemon.user.shareCount += listed;
}

/** Its publisher has room at the trackers for so much. */
export function charge({ publisher, content, retired }: File, by: 1 | -1): void {
  const bytes = by * metadataSizeOf(content);
  publisher.metadataBytes += bytes;
  if (retired > 0) publisher.retiredBytes += bytes;
}
