// Reads the WHEN of `mt rewind` and of `--at`: a snapshot, a revision, an age or a local time.
import * as v from 'valibot';
import { MtError } from '../../codec/errors.ts';
import { idSchema, printable } from '../../codec/ids.ts';
import { parseTime } from '../../codec/text/typed-time.ts';
import type { Moment } from '../../codec/tracker/rewind-rpc.ts';
import type { DaemonRpc } from '../client/folders.ts';
import { didYouMean } from './did-you-mean.ts';

/** Matches a revision or an age. No snapshot may have such a name. */
export const REVISION_OR_AGE = /^(r\d+|[\d.]+(s|min|m|h|d|w))$/;
const FORMS =
  'Write a snapshot, a revision (r8123), an age (90s, 1h30m, 3d) or a local time (2pm, yesterday 14:30, 2026-03-04 14:30).';

/**
 * Parses a moment. A snapshot's name takes precedence over a time that is spelled the same. An age counts by the
 * trackers' clock, which dates the changes.
 * @throws MtError INVALID_ARGUMENT, NO_SUCH_SNAPSHOT
 */
export async function readMoment(rpc: DaemonRpc, groupId: string, typed: string): Promise<Moment> {
  const text = typed.trim();
  const names =
    v.is(idSchema, text) && !REVISION_OR_AGE.test(text)
      ? (await rpc('list_snapshot_names', { group_id: groupId })).names
      : [];
  if (names.includes(text)) return { snapshot: text };
  if (/^r\d{1,15}$/i.test(text)) return { revision: Number(text.slice(1)) };
  const at = parseTime(text, (await rpc('tracker_time', {})).now);
  if (at !== null) return { at };
  if (!v.is(idSchema, text))
    throw new MtError('INVALID_ARGUMENT', `"${printable(text)}" does not name a moment`, FORMS);
  const near = didYouMean(text, names);
  const message = `${groupId} has no snapshot named ${text}, and that is not a time either`;
  throw new MtError('NO_SUCH_SNAPSHOT', message, near === undefined ? FORMS : `Did you mean: ${near}`);
}

/** Validates a snapshot's name. @throws MtError INVALID_NAME */
export function requireSnapshotName(text: string): string {
  if (v.is(idSchema, text)) return text;
  throw new MtError(
    'INVALID_NAME',
    `"${printable(text)}" cannot be the name of a snapshot`,
    'Use at most 64 letters, digits, dots, hyphens and underscores, and begin with a letter or digit.',
  );
}
