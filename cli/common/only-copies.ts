// Formats the versions that only a retired or leaving computer has.
import type { ComputerRow } from '../../codec/control/computer-api.ts';
import type { OnlyCopy } from '../../codec/tracker/computer-rpc.ts';
import { describeOnlyCopy, onlyCopiesSentence } from '../render/computers.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { isFullOutput } from '../render/screen.ts';

const SHOWN_MAX = 20;

export function onlyCopiesLines(copies: readonly OnlyCopy[], computer?: ComputerRow): string[] {
  if (copies.length === 0) return [];
  return [onlyCopiesSentence(copies.length, computer), ...onlyCopyListLines(copies, 'which mt sync <group_id> names')];
}

/** Formats one line per file, up to SHOWN_MAX at a terminal. @param where how to see the omitted files. */
export function onlyCopyListLines(copies: readonly OnlyCopy[], where: string): string[] {
  const shown = isFullOutput() ? copies : copies.slice(0, SHOWN_MAX);
  const more = shown.length < copies.length ? [`  … and ${copies.length - shown.length} more, ${where}`] : [];
  return [...shown.map((copy) => `  ${escapeForTerminal(describeOnlyCopy(copy))}`), ...more];
}
