// A file's modification time, in Unix ms. Disks, buckets and peers may give any number, so this file alone bounds it.
import * as v from 'valibot';

/** The years 1 to 9999. A disk may have other times, which no date format shows and no number holds exactly. */
export const MTIME_MS_MIN = -62_135_596_800_000;
export const MTIME_MS_MAX = 253_402_300_799_000;

/** It has no maximum, because released log rules have none. */
export const mtimeSchema = v.pipe(v.number(), v.safeInteger(), v.minValue(MTIME_MS_MIN));

export function boundMtime(ms: number): number {
  return Math.min(MTIME_MS_MAX, Math.max(MTIME_MS_MIN, Math.floor(ms)));
}

/** A time as the peer protocol carries it, whose fields have no sign. `distanceMs` fits 48 bits. */
export interface WireMtime {
  readonly distanceMs: number;
  readonly isBefore1970: boolean;
}

export function toWireMtime(ms: number): WireMtime {
  return { distanceMs: Math.abs(boundMtime(ms)), isBefore1970: ms < 0 };
}

export function fromWireMtime({ distanceMs, isBefore1970 }: WireMtime): number {
  return boundMtime(isBefore1970 ? -distanceMs : distanceMs);
}
