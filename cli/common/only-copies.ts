// The part of an answer that names the versions which only a retired computer had.
import type { ComputerRow } from '../../codec/control/computer-api.ts';
import type { OnlyCopy } from '../../codec/tracker/computer-rpc.ts';
import { describeOnlyCopy, onlyCopiesSentence } from '../render/computers.ts';
import { escapeForTerminal } from '../render/escape.ts';
import { showsWhole } from '../render/screen.ts';

const SHOWN_MAX = 20;

export function onlyCopiesLines(copies: readonly OnlyCopy[], computer?: ComputerRow): string[] {
  if (copies.length === 0) return [];
  const shown = showsWhole() ? copies : copies.slice(0, SHOWN_MAX);
  const more =
    shown.length < copies.length
      ? [`  … and ${copies.length - shown.length} more, which mt sync <group_id> names`]
      : [];
  return [
    onlyCopiesSentence(copies.length, computer),
    ...shown.map((copy) => `  ${escapeForTerminal(describeOnlyCopy(copy))}`),
    ...more,
  ];
}
