// Knows which programs read the drive. A crawler would fetch whole groups that nobody has opened.
import { isDeepStrictEqual } from 'node:util';
import { LRUCache } from 'lru-cache';
import { getOrInsert } from '../../codec/maps.ts';
import type { CommandLine } from '../../codec/system/process/program-name.ts';
import { type Destination, destinationOf, isCopier } from './self-copy.ts';

/**
 * The indexers of GNOME, KDE and Recoll, and thumbnailers. The kernel cuts a name after 15 bytes, as in
 * `gdk-pixbuf-thum`.
 */
const INDEXER = /^(tracker-(extract|miner)|localsearch|baloo_file|recollindex|tumblerd)|thumbnail|^(?=.{15}$).*-thu/;
/** A program that reads this much in one window is reported. */
const HEAVY = { bytes: 1e9, files: 200, windowMs: 60_000 };
/** A thread's name is looked up again after this time, because it may have started another program. */
const NAME_TTL_MS = 100;

/** What the system knows about a thread. */
export interface Threads {
  programOf(threadId: number): string;
  commandLineOf(threadId: number): CommandLine | null;
}

interface Usage {
  readonly sinceMs: number;
  readonly files: Set<number>;
  bytes: number;
}

export function isIndexer(program: string): boolean {
  return INDEXER.test(program);
}

export function heavyReaderText(program: string): string {
  const who = program === '' ? 'A program' : `The program ${program}`;
  return `${who} has read over 1 GB from more than ${HEAVY.files} files of the drive. If it is a backup or a search, exclude the drive from it.`;
}

export class Programs {
  readonly #threads: Threads;
  readonly #names: LRUCache<number, string>;
  readonly #usage = new LRUCache<string, Usage>({ max: 100 });
  readonly #reported = new Set<string>();
  readonly #onHeavyReader: (program: string) => void;
  /** A command line with thousands of files is parsed once, and not for each of them. */
  #lastCopy: { readonly commandLine: CommandLine; readonly destination: Destination | null } | null = null;

  /** @param onHeavyReader is called once for each program. */
  constructor(threads: Threads, onHeavyReader: (program: string) => void) {
    this.#threads = threads;
    this.#names = new LRUCache({ max: 100, ttl: NAME_TTL_MS, ttlResolution: 0, memoMethod: threads.programOf });
    this.#onHeavyReader = onHeavyReader;
  }

  nameOf(threadId: number): string {
    return this.#names.memo(threadId);
  }

  /** Returns where a thread copies to; null unless its program is one that overwrites before it reads. */
  destinationOf(threadId: number): Destination | null {
    // The cached name may be that of the shell, which has just become the program.
    const program = this.#threads.programOf(threadId);
    const commandLine = isCopier(program) ? this.#threads.commandLineOf(threadId) : null;
    if (!commandLine) return null;
    if (!isDeepStrictEqual(commandLine, this.#lastCopy?.commandLine))
      this.#lastCopy = { commandLine, destination: destinationOf(program, commandLine) };
    return this.#lastCopy!.destination;
  }

  onRead(program: string, { nodeId, size }: { nodeId: number; size: number }, nowMs = performance.now()): void {
    if (this.#reported.has(program)) return;
    if (nowMs - (this.#usage.get(program)?.sinceMs ?? nowMs) > HEAVY.windowMs) this.#usage.delete(program);
    const usage = getOrInsert<string, Usage>(this.#usage, program, () => ({
      sinceMs: nowMs,
      files: new Set<number>(),
      bytes: 0,
    }));
    usage.bytes += size;
    if (usage.files.size <= HEAVY.files) usage.files.add(nodeId);
    if (usage.bytes < HEAVY.bytes || usage.files.size <= HEAVY.files) return;
    this.#reported.add(program);
    this.#onHeavyReader(program);
  }
}
