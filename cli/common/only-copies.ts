// Formats what is lost with a retired or leaving computer.
import type { ComputerRow } from '../../codec/control/computer-api.ts';
import { lossLines } from '../../codec/tracker/loss-text.ts';
import type { LossPreview } from '../../codec/tracker/losses.ts';
import { onlyCopiesSentence } from '../render/computers.ts';
import { isFullOutput } from '../render/screen.ts';

/** Formats what retiring a computer loses. */
export function onlyCopiesLines(preview: LossPreview, computer?: ComputerRow): string[] {
  return previewLines(preview, (count) => onlyCopiesSentence(count, computer));
}

/** Formats a preview. Its lists are shortened only at a terminal. */
export function previewLines(preview: LossPreview, sentence: (count: number) => string): string[] {
  return lossLines(preview, { sentence, shownMax: isFullOutput() ? Infinity : undefined });
}
