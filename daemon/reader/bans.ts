// The daemons that sent wrong bytes of a content. A ban outlives the read, so that the next range request does not ask them again.

/** A holder's scrub may have repaired its copy by then. */
const BAN_MS = 10 * 60_000;
const BANS_MAX = 10_000;

export class Bans {
  /** When each ends, by performance.now(), earliest first. */
  readonly #untilMs = new Map<string, number>();

  add(hash: string, fingerprint: string): void {
    this.#untilMs.delete(hash + fingerprint);
    this.#untilMs.set(hash + fingerprint, performance.now() + BAN_MS);
    if (this.#untilMs.size > BANS_MAX) this.#untilMs.delete(this.#untilMs.keys().next().value!);
  }

  has(hash: string, fingerprint: string): boolean {
    return performance.now() < (this.#untilMs.get(hash + fingerprint) ?? 0);
  }
}
