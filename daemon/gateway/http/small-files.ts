// The gateway's transport for the batches of one ZIP archive (codec/http/zip-prefetch.ts). It dials the holders under
// the visitor's own key.
import { MtError } from '../../../codec/errors.ts';
import type { BatchReader } from '../../../codec/http/zip-prefetch.ts';
import { BatchConnectionPool } from '../../transfers/fetch/batch/batch-connection-pool.ts';
import { BatchRound } from '../../transfers/fetch/batch/round.ts';
import type { ReadAccess } from '../../transfers/reader/ports.ts';
import { TIMEOUTS } from './limits.ts';

interface SmallFilesDeps {
  readonly access: ReadAccess;
  readonly groupId: string;
  /** Reports whether a content is in the spool, from where it is read instead. */
  readonly isSpooled: (hash: string) => boolean;
}

export class SmallFileReader {
  readonly #deps: SmallFilesDeps;
  readonly #connections: BatchConnectionPool;

  constructor(deps: SmallFilesDeps) {
    this.#deps = deps;
    this.#connections = new BatchConnectionPool(deps.access.fetching);
  }

  readonly readBatch: BatchReader = async (contents, signal) => {
    const { access, groupId, isSpooled } = this.#deps;
    const { trackers, identity } = access.fetching.ports;
    const fetched = contents.map((): Uint8Array | null => null);
    const items = contents.flatMap(({ file_name: fileName, hash, size: sizeBytes }, index) =>
      isSpooled(hash) ? [] : { index, fileName, hash, sizeBytes, basis: null, manifestHash: Buffer.from(hash, 'hex') },
    );
    if (items.length === 0) return fetched;

    await new BatchRound({
      groupId,
      items,
      located: await trackers.locateBatch(groupId, items, { signal, timeoutMs: TIMEOUTS.trackersMs }),
      signal,
      connections: this.#connections,
      ownFingerprint: identity.fingerprint,
      onContent: ({ index }, bytes) => {
        fetched[index] = new Uint8Array(bytes);
      },
    }).run();
    return fetched;
  };

  close(): void {
    this.#connections.closeAll(new MtError('CANCELLED', 'The download has ended'));
  }
}
