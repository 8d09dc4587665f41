// Moves or deletes a selection with one request, which the server finishes even if the tab closes.
import { signal } from '@preact/signals';
import type { SelectionResult } from '../../../codec/control/browse-api.ts';
import type { Id } from '../../../codec/ids.ts';
import { asSentence } from '../../../codec/text/sentence.ts';
import { plural } from '../../render/numbers.ts';
import { lastNameOf } from '../../render/paths.ts';
import { RequestError, rpc, UNREACHABLE } from '../api/server.ts';
import { boundedSelectionOf, reloadListings } from '../state/listing.ts';
import { attempt, showNotice } from '../widgets/notices.tsx';
import { choose } from '../widgets/question.tsx';

/** The refusals that a notice spells out. */
const ERRORS_SHOWN_MAX = 3;
const ANSWERS = { Skip: 'skip', Replace: 'replace', 'Keep both': 'keep' } as const;

interface Progress {
  readonly text: string;
  readonly done: number;
  /** 0 until the server has planned the operation. */
  readonly total: number;
}

/** The operation that is running; null if there is none. */
export const runningEdit = signal<Progress | null>(null);

/** Names paths in a sentence. */
export function describePaths(paths: readonly string[]): string {
  return paths.length === 1 ? lastNameOf(paths[0]!) : plural(paths.length, 'item');
}

/**
 * Moves entries into a directory, after a question if a name is taken, and shows the result.
 * @param to null deletes them.
 * @returns whether the selection has been dealt with.
 */
export async function editSelection(group_id: Id, paths: readonly string[], to: string | null): Promise<boolean> {
  const text = `${to === null ? 'Deleting' : 'Moving'} ${describePaths(paths)}`;
  const send = async (if_taken: 'ask' | (typeof ANSWERS)[keyof typeof ANSWERS]): Promise<SelectionResult> => {
    const request = { group_id, selection: boundedSelectionOf(paths), to, if_taken };
    const onEvent = (event: Omit<Progress, 'text'>): void => {
      runningEdit.value = { text, ...event };
    };
    onEvent({ done: 0, total: 0 });
    try {
      return await rpc('edit_selection', request, { onEvent }).catch(explainLostResponse);
    } finally {
      runningEdit.value = null;
      reloadListings();
    }
  };

  let isDone = false;
  await attempt(async () => {
    let result = await send('ask');
    if (result.taken.count > 0) {
      const answer = await askAboutTaken(result.taken, to!, paths.length);
      if (answer === null) return;
      result = await send(answer);
    }
    const summary = summaryOf(result, paths, to);
    if (result.failed > 0) throw failureOf(summary, result);
    showNotice(summary);
    isDone = true;
  });
  return isDone;
}

async function askAboutTaken({ count, replaceable, names }: SelectionResult['taken'], to: string, total: number) {
  const named = `${names.map((name) => `“${name}”`).join(', ')}${count > names.length ? ` and ${count - names.length} more` : ''}`;
  const lines = [`${count === 1 ? 'This name is' : 'These names are'} taken in ${to || 'All files'}: ${named}.`];
  if (replaceable > 0) lines.push('If you replace a file, it is kept as an earlier version of the new file.');
  if (replaceable > 0 && replaceable < count)
    lines.push(`Only a file can replace a file, so Replace skips ${plural(count - replaceable, 'item')}.`);
  if (total > 1) lines.push('Nothing has been moved yet.');
  const choices = Object.keys(ANSWERS).filter((choice) => choice !== 'Replace' || replaceable > 0);
  const choice = await choose(`${plural(count, 'name is', 'names are')} taken`, lines.join('\n'), choices);
  return choice === null ? null : ANSWERS[choice as keyof typeof ANSWERS];
}

function summaryOf(
  { done, failed, kept, taken, is_waiting }: SelectionResult,
  paths: readonly string[],
  to: string | null,
): string {
  const what = done === paths.length ? describePaths(paths) : `${done} of ${plural(paths.length, 'item')}`;
  const sentences = [`${to === null ? 'Deleted' : 'Moved'} ${what}.`];
  const skipped = Math.min(taken.count, paths.length - done - failed);
  if (skipped > 0) sentences.push(`Skipped ${plural(skipped, 'item whose name is', 'items whose names are')} taken.`);
  if (kept > 0)
    sentences.push(`${plural(kept, 'item that does not sync stays', 'items that do not sync stay')} on this computer.`);
  if (is_waiting) sentences.push('The others will see this only when the folder syncs again.');
  return sentences.join(' ');
}

/** Returns the error for an operation that was refused in part: what was done, and the first reasons. */
export function failureOf(
  summary: string,
  { done, failed, errors }: Pick<SelectionResult, 'done' | 'failed' | 'errors'>,
): RequestError {
  const reasons = errors.slice(0, ERRORS_SHOWN_MAX).map((error) => new RequestError(error));
  if (done === 0 && failed === 1) return reasons[0]!;
  const more = failed > reasons.length ? [`In all, ${failed} could not be changed.`] : [];
  const message = [summary, ...reasons.map(({ message }) => asSentence(message)), ...more].join(' ');
  return new RequestError({ code: 'REFUSED', message, suggestion: reasons[0]?.advice ?? undefined });
}

/** Rethrows an operation's error. If the connection was lost, it adds that the server may still be at work. */
export function explainLostResponse(error: unknown): never {
  if (!(error instanceof RequestError) || error.code !== UNREACHABLE.code) throw error;
  throw new RequestError({ ...UNREACHABLE, suggestion: 'The change may still be made. History shows what was done.' });
}

export function EditProgress({ text, done, total }: Progress) {
  return (
    <div class="progress-line" role="status">
      <progress aria-label={text} {...(total > 0 && { value: done, max: total })} />
      <span class="quiet name">{text} …</span>
    </div>
  );
}
