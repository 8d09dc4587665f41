// Lets the store's folders share one disk: the archives of all groups free space for any group's current files. Each
// keeper plans alone, and coordinates with the others only here. It is pure.
//
//   a plan lacks space ──▶ the oldest spare versions are chosen ──▶ their keepers evict them ──▶ a new plan

/** An archived version that may be evicted for other groups' current files. */
export interface SpareVersion {
  readonly retiredAtMs: number;
  readonly bytes: number;
}

/** What a keeper's plan must know of the other keepers on its disk. */
export interface Neighbours {
  /** The bytes of its own spare versions that this keeper must evict for the others. */
  readonly requestedBytes: number;
  /** The bytes that the others could evict for this keeper. */
  readonly spareBytes: number;
  /** Another keeper lacks current files. */
  readonly areLacking: boolean;
}

/** What the other keepers on the disk must know of a keeper's plan. */
export interface TenantReport {
  readonly spare: readonly SpareVersion[];
  /** The bytes that the others must evict for this keeper. */
  readonly neededBytes: number;
  /** Current files do not fit, or are still being fetched. */
  readonly isLacking: boolean;
}

/** A keeper that takes part in a `SharedDisk`. */
export interface Tenant {
  canPlan(): boolean;
  requestPlan(): void;
}

export class SharedDisk {
  readonly #shares = new Map<Tenant, TenantReport>();
  #requests = new Map<Tenant, number>();
  /** The keepers whose evictions for others are under way. */
  readonly #evicting = new Set<Tenant>();

  /**
   * Begins a keeper's plan, which `endPlan` must end. An eviction request is returned only once, so that no two plans
   * fulfil it.
   */
  beginPlan(tenant: Tenant): Neighbours {
    const requestedBytes = this.#requests.get(tenant) ?? 0;
    if (this.#requests.delete(tenant)) this.#evicting.add(tenant);
    const others = this.#othersThan(tenant).map(([, share]) => share);
    const spareBytes = others.reduce((sum, { spare }) => spare.reduce((more, { bytes }) => more + bytes, sum), 0);
    return { requestedBytes, spareBytes, areLacking: others.some(({ isLacking }) => isLacking) };
  }

  /**
   * Records a plan's needs, and requests evictions from the other keepers. Call it in the step in which the plan
   * measured the disk. While another keeper evicts, that measurement is out of date.
   */
  reportPlan(tenant: Tenant, share: TenantReport): void {
    const had = this.#shares.get(tenant);
    this.#shares.set(tenant, share);
    if (share.spare.length > (had?.spare.length ?? 0)) this.#wakeLacking(tenant);
    if (this.#evicting.size > 0 || (share.neededBytes === 0 && !had?.neededBytes)) return;
    const offers = this.#othersThan(tenant).flatMap(([other, { spare }]) =>
      spare.map((version) => ({ ...version, other })),
    );
    this.#requests = new Map();
    let left = share.neededBytes;
    for (const { other, bytes } of offers.sort((a, b) => a.retiredAtMs - b.retiredAtMs)) {
      if (left <= 0) break;
      this.#requests.set(other, (this.#requests.get(other) ?? 0) + Math.min(bytes, left));
      left -= bytes;
    }
    for (const other of this.#requests.keys()) other.requestPlan();
  }

  /** Ends a plan after its evictions, and wakes the keepers that waited for them. */
  endPlan(tenant: Tenant): void {
    if (this.#evicting.delete(tenant)) this.#wakeLacking(tenant);
  }

  leave(tenant: Tenant): void {
    this.#shares.delete(tenant);
    this.#requests.delete(tenant);
    this.endPlan(tenant);
  }

  #wakeLacking(except: Tenant): void {
    for (const [other, { isLacking }] of this.#othersThan(except)) if (isLacking) other.requestPlan();
  }

  #othersThan(tenant: Tenant): [Tenant, TenantReport][] {
    return [...this.#shares].filter(([other]) => other !== tenant && other.canPlan());
  }
}
