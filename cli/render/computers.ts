// Sentences about computers, for the commands and the page.
import type { ComputerRow } from '../../codec/computer-api.ts';
import type { OnlyCopy } from '../../codec/computer-rpc.ts';
import { plural } from './numbers.ts';

export function nameOf({ name, computer_id }: Pick<ComputerRow, 'name' | 'computer_id'>): string {
  return name || computer_id;
}

export function presenceOf({ online, logged_in }: ComputerRow): string {
  return online ? 'online' : logged_in ? 'offline' : 'logged out';
}

export function describeOnlyCopy({ group_id, path, version }: OnlyCopy): string {
  return `${group_id}: ${path} (version ${version})`;
}

/** @param count at least 1. */
export function onlyCopiesSentence(count: number): string {
  return `No other computer has the newest version of ${plural(count, 'file')}. Such a file stays in the group, and arrives if somebody logs in on that computer again. Until then, an edit or a restore replaces that version.`;
}
