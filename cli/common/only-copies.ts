// The part of an answer that names the versions which only a retired or leaving computer has.
import type { ComputerRow } from '../../codec/control/computer-api.ts';
import type { OnlyCopy } from '../../codec/tracker/computer-rpc.ts';
import { describeOnlyCopy, onlyCopiesSentence } from '../render/computers.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { showsWhole } from '../render/screen.ts';

const SHOWN_MAX = 20;

export function onlyCopiesLines(copies: readonly OnlyCopy[], computer?: ComputerRow): string[] {
  if (copies.length === 0) return [];
  return [onlyCopiesSentence(copies.length, computer), ...copyLines(copies, 'which mt sync <group_id> names')];
}

/** @param where says how to see those that a terminal does not show. */
export function copyLines(copies: readonly OnlyCopy[], where: string): string[] {
  const shown = showsWhole() ? copies : copies.slice(0, SHOWN_MAX);
  const more = shown.length < copies.length ? [`  … and ${copies.length - shown.length} more, ${where}`] : [];
  return [...shown.map((copy) => `  ${escapeForTerminal(describeOnlyCopy(copy))}`), ...more];
}
