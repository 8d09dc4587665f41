// Appends the log archive to a copy of a backup, which makes it a later backup. persistence/segment-choice.ts decides
// which entries; this file reads and writes them, and explains what stands in the way.
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { KIND_NAME, sha256 } from '../../codec/archive/checksum.ts';
import {
  decodeSegment,
  parseSegmentName,
  SEGMENT_BYTES_MAX,
  type Segment,
  type SegmentEntry,
  type SegmentName,
} from '../../codec/archive/segment.ts';
import { formatLogTime, type Until } from '../../codec/archive/until.ts';
import { closing } from '../../codec/closing.ts';
import { MtError } from '../../codec/errors.ts';
import { orNull } from '../../codec/or-null.ts';
import { withFileError } from '../../codec/system/files/file-error.ts';
import { attach } from '../persistence/attachments.ts';
import { openDatabase } from '../persistence/database.ts';
import { EventLog } from '../persistence/event-log.ts';
import type { ReadOnlyData } from '../persistence/read-only-data.ts';
import {
  type Choice,
  type ChoiceInput,
  chooseEntries,
  endsAround,
  type IntactSegment,
  type Obstacle,
  type Run,
  type UsableEnd,
  usableEnds,
} from '../persistence/segment-choice.ts';
import type { Entry } from '../raft/types.ts';
import { decodeCommand } from '../state/log/commands.ts';
import { withReadOnlyData } from './with-read-only-data.ts';

export interface LogRequest {
  /** Each has plain segments, or is the `--backup` directory that contains them. */
  readonly directories: readonly string[];
  readonly until: Until;
  /** Why another place could not be read, as a sentence without its full stop. */
  readonly unread?: string | undefined;
}

/** The segments of a backup's timeline, and the entries that a restore takes from them. */
export class LogPlan {
  /** Sentences about files that are not used. */
  readonly warnings: string[] = [];
  readonly #request: LogRequest;
  readonly #paths = new Map<IntactSegment, string>();
  readonly #input: ChoiceInput;
  readonly #choice: Choice;
  /** The lowest index of any segment's name. */
  readonly #archiveStart: number;

  /** Reads the backup and the segments, and changes nothing. @throws MtError */
  static read(backupFile: string, request: LogRequest): Promise<LogPlan> {
    return withReadOnlyData(backupFile, (trackerData) => new LogPlan(trackerData, request));
  }

  private constructor(trackerData: ReadOnlyData, request: LogRequest) {
    const { directories, until, unread } = request;
    const clusterId = trackerData.origin!.cluster_id;
    const commit = trackerData.commit();
    const damaged: SegmentName[] = [];
    let foreignCount = 0;
    const files = until.kind === 'backup' ? [] : directories.flatMap((path) => segmentFilesIn(path, clusterId));
    for (const file of files.filter(({ last }) => last >= commit)) {
      const segment = orNull(() => readSegment(file));
      if (segment === null) damaged.push(file);
      else if (segment.clusterId === clusterId) this.#paths.set(summaryOf(segment), file.path);
      else foreignCount++;
    }
    this.#archiveStart = files.reduce((lowest, { first }) => Math.min(lowest, first), Number.POSITIVE_INFINITY);
    if (foreignCount > 0) this.warnings.push(`Segments of another server's log are not used (${foreignCount}).`);

    const segments = [...this.#paths.keys()];
    this.#request = request;
    const uncommitted = uncommittedOf(trackerData);
    this.#input = { uncommitted, segments, damaged, hasUnreadPlace: !!unread, until, nowMs: Date.now() };
    this.#choice = chooseEntries(this.#input);
  }

  /** Whether the archive has an entry to append. */
  get hasEntries(): boolean {
    return this.#choice.entries.some(({ segment }) => segment !== null);
  }

  /** Why `until` is not reached, with the points that are; null if it is. */
  get refusal(): MtError | null {
    const { obstacle } = this.#choice;
    if (obstacle === null) return null;
    if (obstacle.kind === 'disorder') {
      const choices = choicesOf(endsAround(this.#input, obstacle.stops));
      const advice = `Nothing was changed. Name the segment at whose end to stop: ${choices}.`;
      return new MtError('INTEGRITY', this.#describe(obstacle), advice);
    }
    if (obstacle.kind === 'gap' && obstacle.index < this.#archiveStart) {
      const message = `The backup is older than the log archive: it ends at entry ${obstacle.index - 1}, and the log archive begins at entry ${this.#archiveStart}`;
      const advice = `Nothing was changed. Restore a newer backup or copy, which the log archive continues. To restore this one without the later changes, add --until backup.`;
      return new MtError('INTEGRITY', message, advice);
    }
    const code = obstacle.kind === 'unread' ? 'NEEDS_ATTENTION' : 'INTEGRITY';
    return new MtError(code, this.#describe(obstacle), this.adviceBefore());
  }

  /** Whether it is unclear where `until` stops, so that no part of the log can stand in for it. */
  get isAmbiguous(): boolean {
    return this.#choice.obstacle?.kind === 'disorder';
  }

  /** Lists the values of `--until` that work. @param index an entry that cannot be applied. */
  adviceBefore(index?: number): string {
    return `Nothing was changed. To restore without the later changes, add ${choicesOf(usableEnds(this.#input, index))}.`;
  }

  /**
   * Appends the chosen entries to a copy of the backup, and counts them as committed.
   * @throws MtError INTEGRITY if a segment has changed since it was read.
   */
  appendTo(copy: string): void {
    using db = closing(openDatabase(copy));
    const log = new EventLog(db);
    const hardState = log.records.read('hard_state')!;
    let { commit } = hardState;
    let segment: Segment | undefined;

    db.transaction(() => {
      for (const { index, chain, segment: source } of this.#choice.entries) {
        if (source === null) continue;
        commit = index;
        if (index <= log.lastIndex() && textOf(log.chainAt(index)) === chain) continue;
        if (segment?.name !== source.name) segment = readSegment({ name: source.name, path: this.#paths.get(source)! });
        log.truncateFrom(index);
        log.append([logEntryOf(segment.entries[index - segment.first]!)]);
        if (textOf(log.chainAt(index)) !== chain)
          throw new MtError('INTEGRITY', `The log segment ${source.name} has changed during the restore`);
      }
      const term = Math.max(hardState.term, log.term(log.lastIndex()) ?? 0);
      log.records.write('hard_state', { ...hardState, term, commit });
    })();
    // A backup is one file.
    db.pragma('journal_mode = DELETE');
  }

  #describe(obstacle: Obstacle): string {
    switch (obstacle.kind) {
      case 'gap':
        return `The log archive has a gap: entry ${obstacle.index} is missing or damaged`;
      case 'histories':
        return `The log archive has two histories, which differ at entry ${obstacle.index}`;
      case 'disorder':
        return `The log's times are out of order at entry ${obstacle.index} (${formatLogTime(obstacle.atMs)}), as after a wrong clock, so a time cannot say where to stop`;
      case 'unread':
        return `The log archive may have later changes, and cannot be read: ${this.#request.unread}`;
      case 'unusable':
        return 'The segment of --until is missing or damaged, is older than the backup, or does not continue it';
    }
  }
}

function choicesOf(ends: readonly UsableEnd[]): string {
  const named = ends.map(
    ({ name, atMs }) => `--until ${name} (${atMs === null ? 'the time of the backup' : formatLogTime(atMs)})`,
  );
  return [...named, '--until backup'].join(', or ');
}

type SegmentFile = SegmentName & { readonly path: string };

/** Lists the files with a segment's name, also those in the subdirectory that `mt server` names after the cluster. */
function segmentFilesIn(directory: string, clusterId: string): SegmentFile[] {
  const names = withFileError(
    `The log archive in ${directory} cannot be read`,
    () => readdirSync(directory),
    directory,
  );
  return names.sort().flatMap((name) => {
    const path = join(directory, name);
    if (name.endsWith(`-${clusterId.slice(0, 8)}.log`)) return segmentFilesIn(path, clusterId);
    const parsed = parseSegmentName(name);
    return parsed ? { ...parsed, path } : [];
  });
}

function readSegment({ name, path }: Pick<SegmentFile, 'name' | 'path'>): Segment {
  const stats = statSync(path);
  if (stats.isFile() && stats.size <= SEGMENT_BYTES_MAX) return decodeSegment(name, readFileSync(path));
  throw new MtError('INTEGRITY', `${path} is no log segment`);
}

function summaryOf({ name, first, previousChain, entries }: Segment): IntactSegment {
  return { name, first, previousChain: textOf(previousChain), entries: entries.map(runEntryOf) };
}

function uncommittedOf(trackerData: ReadOnlyData): Run {
  const { log } = trackerData;
  const first = trackerData.commit() + 1;
  const entries = Array.from(log.rows(first, log.lastIndex() + 1), runEntryOf);
  return { first, previousChain: textOf(log.chainAt(first - 1)), entries };
}

function runEntryOf(entry: { chain: Uint8Array; kind: number; data: Uint8Array }): Run['entries'][number] {
  const atMs = KIND_NAME[entry.kind] === 'command' ? orNull(() => decodeCommand(entry.data).at) : null;
  return { chain: textOf(entry.chain), atMs };
}

function logEntryOf({ index, term, kind, data, attachment }: SegmentEntry): Entry {
  if (attachment) attach(data, { hash: sha256(attachment), bytes: attachment });
  return { index, term, kind: KIND_NAME[kind]!, data, sizeBytes: data.length + (attachment?.length ?? 0) };
}

function textOf(chain: Uint8Array): string {
  return Buffer.from(chain).toString('base64');
}
