// The dependencies that the download modules share.
import type { Logger } from 'pino';
import type { Dialler } from '../peer/dial.ts';
import type { Serving } from '../peer/serve/serving.ts';
import type { SwarmResources } from '../peer/swarm/resources.ts';
import type { DownloadRecord, DownloadStore } from '../store/download-store.ts';
import type { DataPlanePorts, PeerPorts, VersionRef } from '../transfer/ports.ts';

/** The dependencies of everything that fetches content. */
export interface FetchContext {
  readonly ports: PeerPorts;
  readonly resources: SwarmResources;
  readonly dialler: Dialler;
  readonly log: Logger;
}

export interface OpenContext extends FetchContext {
  readonly serving: Serving;
  readonly mapPath: (record: DownloadRecord) => string;
}

export interface DownloadContext extends OpenContext {
  readonly ports: DataPlanePorts;
  readonly store: DownloadStore;
}

/** The newest version is left unnamed, so that its download follows a newer one. */
export function versionRef(record: DownloadRecord): VersionRef {
  const { groupId, fileName, version, isEarlier, isRemoved, isKept, manifestHash } = record;
  const which = isKept || isRemoved ? { manifestHash } : { version };
  return { groupId, fileName, ...(isEarlier && which) };
}
