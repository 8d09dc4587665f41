// Request ids that outlive the process, so that a staged file is published once however often its sender retries. The
// trackers keep a reply until a later request of the same client acknowledges it. So a client with a request whose
// outcome is unknown is not used again.
import type { RequestId } from '../../../codec/tracker/tracker-rpc.ts';
import type { TrackerClient } from '../../network/trackers/client.ts';
import { RequestIds } from '../../network/trackers/request-ids.ts';

/** An exactly-once request id that may be stored, and used again after a restart. */
export interface AllocatedRequest {
  readonly request: RequestId;
  /** Lets the trackers forget the request. Call it once the outcome is stored durably. */
  release(): void;
  /** Retires the client id, so that the request may be resent at any later time. */
  keep(): void;
}

/** The tracker call that allocates a client id for exactly-once requests. */
export type Registrar = Pick<TrackerClient, 'registerClient'>;

const current = new WeakMap<Registrar, Promise<RequestIds>>();

/**
 * Allocates a request id, registering a client if needed.
 * @throws MtError NO_QUORUM, TRACKER_UNREACHABLE, OVERLOADED
 */
export async function allocateRequestId(client: Registrar): Promise<AllocatedRequest> {
  const registering = current.get(client) ?? client.registerClient({}).then((id) => new RequestIds(id));
  const keep = (): void => void (current.get(client) === registering && current.delete(client));
  current.set(client, registering);
  registering.catch(keep);
  const ids = await registering;
  const seq = ids.take();
  return { request: ids.requestId(seq), release: () => ids.release(seq), keep };
}
