// Reads a group's events backwards, as changes to entries. An event has only the path at its time, so its entry is
// looked up in the tree's history. That pairs the two events of a rename, and shows whether the file was purged since.
import { fileNameOfPath, leafName, parentOf, pathOfFileName } from '../../../codec/group-path.ts';
import type { Activity } from '../../../codec/tracker/activity-rpc.ts';
import type { Actor } from '../log/types.ts';
import type { Entry } from '../model/entry.ts';
import { type EventKey, type HistoryEvent, subjectRevisionOf } from '../model/events.ts';
import type { Group } from '../model/records.ts';
import type { State } from '../model/state.ts';
import { type PathState, stateOf, stateOfPath } from '../tree/path-history.ts';
import { type GuestView, guestViewOf } from './guest-view.ts';
import { describeEvent } from './version-queries.ts';

/** The hex digits of a manifest's hash that tell two contents of one log entry apart. */
const CONTENT_TAG_LENGTH = 12;

/** A history event, resolved to the entry that it changed. */
export interface EntryActivity {
  readonly event: HistoryEvent;
  /** '' if the event concerns no entry. */
  readonly path: string;
  /** Of a rename: the old path. */
  readonly from: string | null;
  /** The entry after the change, or before its removal. Null if that is not known. */
  readonly subject: PathState | null;
}

export class ActivityReader {
  readonly #state: State;
  readonly #group: Group;
  readonly #guest: GuestView | null;
  readonly #events: Iterator<HistoryEvent, undefined>;
  /** Read from the table, and not yet examined. */
  readonly #ahead: HistoryEvent[] = [];
  #last: HistoryEvent | undefined;
  #examinedCount = 0;

  /** @param events newest first. */
  constructor(state: State, actor: Actor, group: Group, events: Iterator<HistoryEvent, undefined>) {
    this.#state = state;
    this.#group = group;
    this.#guest = guestViewOf(state, actor, group);
    this.#events = events;
  }

  /** The cursor for the next page; null at the end. */
  get next(): EventKey | null {
    return this.#last && this.#peek(0) ? keyOf(this.#last) : null;
  }

  /**
   * Yields the changes, newest first.
   * @param wants a filter on events. Only one of a rename's two events needs to pass.
   */
  *changes(examinedMax: number, wants: (event: HistoryEvent) => boolean): Generator<EntryActivity> {
    while (this.#examinedCount < examinedMax && this.#peek(0)) {
      const removal = this.#pairedRemoval();
      const event = this.#take();
      if (event.type === 'fetched') continue;
      const isWanted = wants(event);
      if (!isWanted && !(removal && wants(removal))) continue;
      const change = this.#changeOf(event, removal);
      if ((!isWanted && change.from === null) || this.#isPurged(change)) continue;
      if (this.#guest?.hidesPath(change.path, subjectRevisionOf(event))) continue;
      if (event.type === 'unlinked' && this.#guest?.hidesEvent(event)) continue;

      // To a guest, what was moved out of a hidden path is new.
      const isSourceHidden = change.from !== null && this.#guest?.hidesPath(change.from, event.log_index - 1);
      yield isSourceHidden ? { ...change, from: null } : change;
    }
  }

  describe(change: EntryActivity): Activity {
    const { event, path, from, subject } = change;
    const is_directory = subject?.kind === 'directory';
    const action = this.#state.events.actionOf(event)?.action;
    return {
      ...describeEvent(this.#state, this.#group.id, { ...event, file: fileNameOfPath(path) }),
      ...(is_directory && { version: null }),
      key: keyOf(event),
      renamed_from: from,
      present_path: this.#presentEntry(change)?.path ?? null,
      is_directory,
      ...(subject?.kind === 'file' && { content_tag: subject.content.slice(0, CONTENT_TAG_LENGTH) }),
      ...(action !== undefined && { action }),
    };
  }

  #changeOf(event: HistoryEvent, removal: HistoryEvent | undefined): EntryActivity {
    const { type, file, log_index: revision } = event;
    // Without a file, a row's version would be read as a number of files.
    if (type === 'purged') return { event: { ...event, version: 0 }, path: '', from: null, subject: null };
    if (file === '') return { event, path: '', from: null, subject: null };
    const path = pathOfFileName(file);
    const subject = this.#stateAt(path, subjectRevisionOf(event));
    const from = removal && pathOfFileName(removal.file);
    if (!from || !subject || this.#stateAt(from, revision - 1)?.id !== subject.id)
      return { event, path, from: null, subject };
    this.#take();
    const move = this.#outermostMove({ event, path, from, subject });
    // The move of a small directory has two events for each of its files.
    while (this.#isAtFileOf(move)) {
      this.#take();
      this.#take();
    }
    return move;
  }

  /** Returns the move of the outermost directory that carried this entry, or else the entry's own move. */
  #outermostMove(move: EntryActivity): EntryActivity {
    const { event } = move;
    const path = parentOf(move.path);
    const from = parentOf(move.from!);
    if (path === '' || from === '' || leafName(move.path) !== leafName(move.from!)) return move;
    const subject = this.#stateAt(path, event.log_index);
    const hasMoved = subject !== null && subject.id === this.#stateAt(from, event.log_index - 1)?.id;
    return hasMoved ? this.#outermostMove({ event, path, from, subject }) : move;
  }

  #isAtFileOf({ event, path, from }: EntryActivity): boolean {
    const removal = this.#pairedRemoval();
    if (removal?.log_index !== event.log_index) return false;
    const added = pathOfFileName(this.#peek(0)!.file);
    return added.startsWith(`${path}/`) && pathOfFileName(removal.file) === from + added.slice(path.length);
  }

  /** Returns the event after the next, if the two may form a rename. */
  #pairedRemoval(): HistoryEvent | undefined {
    const added = this.#peek(0);
    const removal = added?.type === 'published' ? this.#peek(1) : undefined;
    return removal?.type === 'removed' && removal.log_index === added!.log_index ? removal : undefined;
  }

  #stateAt(path: string, revision: number): PathState | null {
    const entry = this.#state.entries.at(this.#group, path);
    if (entry && entry.pathRevision <= revision) return stateOf(entry, path);
    return stateOfPath(this.#state, this.#group, path, revision);
  }

  /**
   * Returns the change's entry as it is now. A file that was restored before rules 13 has a new id, but continues its
   * name's versions.
   */
  #presentEntry({ event, path, subject }: EntryActivity): Entry | undefined {
    if (subject === null) return undefined;
    const { entries } = this.#state;
    const same = subject.entry ?? entries.withId(this.#group, subject.id);
    if (same) return same;
    const successor = entries.at(this.#group, path);
    return successor?.kind === 'file' && successor.origin <= event.version ? successor : undefined;
  }

  /**
   * Reports whether the change's entry was purged since. A purge deletes a file's spans under all of its names, so an
   * earlier event without a subject counts as purged.
   */
  #isPurged({ event, path, subject }: EntryActivity): boolean {
    const { entries, purges } = this.#state;
    const group = this.#group;
    if (path === '' || (group.tree?.purged ?? 0) < event.log_index) return false;
    if (subject === null) return true;
    if (subject.entry ?? entries.withId(group, subject.id)) return false;
    // The spans of a directory stay, and so may those from before a file came back from the Trash.
    return purges.timeOf(group, path) >= event.at || (subject.size > 0 && purges.hasContent(group, subject.content));
  }

  #peek(index: number): HistoryEvent | undefined {
    while (this.#ahead.length <= index) {
      const { value } = this.#events.next();
      if (value === undefined) break;
      this.#ahead.push(value);
    }
    return this.#ahead[index];
  }

  /** Consumes the next event, which `#peek` must have returned. */
  #take(): HistoryEvent {
    this.#examinedCount++;
    this.#last = this.#ahead.shift()!;
    return this.#last;
  }
}

function keyOf({ log_index, position }: EventKey): EventKey {
  return { log_index, position };
}
