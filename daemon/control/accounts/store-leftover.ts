// Control methods that delete the copy which the server's store has left of a group. The list of holders still has a
// laptop that has died, so the deletion needs fresh proof (codec/tracker/proof.ts) of everything that the group needs.
//
// As for an eviction, a synced folder or a keeper confirms a current file. So does any copy on this computer. One edit
// could destroy a snapshot's file in a synced folder, so that file needs a keeper, an archive or two computers.

import { MtError, withCommand } from '../../../codec/errors.ts';
import { NO_PATH } from '../../../codec/group-path.ts';
import { pagesOf } from '../../../codec/pages.ts';
import { BATCH_ITEMS_MAX } from '../../../codec/tracker/tree-rpc.ts';
import { hexOf } from '../../base/system/hex.ts';
import type { CallSettings } from '../../network/trackers/client.ts';
import type { ProofContext } from '../../transfers/proof/find-copies.ts';
import { gatherProof, type ProofPorts, type ProofRequirement } from '../../transfers/proof/gather.ts';
import { proofPortsOf } from '../../transfers/proof/ports.ts';
import { type ControlContext, type ControlHandlers, callOptions } from '../base/context.ts';

/** The most files that a refusal names. */
const LISTED_MAX = 10;

/** A gateway has no folders. */
type LeftoverContext = ProofContext & Partial<Pick<ControlContext, 'folders'>>;

interface Entry {
  readonly path: string;
  readonly kind: string;
  readonly size: number;
  readonly hash: Uint8Array | null;
}

export function leftoverHandlers(context: LeftoverContext): ControlHandlers<'check_leftover' | 'delete_leftover'> {
  return {
    check_leftover: async ({ group_id, without_store, ...rest }, { signal }) => {
      await new LeftoverProof(context, group_id, {
        ...callOptions(rest),
        signal,
        isWithoutStore: without_store,
      }).require();
      return {};
    },
    // A store that still keeps the group confirms too. Only its former directory is deleted then.
    delete_leftover: async ({ group_id, ...rest }, { signal }) => {
      const wait = callOptions(rest);
      const proven_at = await new LeftoverProof(context, group_id, {
        ...wait,
        signal,
        isWithoutStore: false,
      }).require();
      return await context.client.command('delete_leftover', { group_id, proven_at }, wait);
    },
  };
}

class LeftoverProof {
  readonly #context: LeftoverContext;
  readonly #groupId: string;
  readonly #wait: CallSettings;
  readonly #ports: ProofPorts;

  constructor(
    context: LeftoverContext,
    groupId: string,
    { isWithoutStore, ...wait }: CallSettings & { signal: AbortSignal; isWithoutStore: boolean },
  ) {
    this.#context = context;
    this.#groupId = groupId;
    this.#wait = wait;
    this.#ports = proofPortsOf(context.client, context.dataPlane, groupId, wait.signal, { isWithoutStore });
  }

  /**
   * Has every current file and snapshot confirmed. It stops at the first batch that is not, since each batch would wait
   * for a dead computer again.
   * @returns the log index at its start. @throws MtError NEEDS_ATTENTION
   */
  async require(): Promise<number> {
    const { client } = this.#context;
    const group_id = this.#groupId;
    const { index } = await this.#ports.locate([]);

    for await (const page of pagesOf((after) => client.read('changes', { group_id, since: 0, after }, this.#wait))) {
      const paths = await this.#unconfirmedPaths(page.changes, { isSnapshot: false });
      if (paths.length > 0) throw currentFilesError(group_id, paths);
    }

    for (const name of (await client.read('list_snapshot_names', { group_id }, this.#wait)).names) {
      const read = (after: string | null) =>
        client.read('list_snapshot_entries', { group_id, name, after }, this.#wait);
      for await (const page of pagesOf(read)) {
        const paths = await this.#unconfirmedPaths(page.entries, { isSnapshot: true });
        if (paths.length > 0) throw snapshotError(group_id, name, paths);
      }
    }
    return index;
  }

  async #unconfirmedPaths(entries: readonly Entry[], { isSnapshot }: { isSnapshot: boolean }): Promise<string[]> {
    const files = entries.flatMap(({ path, kind, size, hash }) =>
      hash && size > 0 && kind !== 'removed' ? { path, hash: hexOf(hash) } : [],
    );
    for (let start = 0; start < files.length; start += BATCH_ITEMS_MAX) {
      const batch = files.slice(start, start + BATCH_ITEMS_MAX);
      const hashes = [...new Set(batch.map(({ hash }) => hash))];
      const unconfirmed = new Set(isSnapshot ? await this.#unsecured(hashes) : await this.#withFewerCopies(hashes, 1));
      if (unconfirmed.size > 0) return batch.filter(({ hash }) => unconfirmed.has(hash)).map(({ path }) => path);
    }
    return [];
  }

  /** Returns the contents that neither a keeper, an archive nor two computers confirm. */
  async #unsecured(hashes: readonly string[]): Promise<string[]> {
    const { copies, folders } = this.#context;
    const path = folders?.receiver(this.#groupId)?.record.mode === 'receive' ? null : NO_PATH;
    const isHere = await copies?.confirm(
      this.#groupId,
      hashes.map((hash) => ({ hash, path })),
    );
    const needs = hashes.flatMap((hash, index) => (isHere?.[index] ? [] : { hash, paths: [null], others: 1 }));
    return await this.#withFewerCopies(await unconfirmedAmong(needs, this.#ports), 2);
  }

  /** Returns the contents that fewer than `count` computers confirm, also in files that their users may edit. */
  async #withFewerCopies(hashes: readonly string[], count: number): Promise<string[]> {
    const claims = hashes.map((hash) => ({ hash, path: null, isForDownload: true }));
    const isHere = await this.#context.copies?.confirm(this.#groupId, claims);
    const needs = hashes
      .map((hash, index) => ({ hash, paths: [null], others: isHere?.[index] ? count - 1 : count }))
      .filter(({ others }) => others > 0);
    // `gatherProof` would ask a synced folder only for its archive, if a snapshot has the content.
    const confirm: ProofPorts['confirm'] = (holder, asked) =>
      this.#ports.confirm(
        holder,
        asked.map(({ hash }) => ({ hash, path: null })),
      );
    return await unconfirmedAmong(needs, { ...this.#ports, confirm });
  }
}

async function unconfirmedAmong(needs: readonly ProofRequirement[], ports: ProofPorts): Promise<string[]> {
  if (needs.length === 0) return [];
  const { verdicts } = await gatherProof(ports, needs);
  return [...verdicts].flatMap(([hash, verdict]) => (typeof verdict === 'string' ? hash : []));
}

function currentFilesError(groupId: string, paths: readonly string[]): MtError {
  return new MtError(
    'NEEDS_ATTENTION',
    `The server's copy of ${groupId} was not deleted, because no other computer has confirmed that it has ${named(paths)}`,
    'Let a computer that is online sync or keep every file, while the server stores the group. Or delete the files that nobody needs.',
  );
}

function snapshotError(groupId: string, name: string, paths: readonly string[]): MtError {
  return new MtError(
    'NEEDS_ATTENTION',
    `The server's copy of ${groupId} was not deleted, because no keeper, version archive or pair of computers has confirmed these files of the snapshot "${name}": ${named(paths)}`,
    withCommand(
      'Let a keeper fetch them while the server stores the group: ',
      `mt keep ${groupId} <directory>`,
      `. Or give the snapshot up: mt remove_snapshot ${groupId} ${name}`,
    ),
  );
}

function named(paths: readonly string[]): string {
  const names = paths.slice(0, LISTED_MAX).map((path) => `"${path}"`);
  return names.join(', ') + (paths.length > LISTED_MAX ? ' and more' : '');
}
