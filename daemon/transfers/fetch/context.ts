// What the modules that fetch content share.

import type { Logger } from 'pino';
import type { FileRef } from '../../../codec/ids.ts';
import type { PeerPorts, SharePort, VersionRef } from '../../network/flow/ports.ts';
import type { SourceTally } from '../../network/flow/source-tally.ts';
import type { Dialler } from '../../network/peer/dial.ts';
import type { PeerServer } from '../../network/peer/serve/peer-server.ts';
import type { SwarmResources } from '../../network/peer/swarm/resources.ts';

/** The dependencies of everything that fetches content. */
export interface FetchContext {
  readonly ports: PeerPorts;
  readonly resources: SwarmResources;
  readonly dialler: Dialler;
  readonly log: Logger;
}

/** The dependencies of a swarm download, which also serves its verified pieces to peers. */
export interface OpenContext extends FetchContext {
  readonly ports: PeerPorts & { readonly shares: Pick<SharePort, 'isSharedAgain'> };
  readonly serving: PeerServer;
}

/** A content, and where it is written. */
export interface FetchTarget extends FileRef {
  /** The encoded manifest. */
  readonly manifest: Uint8Array;
  readonly manifestHash: Uint8Array;
  readonly sizeBytes: number;
  readonly publisher: string;
  /** `destination` and `partPath` are absolute, and in the same directory. */
  readonly destination: string;
  readonly partPath: string;
}

/** A request to fetch a whole content from the swarm. */
export interface SwarmRequest extends FetchTarget {
  /** The reference by which the trackers locate the content. */
  readonly versionRef: VersionRef;
  /**
   * `newest`: a user's download, which follows a newer version. `earlier`: one that does not. `staged`: a folder's,
   * which yields to users' downloads and needs no whole-file SHA-1.
   */
  readonly kind: 'newest' | 'earlier' | 'staged';
  readonly mapPath: string;
  /** Restricts the sources to this user's daemons; null allows all. */
  readonly peer: string | null;
  readonly tally: SourceTally;
}
