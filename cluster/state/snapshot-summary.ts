// Reads a whole named snapshot in slices: its listing, whose SHA-256 is the snapshot's hash (docs/folders.md), its size and its copies.
import type { Daemon, File } from './records.ts';
import { pathsOf, sourceOf, stateAt } from './timeline-queries.ts';
import type { PathState, TreeSnapshot } from './timeline-records.ts';
import { fileOf } from './tree.ts';

export class SnapshotSummary {
  files = 0;
  size = 0;
  unavailable = 0;
  readonly #snapshot: TreeSnapshot;
  #next: string | null = '';
  /** The daemons that have every file so far; null before the first file. */
  #holders: Daemon[] | null = null;
  /** The sharers of the previous file, which most files have too. */
  #sharers: File['sharers'] | undefined;

  constructor(snapshot: TreeSnapshot) {
    this.#snapshot = snapshot;
  }

  get isComplete(): boolean {
    return this.#next === null;
  }

  get copies(): number {
    return this.#holders?.length ?? 0;
  }

  /** The tree may change between two calls. @returns the listing's lines for the next paths. */
  read(pathCount: number): string {
    const { tree, revision } = this.#snapshot;
    let [lines, left] = ['', pathCount];
    for (const records of pathsOf(tree, this.#next!)) {
      const { path, entry } = records;
      if (left-- === 0) {
        this.#next = path;
        return lines;
      }
      // Most files are unchanged, and need one look-up only.
      const file = entry?.kind === 'file' && entry.revision <= revision ? fileOf(entry) : null;
      const held = file
        ? {
            kind: 'file' as const,
            path,
            content: file.content.manifestHash,
            size: file.content.size,
            executable: file.executable,
          }
        : stateAt(records, revision);
      if (held === null) continue;
      lines += lineOf(held);
      if (held.kind === 'file') this.#count(held.size, file ?? sourceOf(tree.group, held));
    }
    this.#next = null;
    return lines;
  }

  #count(size: number, source: File | undefined): void {
    this.files++;
    this.size += size;
    if (!source?.completeCount) this.unavailable++;
    const sharers = source?.sharers;
    if (this.#holders !== null && sharers === this.#sharers) return;
    this.#sharers = sharers;
    const candidates = this.#holders ?? [...(sharers?.values() ?? [])].map(({ daemon }) => daemon);
    this.#holders = candidates.filter((daemon) => sharers?.get(daemon)?.complete);
  }
}

function lineOf({
  kind,
  path,
  content,
  executable,
}: Pick<PathState, 'kind' | 'path' | 'content' | 'executable'>): string {
  const letter = kind === 'directory' ? 'd' : kind === 'link' ? 'l' : executable ? 'x' : 'f';
  return `${letter}\0${path}\0${content}\0`;
}
