// One running folder: connects its engine to the real disk, the trackers and the clock.

import { randomInt } from 'node:crypto';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import { hasCause } from '../../../codec/causes/causes.ts';
import { isMtError, nullOn, toMtError } from '../../../codec/errors.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import { pagesOf } from '../../../codec/pages.ts';
import { isLogUnconfirmed } from '../../../codec/service/closed-server.ts';
import type { GroupSettings } from '../../../codec/tracker/tree-rpc.ts';
import { resumeChecks, scheduleNowMs, timerDelayMs } from '../../base/system/ticks.ts';
import type { FolderTransfers, ProofTransfers, TransferMeters } from '../../network/flow/folder-ports.ts';
import type { TrackerClient } from '../../network/trackers/client.ts';
import { isDifferentGroup } from '../../network/trackers/group-identity.ts';
import { checkContents, checkPurged } from '../../network/trackers/purged.ts';
import { computerName } from '../../session/computer-name.ts';
import type { FileHasher } from '../../storage/disk/hash.ts';
import { proofPortsOf } from '../../transfers/proof/ports.ts';
import { confirmInStore } from '../../transfers/proof/store-proof.ts';
import { RealDisk } from '../disk/real-disk.ts';
import { Watcher } from '../disk/watcher.ts';
import { Engine, type EnginePorts, type FolderView, type MovePorts } from '../engine/engine.ts';
import { OfficeLocks } from '../locks/office-locks.ts';
import type { Clock } from '../ports/clock.ts';
import { type FolderTrackers, hashBytesOf } from '../ports/trackers.ts';
import type { FolderRecord, FolderSettings } from '../rules/settings.ts';
import { FolderTicker, ownTurn, wakeIfDisplaced } from './pacing.ts';
import { QuietRoot } from './quiet-root.ts';
import { TransferStatus } from './transfer-status.ts';
import { UnderReplicatedFiles } from './under-replicated-files.ts';
import { listVersions } from './version-listing.ts';

/** The engine blocks the daemon's thread for at most about this long. */
const SLICE_MS = 15;
const RESUBSCRIBE_MS = 1_000;
/** After this time without a quorum the folder reports that it is offline, and keeps trying. */
const CALL_MS_MAX = 10_000;
/** After this time the metrics get the previous value of `sending`. */
const SENDERS_MS_MAX = 2_000;

export interface FolderDeps
  extends Pick<
      EnginePorts,
      | 'database'
      | 'singles'
      | 'siblings'
      | 'predecessors'
      | 'firstGroup'
      | 'sharedDisk'
      | 'isHeldElsewhere'
      | 'hasForeignMarker'
      | 'attributesElsewhere'
    >,
    Pick<MovePorts, 'onMoved'> {
  readonly client: TrackerClient;
  readonly transfers: FolderTransfers & ProofTransfers & TransferMeters;
  readonly hasher: FileHasher;
  readonly log: Logger;
}

/** The running folders: all of them, and those of one group. */
export interface RunningFolders {
  readonly all: readonly Folder[];
  of(groupId: string): Folder[];
}

export class Folder {
  readonly engine: Engine;
  readonly view: FolderView;
  /** The disk, for code outside the engine that reads the folder's files. */
  readonly disk: Pick<RealDisk, 'root' | 'hasMounts' | 'hash'>;
  readonly thinFiles: UnderReplicatedFiles;
  readonly transferStatus: TransferStatus;
  readonly quietRoot: QuietRoot;
  /** Counts the group's notifications, and the gaps in them. */
  notificationCount = 0;
  readonly #watcher: Watcher;
  readonly #tick: FolderTicker;
  readonly #closing = new AbortController();

  constructor(settings: FolderSettings, deps: FolderDeps) {
    const { client, onMoved } = deps;
    const { groupId } = settings.record;
    const hasher: Pick<FileHasher, 'hash'> = { hash: (request) => deps.hasher.hash({ ...request, groupId }) };
    const watcher = new Watcher((path, isDeep) => {
      this.engine.onDiskEvent(path, isDeep);
      officeLocks.onEvent(path);
      if (officeLocks.isWatching) this.#tick.resume();
    });
    const disk = new RealDisk(() => this.record, watcher, hasher);
    const proof = proofPortsOf(client, deps.transfers, groupId, this.signal);

    this.engine = new Engine(settings, {
      ...deps,
      disk,
      clock: realClock(client, () => this.#onPause()),
      trackers: trackersOf(client, groupId, this.signal),
      proof,
      confirmInStore: (hashes) => confirmInStore(proof, hashes),
      computerName: computerName(),
      isLogUnconfirmed,
      newToken: () => randomInt(1, 2 ** 20),
      move: { diskAt: (directory) => new RealDisk(() => directory, watcher, hasher), onMoved },
    });

    const officeLocks = new OfficeLocks(this.engine, deps);
    this.quietRoot = new QuietRoot(this.engine);
    this.engine.onRound = () => {
      this.quietRoot.onRound();
      officeLocks.check();
    };
    this.view = this.engine.view;
    this.disk = disk;
    this.#watcher = watcher;
    this.thinFiles = new UnderReplicatedFiles(client, groupId, this.signal);
    const call = { signal: this.signal, timeoutMs: SENDERS_MS_MAX };
    this.transferStatus = new TransferStatus(this.engine, {
      meters: deps.transfers,
      querySenders: async () => (await client.read('list_devices', { group_id: groupId }, call)).senders,
      monotonicMs: () => performance.now(),
    });

    this.#tick = new FolderTicker(() => {
      const { engine, record } = this;
      if (!engine.isBusy) officeLocks.check();
      if (engine.isResting) void wakeIfDisplaced(engine);
      const isQuiet = this.quietRoot.confirm();
      engine.onTick();
      if (record.isActive) this.transferStatus.onTick();
      if (engine.isResting) return 'resting';
      return isQuiet && !officeLocks.isWatching && !this.transferStatus.isSending ? 'quiet' : 'busy';
    });
    void this.#subscribe(deps);
  }

  get record(): FolderRecord {
    return this.engine.record;
  }

  get signal(): AbortSignal {
    return this.#closing.signal;
  }

  /** Reports whether the folder belongs to an earlier group of this group's name. */
  predates(group: Pick<GroupSettings, 'created_at'>): boolean {
    return isDifferentGroup(this.view.progress.settings?.created_at ?? this.record.groupMadeAt, group.created_at);
  }

  async close(): Promise<void> {
    const closed = this.engine.close();
    this.#closing.abort();
    this.#tick.stop();
    await closed;
    this.#watcher.close();
  }

  /** Called whenever the engine has yielded, as it does before each round. */
  async #onPause(): Promise<void> {
    this.#tick.resume();
    resumeChecks();
    if (this.engine.isDormant) await ownTurn();
  }

  /** Follows the group's notifications until the folder closes. */
  async #subscribe({ client, log }: FolderDeps): Promise<void> {
    const { engine, signal } = this;
    const { groupId } = this.record;
    const onEvent: Engine['onTreeEvent'] = (event) => {
      this.notificationCount++;
      engine.onTreeEvent(event);
      this.transferStatus.onGroupChanged();
    };
    while (!signal.aborted) {
      await client.watch('watch_tree', { group_id: groupId }, onEvent, signal).catch((error: unknown) => {
        log.debug({ code: toMtError(error).code, group: groupId }, "a folder's notifications have ended");
        this.notificationCount++;
        engine.onGap();
      });
      await sleep(RESUBSCRIBE_MS, null, { signal, ref: false }).catch(() => {});
    }
  }
}

export function trackersOf(client: TrackerClient, group_id: string, signal: AbortSignal): FolderTrackers {
  const call = { signal, timeoutMs: CALL_MS_MAX };
  return {
    epoch: () => client.tracker?.clusterId ?? null,
    listVersions: () => listVersions(client, group_id, signal),
    changes: (query) => client.read('changes', { group_id, ...query }, call),
    commit: (commit) => client.command('commit', { group_id, ...commit }, call),
    checkFolder: async (id) => (await client.read('check_folder', { group_id, id }, call)).folder,
    checkPast: async (items) => (await client.read('check_past', { group_id, items }, call)).past,
    revisionAt: async (at) => {
      const resolved = client.read('resolve_moment', { group_id, moment: { at } }, call);
      return (await resolved.catch(nullOn('INVALID_ARGUMENT')))?.revision ?? 0;
    },
    checkPurged: (items, isByMark) => checkPurged(client, group_id, items, call, isByMark),
    listLinkIds: async () => {
      const ids = new Set<string>();
      try {
        // An expired link may be extended, so its copies stay.
        for await (const { links } of pagesOf((from) =>
          client.read('list_links', { group_id, from, expired: true }, call),
        ))
          for (const { link_id } of links) ids.add(link_id);
      } catch (error) {
        // A user's links end when the user becomes a guest.
        if (!isMtError(error) || !hasCause(error.reason, 'not_for_guests')) throw error;
      }
      return ids;
    },
    manifestOf: async (path, hash) => {
      const version = { group_id, file_name: fileNameOfPath(path), manifest_hash: hashBytesOf(hash) };
      return (await client.read('get_manifest', version, call).catch(nullOn('NO_SUCH_FILE')))?.manifest ?? null;
    },
    checkContents: (hashes) => checkContents(client, group_id, hashes, call),
  };
}

export function realClock(client: TrackerClient, onPause: () => Promise<void>): Clock {
  let sliceEndMs = 0;
  return {
    wallMs: () => Date.now(),
    lowerBoundMs: () => client.clock.lowerBoundMs(),
    monotonicMs: scheduleNowMs,
    isSliceOver: () => performance.now() > sliceEndMs,
    pause: async () => {
      await nextTurn();
      await onPause();
      sliceEndMs = performance.now() + SLICE_MS;
    },
    at: (atMs, run) => {
      const timer = setTimeout(run, Math.max(0, Math.ceil(timerDelayMs(atMs - scheduleNowMs())))).unref();
      return { cancel: () => clearTimeout(timer) };
    },
  };
}
