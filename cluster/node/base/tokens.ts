// Generates random identifiers in the tracker that receives a request. The log carries them, because `apply` must be
// deterministic.
import { randomBytes } from 'node:crypto';

/** Returns 16 random bytes in lower-case hex, as an id for a session, an exactly-once client or an incarnation. */
export function randomToken(): string {
  return randomBytes(16).toString('hex');
}
