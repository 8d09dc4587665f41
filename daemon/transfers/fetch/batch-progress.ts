// Counts the verified bytes of running batches. A batch is installed as a whole, which may take minutes on a slow line.

import { PIECE_COUNT_MAX } from '../../../codec/limits.ts';
import { BATCH_PROGRESS_UNIT_BYTES } from '../../../codec/tracker/senders.ts';
import type { BatchRequest, RunningFetch } from '../../network/flow/folder-ports.ts';
import type { Downloads } from '../../network/flow/ports.ts';

export class BatchProgress {
  readonly #running = new Set<RunningFetch>();

  /** Runs `fetch`, and lists the batch meanwhile under the name of its first file. */
  async track<R>(request: BatchRequest, fetch: (request: BatchRequest) => Promise<R>): Promise<R> {
    const [first] = request.items;
    if (!first) return await fetch(request);
    const batch = { group_id: request.groupId, file_name: first.fileName, bytes_done: 0, peers: 0 };
    const onContent: BatchRequest['onContent'] = (index, bytes, content) => {
      batch.bytes_done += bytes.length;
      batch.peers = 1;
      request.onContent(index, bytes, content);
    };
    this.#running.add(batch);
    return await fetch({ ...request, onContent }).finally(() => this.#running.delete(batch));
  }

  list(): RunningFetch[] {
    return [...this.#running];
  }

  partials(): ReturnType<Downloads['partials']> {
    return this.list().map(({ group_id, file_name, bytes_done }) => ({
      group_id,
      file_name,
      pieces: Math.min(Math.floor(bytes_done / BATCH_PROGRESS_UNIT_BYTES), PIECE_COUNT_MAX),
    }));
  }
}
