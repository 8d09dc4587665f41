// Empties the spool. An upload leaves it as a file leaves a folder's archive, for a reason of `destroyReason`: almost always because another
// computer has just confirmed its copy and the log has accepted the eviction. When the trackers cannot say, it stays.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import { isMtError, toMtError } from '../../../codec/errors.ts';
import { NO_CONTENT_HASH, PROOF_FILE_NAME, SPOOLED_CHECKED_MAX } from '../../../codec/gateway-rpc.ts';
import type { Result } from '../../../codec/rpc.ts';
import type { TrackerApi } from '../../../codec/tracker-rpc.ts';
import { destroyReason } from '../../folder/core/retention.ts';
import { askForProof } from '../../proof/asker.ts';
import { gatherProof, type Proof } from '../../proof/gather.ts';
import { unlessAborted } from '../../reader/read-ahead.ts';
import type { TrackerClient } from '../../trackers/client.ts';
import type { PeerPort } from '../peers/peer-port.ts';
import type { Presence } from '../peers/presence.ts';
import type { Spool, Upload } from './spool.ts';

/** A large spool that nobody fetches is checked for at most a tenth of the time, but at least once a minute. */
const REST_FACTOR = 10;
const REST_MS_MAX = 60_000;

type Checked = Result<TrackerApi, 'check_spooled'>;
type OfSpool = Pick<Upload, 'user_id' | 'group_id'>;

interface DrainParts {
  readonly spool: Spool;
  readonly client: TrackerClient;
  readonly peers: PeerPort;
  readonly presence: Presence;
  readonly log: Logger;
}

export class Drain {
  readonly #parts: DrainParts;
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  /** The uploads that were reported as stranded. */
  readonly #reported = new Set<string>();

  constructor(parts: DrainParts) {
    this.#parts = parts;
    this.#running = this.#run();
  }

  close(): Promise<void> {
    this.#closing.abort();
    return this.#running;
  }

  async #run(): Promise<void> {
    const { spool, client, presence, log } = this.#parts;
    const { signal } = this.#closing;
    while (!signal.aborted) {
      try {
        const { spools } = await unlessAborted(presence.nextAnswer(), signal);
        const beganMs = performance.now();
        await this.#pass();
        for (const { user_id } of spools) if (!spool.hasAnyOf(user_id)) await client.command('end_spool', { user_id });
        await sleep(Math.min((performance.now() - beganMs) * REST_FACTOR, REST_MS_MAX), null, { signal });
      } catch (error) {
        if (!signal.aborted)
          log[isMtError(error) ? 'debug' : 'error']({ err: error }, 'the spool could not be checked');
      }
    }
  }

  async #pass(): Promise<void> {
    const { spool } = this.#parts;
    const next = (after?: Upload) => spool.list(after, SPOOLED_CHECKED_MAX);
    for (let page = next(); page.length > 0; page = next(page.at(-1))) {
      const settled = page.filter((upload) => !spool.isUnderWay(upload));
      for (const uploads of Map.groupBy(settled, ({ user_id, group_id }) => `${user_id} ${group_id}`).values()) {
        const { user_id, group_id } = uploads[0]!;
        await this.#settle({ user_id, group_id }, uploads).catch((error: unknown) => this.#onRefused(uploads, error));
      }
    }
  }

  async #settle(of: OfSpool, uploads: readonly Upload[]): Promise<void> {
    const { spool, client, peers } = this.#parts;
    const hashes = [...new Set(uploads.map(({ hash }) => hash))];
    const uploadsOf = (hash: string) =>
      spool.withContent(of.group_id, hash).filter((one) => one.user_id === of.user_id);
    const before = new Map(hashes.map((hash) => [hash, uploadsOf(hash).filter((one) => !spool.isUnderWay(one))]));
    const checked = await client.read(
      'check_spooled',
      { ...of, hashes: hashes.map(bytesOf) },
      { signal: this.#closing.signal },
    );
    const proof = await this.#prove(of, hashes, checked, peers);
    await spool.exclusively(async () => {
      // An upload of the same content that began meanwhile is a file that nobody was asked about.
      const contents = hashes
        .map((hash, at) => ({
          hash,
          ...checked.contents[at]!,
          uploads: before.get(hash)!,
          by: proof.verdicts.get(hash),
        }))
        .filter(({ hash, uploads: known }) => uploadsOf(hash).length === known.length)
        .map((content) => ({ ...content, isHere: content.uploads.some((one) => spool.isPresent(one)) }));
      const proven = proof.isFresh() ? contents.filter(({ by, isHere }) => isHere && Array.isArray(by)) : [];
      const reasonOf = (content: (typeof contents)[number], isProven: boolean) =>
        content.isHere ? this.#reasonFor(content, content.uploads, isProven) : 'missing';
      const gone = contents.filter((content) => reasonOf(content, false) !== null);
      const unlisted = contents.filter(
        (one) => one.isHere && one.retired_at === null && one.copies + one.paths.length === 0,
      );
      for (const { retired_at, uploads: known } of contents) {
        for (const upload of known) if (retired_at !== 0 && !upload.is_published) spool.markPublished(upload);
      }
      if (proven.length + gone.length + unlisted.length === 0) return;
      const { kept } = await client.command('release_spooled', {
        ...{ ...of, proof: proof.commit },
        evict: proven.map(({ hash, by }) => ({ hash: bytesOf(hash), others: 1, by: by as number[] })),
        release: gone.map(({ hash }) => bytesOf(hash)),
        hold: unlisted.map(({ hash }) => bytesOf(hash)),
      });
      for (const content of contents) {
        const at = proven.indexOf(content);
        const reason = reasonOf(content, at >= 0 && !kept.includes(at) && proof.isFresh());
        for (const upload of content.uploads) if (reason) await spool.destroy(upload, reason);
      }
    });
  }

  /** A replaced or deleted upload may leave on proof too, since its other copy is then in that computer's archive. */
  #reasonFor(
    { retired_at, pinned, purged }: Checked['contents'][number],
    uploads: readonly Upload[],
    isProven: boolean,
  ) {
    const facts = {
      ...{
        retiredAtMs: retired_at,
        isPinned: pinned,
        isPurged: purged,
        isProven,
        isOverLimit: isProven,
        isVerified: true,
        handle: null,
      },
      archivedAtMs: Math.max(...uploads.map(({ stored_at }) => stored_at)),
      fate: retired_at === 0 ? 'unreceived' : 'evicted',
    } as const;
    return destroyReason(facts, this.#parts.client.clock.surelyMs());
  }

  async #prove(of: OfSpool, hashes: readonly string[], checked: Checked, peers: PeerPort): Promise<Proof> {
    const { client } = this.#parts;
    const { index, contents, ticket } = checked;
    const holders = checked.holders.map((holder) => ({
      ...holder,
      file_name: PROOF_FILE_NAME,
      manifest_hash: NO_CONTENT_HASH,
    }));
    const { fetching, close } = peers.fetcherFor(client.identity, {
      ...peers.trackers,
      callPeer: (_file, { fingerprint, call }, wait) =>
        client.read('spool_call_peer', { ...of, fingerprint, call, ticket, addresses: peers.allAddresses }, wait),
    });
    const needs = hashes.map((hash, at) => {
      const { paths } = contents[at]!;
      return { hash, paths: paths.length > 0 ? paths : [null], others: 1 };
    });
    return await gatherProof(
      {
        nowMs: Date.now,
        locate: async () => ({ index, copies: contents.map(({ copies }) => copies), holders }),
        ask: (holder, copies) => askForProof(fetching, of.group_id, holder, copies, this.#closing.signal, ticket),
      },
      needs,
    ).finally(close);
  }

  /** The uploader has left the group, or the spool was retired. What was acknowledged stays, since it may be the only copy. */
  async #onRefused(uploads: readonly Upload[], error: unknown): Promise<void> {
    const { spool, log } = this.#parts;
    if (!isMtError(error, 'NOT_LOGGED_IN', 'NOT_MEMBER', 'NO_SUCH_GROUP', 'FORBIDDEN')) throw error;
    const unknown = { retired_at: 0, pinned: false, purged: false, copies: 0, paths: [] };
    for (const upload of uploads) {
      const reason = spool.isPresent(upload)
        ? !upload.is_published && this.#reasonFor(unknown, [upload], false)
        : 'missing';
      const { user_id: user, group_id: group, id } = upload;
      if (reason) await spool.destroy(upload, reason);
      else if (upload.is_published && !this.#reported.has(id)) {
        this.#reported.add(id);
        log.warn({ user, group, upload: id, why: toMtError(error).code }, 'an upload is stranded in the spool');
      }
    }
  }
}

function bytesOf(hash: string): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(Buffer.from(hash, 'hex'));
}
