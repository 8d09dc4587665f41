// Background maintenance of shares. It wires together the periodic check, the search for moved files, the scrubber and
// the repairer, and exposes them to the control server.
import type { Logger } from 'pino';
import type { ControlApi } from '../../../codec/control/control-api.ts';
import type { FileRef } from '../../../codec/ids.ts';
import type { Result } from '../../../codec/wire/rpc.ts';
import { FileHasher } from '../../disk/hash.ts';
import type { HashPool } from '../../disk/hash-pool.ts';
import type { DataPlane } from '../../transfer/ports.ts';
import type { Shares } from '../registry.ts';
import { PieceChecker } from './check-pieces.ts';
import { Finder } from './finder.ts';
import { PeriodicCheck } from './periodic-check.ts';
import { type RelocateRequest, relocate } from './relocate.ts';
import { Repairer } from './repairer.ts';
import type { ScrubSettings } from './scrub-plan.ts';
import { Scrubber } from './scrubber.ts';

export interface ShareMaintenanceParts {
  readonly shares: Shares;
  readonly pool: HashPool;
  readonly dataPlane: Pick<DataPlane, 'fetchPieces' | 'rates'>;
  /** Where pieces are stored while a file is repaired. */
  readonly directory: string;
  readonly settings: ScrubSettings;
  /** A lower bound on the current time, in Unix ms. */
  readonly nowMs: () => number;
  readonly log: Logger;
}

export class ShareMaintenance {
  readonly #shares: Shares;
  readonly #hasher: FileHasher;
  readonly #finder: Finder;
  readonly #check: PeriodicCheck;
  readonly #scrubber: Scrubber;
  readonly #repairer: Repairer;

  constructor({ shares, pool, dataPlane, directory, settings, nowMs, log }: ShareMaintenanceParts) {
    const checker = new PieceChecker(pool);
    this.#shares = shares;
    // A separate hasher, so that a search never delays an upload.
    this.#hasher = new FileHasher(pool);
    this.#finder = new Finder({ shares, checker, hasher: this.#hasher, log });
    this.#check = new PeriodicCheck({ shares, finder: this.#finder, nowMs, log });
    this.#repairer = new Repairer({ shares, checker, dataPlane, directory, log });
    const movingBytesPerS = () => {
      const { upload, download } = dataPlane.rates();
      return upload + download;
    };
    const onCorrupt = () => this.#repairer.kick();
    this.#scrubber = new Scrubber({ shares, checker, movingBytesPerS, onCorrupt, log }, settings);
  }

  /** Points a share at the path that the user gave. */
  relocate(request: RelocateRequest): Promise<string> {
    return relocate({ shares: this.#shares, hasher: this.#hasher }, request);
  }

  /** Scrubs one share now. Corrupt pieces are repaired in the background. */
  async scrub(file: FileRef, call: Parameters<Scrubber['scrubNow']>[1]): Promise<{ pieces: number; corrupt: number }> {
    const found = await this.#scrubber.scrubNow(file, call);
    if (found.corrupt > 0) this.#repairer.retry();
    return found;
  }

  /** The settings and the rate limit of the background scrub, which folders share. */
  get scrubbing(): Pick<Scrubber, 'settings' | 'pace'> {
    return this.#scrubber;
  }

  scrubAll(): void {
    this.#scrubber.askForAll();
    this.#repairer.retry();
  }

  configure(settings: ScrubSettings): void {
    this.#scrubber.configure(settings);
  }

  status(): Result<ControlApi, 'scrub_status'> {
    const { bytesPerS, intervalMs } = this.#scrubber.settings;
    const shares = this.#shares.records().map((record) => ({
      group_id: record.groupId,
      file_name: record.fileName,
      checked_at: record.scrubbedAtMs === 0 ? null : record.scrubbedAtMs,
      damaged_pieces: this.#shares.files.corruptPiecesOf(record)?.count ?? 0,
    }));
    return {
      rate: bytesPerS,
      interval_ms: intervalMs,
      running: this.#scrubber.running,
      repairing: this.#repairer.underWay,
      bytes_checked: this.#scrubber.bytesRead,
      pieces_damaged: this.#scrubber.piecesCorrupt,
      pieces_repaired: this.#repairer.piecesRepaired,
      shares,
    };
  }

  async close(): Promise<void> {
    this.#check.close();
    await Promise.all([this.#finder.close(), this.#scrubber.close(), this.#repairer.close()]);
  }
}
