// Single-use, short-lived URLs that open the page without its key. `mt web` starts the browser with one, because every
// local user can read a process's arguments for as long as it runs.
import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { isFromOwnUser } from '../../../codec/system/network/connections.ts';

const TTL_MS = 60_000;

export class LaunchTokens {
  /** Each token's expiry, by performance.now(). */
  readonly #expiries = new Map<string, number>();

  make(): string {
    const token = randomBytes(24).toString('base64url');
    this.#expiries.set(token, performance.now() + TTL_MS);
    return token;
  }

  /**
   * Consumes a launch URL.
   * @returns whether it was valid. Another user who has read it can neither use nor consume it.
   */
  take(token: string, from: Socket): boolean {
    const end = this.#expiries.get(token);
    if (end === undefined || !isFromOwnUser(from)) return false;
    this.#expiries.delete(token);
    return performance.now() < end;
  }
}
