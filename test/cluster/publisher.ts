// A folder as real trackers see it, of this release or of 0.3.0: it commits generated files through a TestClient.
import { createHash } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { encodeManifest, manifestHash } from '../../codec/content/manifest.ts';
import type { Change, CommitStep } from '../../codec/tracker/tree-rpc.ts';
import type { TestClient } from './harness.ts';

/** As a daemon of release 0.4.0 sends them. */
const COMMIT_STEPS = 500;
const FILES_PER_DIRECTORY = 7;
const DIRECTORIES_PER_PACKAGE = 2_500;

export function manifestOf(text: string): Uint8Array<ArrayBuffer> {
  const rows = createHash('sha512').update(text).digest().subarray(0, 52);
  return new Uint8Array(
    encodeManifest({ size: 1_000, pieceSize: 65_536, pieceCount: 1, sha1: rows.subarray(0, 20), rows }),
  );
}

/** A source tree: each `package-N` has 17,500 files. */
export function pathOf(index: number): string {
  const directory = Math.floor(index / FILES_PER_DIRECTORY);
  return `package-${Math.floor(directory / DIRECTORIES_PER_PACKAGE)}/source/module-${directory}/file-${index}.js`;
}

export function put(path: string, text: string, expect = 0): CommitStep {
  return { op: 'put', path, expect, manifest: manifestOf(text), mtime_ms: 1_700_000_000_000, executable: false };
}

export class Publisher {
  client: TestClient;
  readonly groupId: string;
  #token = 0;
  #group: { created_at: number; epoch: string } | undefined;

  constructor(client: TestClient, groupId: string) {
    this.client = client;
    this.groupId = groupId;
  }

  /** @returns its revision. @throws unless it is applied. */
  async commit(steps: CommitStep[], held: readonly string[] = []): Promise<number> {
    const group_id = this.groupId;
    if (this.#group === undefined) {
      const since = Number.MAX_SAFE_INTEGER;
      const { epoch, settings } = await this.client.read('changes', { group_id, since, after: null } as never);
      this.#group = { epoch, created_at: settings!.created_at };
    }
    const folder = { id: 'f'.repeat(32), mode: 'two-way', name: 'test', applied: 0 };
    const result = await this.client.command('commit', {
      group_id,
      ...this.#group,
      folder: { ...folder, previous: this.#token, next: this.#token + 1 },
      steps,
      hold: held.map((text) => manifestHash(manifestOf(text))),
      release: [],
      evict: [],
    } as never);
    if (result.outcome !== 'applied') throw new Error(`not applied: ${JSON.stringify(result)}`);
    this.#token++;
    return result.revision;
  }

  /** Publishes the files `pathOf(from)` to `pathOf(to - 1)`. The text of each is its number. */
  async publish(from: number, to: number, size = COMMIT_STEPS): Promise<void> {
    let sent: Promise<unknown> = Promise.resolve();
    for (const batch of batchesOf(from, to, size)) {
      // while the trackers work on the batch before
      const steps = batch.map((index) => put(pathOf(index), String(index)));
      await sent;
      sent = this.commit(steps);
      await Promise.race([sent, nextTurn()]); // a request is written at the end of the turn
    }
    await sent;
  }

  /** The rows of the feed. */
  async *changes(since = 0): AsyncGenerator<Change> {
    let after: string | null = null;
    do {
      const page: { changes: Change[]; next: string | null } = await this.client.read('changes', {
        group_id: this.groupId,
        since,
        after,
      } as never);
      yield* page.changes;
      after = page.next;
    } while (after !== null);
  }
}

export function* batchesOf(from: number, to: number, size = COMMIT_STEPS): Generator<number[]> {
  for (let first = from; first < to; first += size)
    yield Array.from({ length: Math.min(size, to - first) }, (_, offset) => first + offset);
}
