// Work that may be too much for one command. The command that causes it starts a job and does its first part. While
// jobs remain, the leader logs `expire`, and each of those commands continues the job whose turn it is (job-runner.ts).
// Progress is counted in rows, never in time, so all trackers stop at the same row.
import { type Compare, compareText, SortedList } from '../base/sorted-list.ts';
import type { Row } from '../storage/content-hash.ts';
import { StateRecord } from '../storage/record-storage.ts';
import { TABLE } from './records.ts';
import type { State } from './state.ts';

export const JOB_KINDS = [
  'orphans',
  'bequeath',
  'erase',
  'sweep',
  'expire',
  'quota',
  'unpin',
  'thin',
  'hold',
  'release',
] as const;

/** There is one job at most for each key. */
export interface JobKey {
  readonly kind: (typeof JOB_KINDS)[number];
  /** The number of its group; 0 for none. */
  readonly tree: number;
  /** A user id, a place, or a content with a daemon, if the kind needs one. */
  readonly subject: string;
}

/** Resumable work of the state machine that may be too large for one command. */
export class Job extends StateRecord implements JobKey {
  readonly kind: JobKey['kind'];
  readonly tree: number;
  readonly subject: string;
  /** The user to whom its changes are attributed. */
  by = '';
  /** For expiry: the log index through which history ends. */
  until = 0;
  /** The position at which the job resumes, as JSON; '' at the start. */
  cursor = '';
  /** The log index of its start or its last step. */
  turn = 0;

  constructor({ kind, tree, subject }: JobKey) {
    super();
    this.kind = kind;
    this.tree = tree;
    this.subject = subject;
  }

  position<T>(start: T): T {
    return this.cursor === '' ? start : (JSON.parse(this.cursor) as T);
  }

  setPosition(position: unknown): void {
    this.cursor = JSON.stringify(position);
  }

  row(): Row {
    return [TABLE.job, this.kind, this.tree, this.subject, this.by, this.until, this.cursor, this.turn];
  }
}

const byKey: Compare<Job, JobKey> = (job, key) =>
  JOB_KINDS.indexOf(job.kind) - JOB_KINDS.indexOf(key.kind) ||
  job.tree - key.tree ||
  compareText(job.subject, key.subject);

/** The state machine's unfinished jobs, indexed by key and by the order in which they run. */
export class Jobs {
  readonly byKey = new SortedList<Job, JobKey>(byKey);
  readonly byTurn = new SortedList<Job, Job>((job, other) => job.turn - other.turn || byKey(job, other));
  /** The jobs that the current command has started. */
  readonly started: Job[] = [];

  get size(): number {
    return this.byKey.size;
  }
}

/** Starts a job, or starts it again from its beginning. */
export function startJob(state: State, key: JobKey, fields: Partial<Pick<Job, 'by' | 'until' | 'cursor'>> = {}): void {
  const running = state.jobs.byKey.get(key);
  if (running !== undefined) removeJob(state, running);
  const job = Object.assign(new Job(key), fields, { turn: state.index });
  addJob(state, job);
  state.jobs.started.push(job);
}

export function addJob({ jobs, records }: State, job: Job): void {
  jobs.byKey.insert(job, job);
  jobs.byTurn.insert(job, job);
  records.insert(job);
}

export function removeJob({ jobs, records }: State, job: Job): void {
  jobs.byKey.delete(job);
  jobs.byTurn.delete(job);
  records.delete(job);
}
