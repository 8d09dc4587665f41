// Empties the spool. As in a folder's archive, an upload is deleted only for a reason of `destroyReason`: almost always
// because another computer has just confirmed its copy and the log has accepted the eviction. An upload stays while the
// trackers cannot report its state.

import { setTimeout as sleep } from 'node:timers/promises';
import { isMtError, nullOn, toMtError } from '../../../codec/errors.ts';
import { NO_CONTENT_HASH, PROOF_FILE_NAME, SPOOLED_CHECKED_MAX } from '../../../codec/tracker/gateway-rpc.ts';
import type { TrackerApi } from '../../../codec/tracker/tracker-rpc.ts';
import type { Result } from '../../../codec/wire/rpc.ts';
import { isDiskFull } from '../../base/system/disk-error.ts';
import { unlessAborted } from '../../base/system/unless-aborted.ts';
import { type DestroyReason, destroyReason, type Listing, listingOf } from '../../folder/core/retention.ts';
import { hashBytesOf } from '../../folder/ports/trackers.ts';
import { gatherProof, type Proof } from '../../transfers/proof/gather.ts';
import type { requestProof } from '../../transfers/proof/requester.ts';
import type { GatewayCore } from '../peers/peer-port.ts';
import type { Presence } from '../peers/presence.ts';
import type { Spool, Upload } from './spool.ts';
import { SPOOL_REFUSAL_CODES, StaleClaims } from './stale-claims.ts';
import type { StrandedUpload } from './stranded.ts';

/** A large spool that nobody fetches is checked for at most a tenth of the time, but at least once a minute. */
const REST_FACTOR = 10;
const REST_MS_MAX = 60_000;

type Checked = Result<TrackerApi, 'check_spooled'>;
type SpoolParams = Pick<Upload, 'user_id' | 'group_id'>;

interface DrainDeps extends GatewayCore {
  readonly spool: Spool;
  readonly presence: Presence;
  readonly requestProof: typeof requestProof;
  /** Receives the stranded uploads after the first pass, and after each pass that has changed them. */
  readonly onStranded: (uploads: readonly StrandedUpload[]) => void;
}

export class Drain {
  /** The `purge_index` with which the last complete pass began; null before the first. */
  purgeIndex: number | null = null;
  readonly #deps: DrainDeps;
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  /**
   * The ids of the acknowledged uploads that the trackers do not know or refuse to report on. `#strandedNow` collects
   * them during a pass.
   */
  #stranded = new Set<string>();
  #strandedNow = new Map<string, StrandedUpload>();
  /** The ids that `onStranded` was last given. */
  #reported: string | null = null;

  constructor(deps: DrainDeps) {
    this.#deps = deps;
    this.#running = this.#run();
  }

  get strandedCount(): number {
    return this.#stranded.size;
  }

  close(): Promise<void> {
    this.#closing.abort();
    return this.#running;
  }

  async #run(): Promise<void> {
    const { spool, client, presence, log } = this.#deps;
    const { signal } = this.#closing;
    const staleClaims = new StaleClaims(spool, client);
    while (!signal.aborted) {
      try {
        const { spools, purge_index } = await unlessAborted(presence.nextResponse(), signal);
        const beganMs = performance.now();
        await this.#pass(spools.map(({ user_id }) => user_id));
        this.purgeIndex = purge_index;
        for (const { user_id } of spools) await staleClaims.release(user_id, signal);
        for (const { user_id } of spools) if (!spool.hasAnyOf(user_id)) await client.command('end_spool', { user_id });
        await sleep(Math.min((performance.now() - beganMs) * REST_FACTOR, REST_MS_MAX), null, { signal });
      } catch (error) {
        if (!signal.aborted)
          log[isMtError(error) ? 'debug' : 'error']({ err: error }, 'the spool could not be checked');
      }
    }
  }

  /** Checks every settled upload once. @param users the users who have a spool here. */
  async #pass(users: readonly string[]): Promise<void> {
    const { spool } = this.#deps;
    this.#strandedNow = new Map();
    const next = (after?: Upload) => spool.list(after, SPOOLED_CHECKED_MAX);
    for (let page = next(); page.length > 0; page = next(page.at(-1))) {
      const settled = page.filter((upload) => !spool.isUnderWay(upload));
      for (const uploads of Map.groupBy(settled, ({ user_id, group_id }) => `${user_id} ${group_id}`).values()) {
        const { user_id, group_id } = uploads[0]!;
        await this.#settle({ user_id, group_id }, uploads).catch((error: unknown) =>
          this.#onRefused(uploads, error, users),
        );
      }
    }

    for (const staged of spool.staging.lingering(Date.now())) {
      // `mt gateway --stranded --discard` deletes only the file.
      if (!spool.isPresent(staged)) spool.staging.discard(staged);
      else this.#noteStranded({ ...staged, stored_at: staged.touched_at, is_published: 1 }, 'a temporary name');
    }

    this.#stranded = new Set(this.#strandedNow.keys());
    const ids = [...this.#stranded].join();
    try {
      if (ids !== this.#reported) this.#deps.onStranded([...this.#strandedNow.values()]);
      this.#reported = ids;
    } catch (error) {
      if (!isDiskFull(error)) throw error;
    }
  }

  /** Checks one user's uploads to one group, gathers proof of other copies, and deletes those that may go. */
  async #settle(of: SpoolParams, uploads: readonly Upload[]): Promise<void> {
    const { spool, client } = this.#deps;
    const hashes = [...new Set(uploads.map(({ hash }) => hash))];
    const uploadsOf = (hash: string) =>
      spool.withContent(of.group_id, hash).filter((upload) => upload.user_id === of.user_id);
    const before = new Map(hashes.map((hash) => [hash, uploadsOf(hash).filter((upload) => !spool.isUnderWay(upload))]));

    const checked = await client.read(
      'check_spooled',
      { ...of, hashes: hashes.map(hashBytesOf) },
      { signal: this.#closing.signal },
    );
    const proof = await this.#prove(of, hashes, checked);

    await spool.exclusively(async () => {
      // Skip a content if another upload of it began meanwhile, since the check did not cover that file.
      const contents = hashes
        .map((hash, at) => ({ hash, ...standingOf(checked.contents[at]!), uploads: before.get(hash)! }))
        .filter(({ hash, uploads: known }) => uploadsOf(hash).length === known.length)
        .map((content) => ({ ...content, isHere: content.uploads.some((upload) => spool.isPresent(upload)) }));
      await this.#release(of, contents, proof);
    });
  }

  /** Reports to the trackers which contents leave the spool, and only then deletes them. */
  async #release(of: SpoolParams, contents: readonly SpooledContent[], proof: Proof): Promise<void> {
    const { spool, client } = this.#deps;
    const reasonOf = (content: SpooledContent, { isProven }: { isProven: boolean }) =>
      content.isHere ? spoolDeletionReason({ ...content, isProven }, client.clock.lowerBoundMs()) : 'missing';
    // The trackers release a content from all spools of this gateway, and another user's upload may still have it.
    const isWithOthers = (hash: string) =>
      spool.withContent(of.group_id, hash).some((upload) => spool.isPresent(upload));

    const here = contents.filter(({ isHere }) => isHere);
    const proven = proof.isFresh() ? here.filter(({ hash }) => Array.isArray(proof.verdicts.get(hash))) : [];
    const gone = contents.filter((content) =>
      content.isHere ? reasonOf(content, { isProven: false }) !== null : !isWithOthers(content.hash),
    );
    const unlisted = here.filter(({ version, hasHolder }) => version.state === 'current' && !hasHolder);

    // A content that the trackers know was published, even if the response to its upload was lost.
    for (const { version, uploads } of contents) {
      for (const upload of uploads)
        if (version.state !== 'unknown' && !upload.is_published) spool.markPublished(upload);
    }
    for (const { uploads } of here.filter(isUnknown)) {
      for (const upload of uploads) this.#noteStranded(upload, 'NO_SUCH_FILE');
    }

    const changes = {
      evict: proven.map(({ hash }) => ({
        hash: hashBytesOf(hash),
        others: 1,
        by: proof.verdicts.get(hash) as number[],
      })),
      release: gone.map(({ hash }) => hashBytesOf(hash)),
      hold: unlisted.map(({ hash }) => hashBytesOf(hash)),
    };
    const hasChanges = Object.values(changes).some(({ length }) => length > 0);
    const refused = hasChanges
      ? (await client.command('release_spooled', { ...of, proof: proof.commit, ...changes })).kept
      : [];

    for (const content of contents) {
      const at = proven.indexOf(content);
      const isEvicted = at >= 0 && !refused.includes(at);
      // The proof may have expired during the command, or during the deletions before this one.
      const reason = reasonOf(content, { isProven: isEvicted && proof.isFresh() });
      for (const upload of content.uploads) if (reason) await spool.destroy(upload, reason);
    }
  }

  async #prove(of: SpoolParams, hashes: readonly string[], checked: Checked): Promise<Proof> {
    const { client, peers, requestProof } = this.#deps;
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
        confirm: (holder, copies) => requestProof(fetching, of.group_id, holder, copies, this.#closing.signal, ticket),
      },
      needs,
    ).finally(close);
  }

  /**
   * Handles a refusal because the uploader has left the group, or the spool was retired. An acknowledged upload stays,
   * since it may be the only copy.
   */
  async #onRefused(uploads: readonly Upload[], error: unknown, users: readonly string[]): Promise<void> {
    const { spool, client } = this.#deps;
    if (!isMtError(error, ...SPOOL_REFUSAL_CODES)) throw error;
    for (const upload of await this.#reassign(uploads, users)) {
      const facts = { ...UNKNOWN, uploads: [upload], isProven: false };
      const reason = spool.isPresent(upload) ? spoolDeletionReason(facts, client.clock.lowerBoundMs()) : 'missing';
      if (reason) await spool.destroy(upload, reason);
      else this.#noteStranded(upload, toMtError(error).code);
    }
  }

  /**
   * Reassigns uploads to the user whose spool the trackers now list them in: the group's owner, after a member leaves.
   * @returns the uploads that no spool has.
   */
  async #reassign(uploads: readonly Upload[], users: readonly string[]): Promise<readonly Upload[]> {
    const { spool, client } = this.#deps;
    const { group_id, user_id: refused } = uploads[0]!;
    let rest = uploads;
    for (const user_id of users) {
      if (user_id === refused || rest.length === 0) continue;
      const params = { user_id, group_id, hashes: rest.map(({ hash }) => hashBytesOf(hash)) };
      const checked = await client
        .read('check_spooled', params, { signal: this.#closing.signal })
        .catch(nullOn(...SPOOL_REFUSAL_CODES));
      const known = rest.filter((_, at) => checked && !isUnknown(standingOf(checked.contents[at]!)));
      for (const upload of known) spool.reassign(upload, user_id);
      rest = rest.filter((upload) => !known.includes(upload));
    }
    return rest;
  }

  #noteStranded(upload: Omit<Upload, 'hash'>, why: string): void {
    const { spool, log } = this.#deps;
    const { id, user_id: user, group_id: group, path, size_bytes: size, stored_at } = upload;
    if (!upload.is_published) return;
    this.#strandedNow.set(id, { id, user_id: user, group_id: group, path, size, stored_at });
    if (this.#stranded.has(id)) return;
    log.warn({ user, group, path, file: spool.fileOf(upload), why }, 'an upload is stranded in the spool');
    this.#stranded.add(id);
  }
}

/** What the trackers know about a content. */
interface Standing {
  readonly version: Listing;
  readonly pinned: boolean;
  readonly purged: boolean;
  /** They list this gateway or another computer as having it. */
  readonly hasHolder: boolean;
}

interface SpooledContent extends Standing {
  readonly hash: string;
  readonly uploads: readonly Upload[];
  /** At least one upload's file is on disk. */
  readonly isHere: boolean;
}

const UNKNOWN: Standing = { version: { state: 'unknown' }, pinned: false, purged: false, hasHolder: false };

export function standingOf({ retired_at, pinned, purged, copies, paths }: Checked['contents'][number]): Standing {
  return { version: listingOf(retired_at), pinned, purged, hasHolder: copies + paths.length > 0 };
}

function isUnknown({ version, purged }: Standing): boolean {
  return version.state === 'unknown' && !purged;
}

/**
 * Returns the reason to delete a spooled content, or null to keep it. A published upload never expires, since the spool
 * may have the only copy: a restored tracker does not know it. A replaced or deleted upload may be deleted on proof,
 * since its other copy is then in that computer's archive.
 */
export function spoolDeletionReason(
  content: Standing & {
    readonly uploads: readonly Pick<Upload, 'stored_at' | 'is_published'>[];
    readonly isProven: boolean;
  },
  nowMs: number,
): DestroyReason | null {
  const { version, pinned, purged, uploads, isProven } = content;
  const isPublished = version.state !== 'unknown' || uploads.some(({ is_published }) => is_published);
  if (isPublished && !purged && !isProven) return null;

  const facts = {
    listing: version,
    isPinned: pinned,
    isPurged: purged,
    isProven,
    isOverLimit: isProven,
    isVerified: true,
    handle: null,
    archivedAtMs: Math.max(...uploads.map(({ stored_at }) => stored_at)),
    disposition: version.state === 'unknown' ? 'unreceived' : 'evicted',
  } as const;
  return destroyReason(facts, nowMs);
}
