// What strangers, and everybody else, may cost the gateway. "Address" is an IPv4 address or an IPv6 /64, as the proxy reports it if there is one.
import { MtError } from '../../../codec/errors.ts';
import type { AdmissionLimits } from '../../../codec/service/admission.ts';

/** About 60 KB each with TLS. Strangers have shown no valid session or link, and the oldest one makes room. */
export const CONNECTIONS: AdmissionLimits = {
  total: 1_536,
  perAddress: 768,
  strangers: 768,
  strangersPerAddress: Infinity,
};
/** A class that opens a link at once, behind one router. */
export const STRANGERS_PER_ADDRESS_MAX = 256;
/** The longest path, percent-encoded, takes 6 KiB, and a browser repeats it as the referrer. */
export const HEADER_BYTES_MAX = 16 * 1024;
/** Of a request that is no upload. */
export const BODY_BYTES_MAX = 16 * 1024;

export const TIMES = {
  /** For the TLS handshake, and again for the headers. */
  headersMs: 10_000,
  /** Between two requests of a connection. */
  idleMs: 15_000,
  /** For the end of a body, or its next UPLOAD_BYTES_PER_WINDOW_MIN. */
  bodyWindowMs: 20_000,
  /** For the rest of a body that was refused. */
  lingerMs: 3_000,
  /** For a client to take more bytes. The kernel's buffers hide two minutes of a client that reads 10 KB/s. */
  sendMs: 5 * 60_000,
  /** When all downloads are taken, one that has stalled for this long makes room. */
  evictableMs: 10_000,
  /** For each answer of the trackers, and each wait for a holder. */
  trackersMs: 8_000,
  /** A transfer asks the trackers this often whether it may go on, so that a removal ends it within 5 s. */
  recheckMs: 2_000,
} as const;
export const UPLOAD_BYTES_PER_WINDOW_MIN = 16 * 1024;

/** Requests of one address without a session or link that is known to be valid. */
export const STRANGER_REQUESTS = { burst: 300, perSecond: 20 } as const;
/** Requests of one address for the page's own files. A class that opens a link at once fetches about ten each. */
export const PAGE_FILE_REQUESTS = { burst: 3_000, perSecond: 20 } as const;
/** Wrong links of one address, before the answer is 429. */
export const WRONG_LINKS = { burst: 20, perSecond: 0.2 } as const;
/** Wrong invitation codes of one address. Beyond that, no code of that address reaches the trackers. */
export const WRONG_CODES = { burst: 20, perSecond: 0.2 } as const;
export const ADDRESSES_MAX = 20_000;

export const DAV_LIMITS = {
  /** Temporary files of one app password. Each of its listings reads them all. */
  stagedFiles: 1_000,
  /** Files and directories of one COPY, which lists them before it begins. */
  copiedEntries: 10_000,
  /** Unless it is refreshed. Word asks for this long, and a client that vanishes blocks its document until then. */
  lockMs: 3_600_000,
} as const;

/** Work at the same time. Members and visitors have separate shares, so that a busy link leaves room for members. */
export const AT_ONCE = {
  requests: { total: 1_024, each: 384 },
  /** Each is 60 ms of scrypt at a tracker. */
  passwords: { total: 32, each: 4 },
  /** With those that wait for their turn. */
  queuedPasswords: { total: 512, each: 96 },
  /** Each takes about 1.5 MiB. `each` is for one link, or one user. */
  linkDownloads: { total: 160, each: 128 },
  memberDownloads: { total: 128, each: 100 },
  /** Of /get/. `each` is for one address, which a whole office may share. */
  packageDownloads: { total: 64, each: 32 },
  /** ZIP downloads that resume, which read without sending. */
  resumedArchives: { total: 4, each: 1 },
  /** A rewind holds its plan in memory. `each` is for one user. */
  rewinds: { total: 4, each: 2 },
  linkUploads: { total: 48, each: 16 },
  memberUploads: { total: 48, each: 16 },
  /** WebDAV requests that write. File managers do not repeat one after 429. */
  davWrites: { total: 96, each: 32 },
  /** Requests for thumbnails, most of which wait for the one decoder. */
  linkThumbnails: { total: 256, each: 128 },
  memberThumbnails: { total: 128, each: 32 },
  /** `each` is for one user, so that a wrong password is counted before the next one is checked. */
  purges: { total: 32, each: 1 },
  /** The page's questions. `each` is for one user. */
  questions: { total: 256, each: 48 },
} as const;

interface SlotLimits {
  readonly total: number;
  readonly each: number;
}

export class Slots {
  readonly #limits: SlotLimits;
  readonly #taken = new Map<string, number>();
  #count = 0;

  constructor(limits: SlotLimits) {
    this.#limits = limits;
  }

  /** @returns which limit is reached, if one is. */
  reached(key: string): 'each' | 'total' | null {
    if ((this.#taken.get(key) ?? 0) >= this.#limits.each) return 'each';
    return this.#count >= this.#limits.total ? 'total' : null;
  }

  /** @throws MtError OVERLOADED if no slot is free. */
  async use<R>(key: string, work: () => Promise<R>): Promise<R> {
    if (this.reached(key)) throw tooBusy();
    this.#count++;
    this.#taken.set(key, (this.#taken.get(key) ?? 0) + 1);
    try {
      return await work();
    } finally {
      this.#count--;
      const left = this.#taken.get(key)! - 1;
      if (left > 0) this.#taken.set(key, left);
      else this.#taken.delete(key);
    }
  }
}

/** Slots for which work waits. */
export class Queue {
  readonly #running: Slots;
  readonly #admitted: Slots;
  #freed = Promise.withResolvers<void>();

  constructor(limits: { readonly running: SlotLimits; readonly admitted: SlotLimits }) {
    this.#running = new Slots(limits.running);
    this.#admitted = new Slots(limits.admitted);
  }

  /** @throws MtError OVERLOADED if the queue is full. */
  use<R>(key: string, work: () => Promise<R>): Promise<R> {
    return this.#admitted.use(key, async () => {
      while (this.#running.reached(key)) await this.#freed.promise;
      return await this.#running.use(key, work).finally(() => {
        this.#freed.resolve();
        this.#freed = Promise.withResolvers();
      });
    });
  }
}

export function tooBusy(): MtError {
  return new MtError('OVERLOADED', 'There are too many requests', 'Try again in a moment.');
}
