// The server's settings and record of its off-site copies, and the repository that they name.
import { join } from 'node:path';
import { MtError } from '../../../codec/errors.ts';
import { readDocument, readIntactDocument, serverDir, writeDocument } from '../files.ts';
import type { OffsiteRecord, OffsiteSettings } from '../offsite-state.ts';
import type { Copy } from './copies.ts';
import { Restic } from './restic.ts';

/** The command that messages suggest for setting up off-site copies. */
export const HOW_TO_START = 'mt offsite start REPOSITORY --recovery FILE';

/** More than seven days of hourly copies. */
const BASES_MAX = 200;

const BLANK: Omit<OffsiteRecord, 'id'> = {
  started_at: null,
  tried_at: 0,
  is_running: false,
  attempts: 0,
  error: null,
  problems: [],
  damage: null,
  last_at: null,
  last_complete_at: null,
  oldest_at: null,
  groups: [],
  checked_at: null,
  maintained_at: null,
  checks: 0,
};

/** Returns the directory with the lock, restic's cache and scratch files. */
export function offsiteDir(): string {
  return join(serverDir(), 'offsite');
}

/** Returns this server's backup series. @throws MtError DAEMON_UNREACHABLE */
export function ownSeries(): string {
  const last = readIntactDocument('last-start');
  if (last) return last.id;
  const advice =
    'Run this on the computer that runs mt server. Elsewhere, list and restore work with the recovery file.';
  throw new MtError('DAEMON_UNREACHABLE', 'No server has run on this computer', advice);
}

/**
 * Returns the off-site settings, which remain after `mt offsite stop`.
 * @throws MtError DAEMON_UNREACHABLE, PATH_NOT_FOUND
 */
export function requireSettings(): OffsiteSettings {
  ownSeries();
  const settings = readIntactDocument('offsite');
  if (settings) return settings;
  throw new MtError('PATH_NOT_FOUND', 'This server has no off-site repository', `Give it one: ${HOW_TO_START}`);
}

/** Returns a restic runner for the repository that the settings name. */
export function resticOf({ variables, limit, tool_dirs }: OffsiteSettings, signal: AbortSignal): Restic {
  return new Restic({ variables, limit, signal, toolDirs: tool_dirs, cacheDir: join(offsiteDir(), 'cache') });
}

/** Returns the stored record of off-site runs, or a blank one if it belongs to other settings. */
export function readRecord(settings: OffsiteSettings | null): OffsiteRecord {
  const stored = readDocument('offsite-record');
  return { ...BLANK, id: settings?.id ?? '', ...(stored?.id === settings?.id && stored) };
}

/** Applies a change to the stored record. The caller must hold the lock. @throws MtError */
export function updateRecord(settings: OffsiteSettings, change: Partial<OffsiteRecord>): void {
  writeDocument('offsite-record', { ...readRecord(settings), ...change });
}

/**
 * Returns the times of this server's last, last complete and oldest copies, and the log archive's bases.
 * @param copies all that the repository has, newest first.
 */
export function copyTimesOf(
  copies: readonly Copy[],
): Pick<OffsiteRecord, 'last_at' | 'last_complete_at' | 'oldest_at' | 'bases'> {
  const series = ownSeries();
  const own = copies.filter((copy) => copy.series === series);
  return {
    last_at: own[0]?.at ?? null,
    last_complete_at: own.find(({ complete }) => complete)?.at ?? null,
    oldest_at: copies.findLast((copy) => copy.series === series || copy.key === own[0]?.key)?.at ?? null,
    bases: own
      .filter(({ index }) => index > 0)
      .slice(0, BASES_MAX)
      .map(({ index, at }) => ({ series, index, at })),
  };
}
