// Converts a folder's status to the page's texts: each cause once, with its files and its remedy. Pure.
import { causeOf, type Explanation, explain, hasCause } from '../../../codec/causes/causes.ts';
import type { FolderRow, WaitingEntry } from '../../../codec/control/folder-api.ts';
import { asSentence } from '../../../codec/text/sentence.ts';
import { plural } from '../../render/numbers.ts';
import { withSlashes } from '../../render/paths.ts';

/** One cause of a folder's problems, explained for the page, with the files that it affects. */
export interface FolderProblem extends Explanation {
  readonly files: string[];
}

type Status = Pick<FolderRow, 'troubles'> & { readonly waiting?: readonly WaitingEntry[] | undefined };

/**
 * Groups a folder's problems by cause. It omits what has its own place on the page: the guard's prompt, the files that
 * wait for a decision, and the server's outage.
 * @param isServerDown the outage banner is shown.
 */
export function folderProblemsOf(folder: Status, isServerDown: boolean): FolderProblem[] {
  const asked = new Set(folder.waiting?.map(({ path }) => path));
  const byText = new Map<string, FolderProblem>();
  for (const { file, ...reason } of folder.troubles) {
    if (file === null ? hasCause(reason, 'held') : asked.has(file)) continue;
    if (isServerDown && causeOf(reason)?.isOutage) continue;
    const problem = problemAt(file, explain(reason));
    if (problem.severity === 'stopped') return [problem];
    const key = problem.title ?? problem.text;
    if (!byText.has(key)) byText.set(key, problem);
    if (file !== null) byText.get(key)!.files.push(file);
  }
  return [...byText.values()];
}

function problemAt(file: string | null, { title, text, severity, remedy }: Explanation): FolderProblem {
  // One file's failure does not show that the whole folder has stopped.
  const isOfFolder = file === null || severity !== 'stopped';
  return {
    title: text === '' ? null : title,
    text: asSentence(withSlashes(text || (title ?? ''))),
    severity: isOfFolder ? severity : 'problem',
    remedy: isOfFolder ? remedy : null,
    files: [],
  };
}

/** Returns the status text that follows "Your folder ~/Team:". */
export function folderSummaryOf(folder: FolderRow): string {
  const { status, pending } = folder;
  const troubles = folderProblemsOf(folder, false);
  if (troubles[0]?.severity === 'stopped') return 'not syncing';
  const rest = pending > 0 ? `, ${plural(pending, 'change')} to go` : '';
  const onlyWaits = troubles.length > 0 && folder.troubles.every((problem) => explain(problem).severity === 'waiting');
  return {
    up_to_date: folder.sending ? 'sending' : 'up to date',
    syncing: `syncing${rest}`,
    offline: `offline${rest}`,
    paused: 'paused',
    held: 'waiting for your answer',
    attention: onlyWaits ? 'some files have not arrived' : 'needs attention',
  }[status];
}
