// Polls the server's health, if the user is an operator, and stores which warnings were announced.
import { readFileSync } from 'node:fs';
import * as v from 'valibot';
import { isMtError } from '../../codec/errors.ts';
import { orNull } from '../../codec/or-null.ts';
import { replaceFileSync } from '../../codec/system/files/durable.ts';
import type { Ask } from '../client/folders.ts';
import { announceWarnings, type KnownWarning, knownWarningsSchema, titlesOf } from './server-warnings.ts';

const ASK_MS = 60_000;
/** The tracker may wait 5 s for the health. */
const ANSWER_MS_MAX = 8_000;

export class ServerWatch {
  readonly #ask: Ask;
  readonly #file: string;
  #known: readonly KnownWarning[];
  #askedAtMs = Number.NEGATIVE_INFINITY;

  constructor(ask: Ask, file: string) {
    this.#ask = ask;
    this.#file = file;
    this.#known = orNull(() => v.parse(knownWarningsSchema, JSON.parse(readFileSync(file, 'utf8')))) ?? [];
  }

  get titles(): string[] {
    return titlesOf(this.#known);
  }

  /** Makes the warnings announced since `awayAtMs` due again, because the user was away. */
  repeatSince(awayAtMs: number): void {
    this.#known = this.#known.map((one) => ((one.announcedMs ?? 0) >= awayAtMs ? { ...one, announcedMs: null } : one));
  }

  /** Queries the health, at most once a minute. @returns the notifications that are due. */
  async check(): Promise<string[]> {
    if (Math.abs(Date.now() - this.#askedAtMs) < ASK_MS) return [];
    this.#askedAtMs = Date.now();
    const warnings = await this.#ask('operator_status', { timeout_ms: ANSWER_MS_MAX }).then(
      ({ server }) => server?.warnings ?? [],
      // Without a response, the known warnings stay.
      (error: unknown) => (isMtError(error, 'FORBIDDEN') ? [] : null),
    );
    if (warnings === null) return [];
    const { known, due } = announceWarnings(this.#known, warnings, Date.now());
    // On a full disk this fails, and the times stay in memory.
    if (JSON.stringify(known) !== JSON.stringify(this.#known))
      orNull(() => replaceFileSync(this.#file, JSON.stringify(known)));
    this.#known = known;
    return due;
  }
}
