// Polls the server's health, if the user is an operator, and stores which warnings were announced.

import { isMtError } from '../../codec/errors.ts';
import type { DaemonRpc } from '../client/folders.ts';
import { Announced, asJson } from './announced.ts';
import { announcedTitlesOf, announceWarnings, type KnownWarning, knownWarningsSchema } from './server-warnings.ts';

const POLL_MS = 60_000;
/** The tracker may wait 5 s for the health. */
const RESPONSE_MS_MAX = 8_000;

export class ServerWatch {
  readonly #rpc: DaemonRpc;
  readonly #known: Announced<KnownWarning>;
  #polledAtMs = Number.NEGATIVE_INFINITY;

  constructor(rpc: DaemonRpc, file: string) {
    this.#rpc = rpc;
    this.#known = new Announced(file, asJson(knownWarningsSchema));
  }

  get titles(): string[] {
    return announcedTitlesOf(this.#known.items);
  }

  /** Makes the warnings announced since `awayAtMs` due again, because the user was away. */
  repeatSince(awayAtMs: number): void {
    this.#known.items = this.#known.items.map((warning) =>
      (warning.announcedMs ?? 0) >= awayAtMs ? { ...warning, announcedMs: null } : warning,
    );
  }

  /** Queries the health, at most once a minute. @returns the notifications that are due. */
  async check(): Promise<string[]> {
    if (Math.abs(Date.now() - this.#polledAtMs) < POLL_MS) return [];
    this.#polledAtMs = Date.now();
    const warnings = await this.#rpc('operator_status', { timeout_ms: RESPONSE_MS_MAX }).then(
      ({ server }) => server?.warnings ?? [],
      // Without a response, the known warnings stay.
      (error: unknown) => (isMtError(error, 'FORBIDDEN') ? [] : null),
    );
    if (warnings === null) return [];
    const { known, due } = announceWarnings(this.#known.items, warnings, Date.now());
    this.#known.save(known);
    return due;
  }
}
