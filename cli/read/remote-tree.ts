// A group's `FileTree` (codec/content/file-tree.ts) as the daemon serves it over the control socket
// (codec/control/read-api.ts).
import type {
  ByteRange,
  ByteSink,
  FileNode,
  FileTree,
  ListCursor,
  TreeNode,
  TreePage,
} from '../../codec/content/file-tree.ts';
import type { BatchReader } from '../../codec/http/zip-prefetch.ts';
import { ControlClient } from '../client/control-client.ts';
import type { DaemonClient } from '../client/daemon-client.ts';
import { connectForBytes } from './bytes-connection.ts';

export class RemoteTree implements FileTree {
  readonly #daemon: DaemonClient;
  readonly #at: { readonly group_id: string; readonly revision: number | null };
  readonly #details: { readonly detailed?: true };

  /**
   * @param revision null is the newest.
   * @param details with `detailed`, a listing has each file's availability.
   */
  constructor(daemon: DaemonClient, groupId: string, revision: number | null, details: { detailed?: true } = {}) {
    this.#details = details;
    this.#daemon = daemon;
    this.#at = { group_id: groupId, revision };
  }

  find(path: string, signal: AbortSignal): Promise<TreeNode> {
    return this.#daemon.rpc('find_path', { ...this.#at, path }, { signal, unbounded: true });
  }

  list(path: string, cursor: ListCursor | null, signal: AbortSignal): Promise<TreePage> {
    return this.#daemon.rpc('list_path', { ...this.#at, ...this.#details, path, cursor }, { signal, unbounded: true });
  }

  readonly readBatch: BatchReader = async (contents, signal) => {
    const params = { group_id: this.#at.group_id, files: [...contents] };
    return (await this.#daemon.rpc('read_small_files', params, { signal, unbounded: true })).contents;
  };

  /**
   * Streams a range of a file to `sink`. A blocked sink also delays the daemon's error, which is queued behind the
   * bytes in transit.
   */
  async read(file: FileNode, range: ByteRange, sink: ByteSink, signal: AbortSignal): Promise<void> {
    const { socketPath, timeoutMs } = this.#daemon;
    const failed = new AbortController();
    const failing: ByteSink = (bytes) =>
      sink(bytes).catch((error: unknown) => {
        failed.abort(error);
        throw error;
      });
    const client = await ControlClient.open(socketPath, { signal, timeoutMs }, (path) =>
      connectForBytes(path, failing),
    );
    try {
      const options = { signal: AbortSignal.any([signal, failed.signal]), timeoutMs, unbounded: true };
      await client.call('read_file', { group_id: this.#at.group_id, file, ...range }, options);
    } catch (error) {
      throw failed.signal.aborted ? failed.signal.reason : error;
    } finally {
      client.close();
    }
  }
}
