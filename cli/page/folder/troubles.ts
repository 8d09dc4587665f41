// Converts a folder's status to the page's texts: each cause once, with its files and its remedy. Pure.
import { causeOf, type Explanation, explain, hasCause } from '../../../codec/causes/causes.ts';
import type { FolderRow, Waiting } from '../../../codec/control/folder-api.ts';
import { asSentence } from '../../../codec/text/sentence.ts';
import { plural } from '../../render/numbers.ts';
import { withSlashes } from '../../render/paths.ts';

export interface Trouble extends Explanation {
  readonly files: string[];
}

type Status = Pick<FolderRow, 'troubles'> & { readonly waiting?: readonly Waiting[] | undefined };

/**
 * Groups a folder's problems by cause. It omits what has its own place on the page: the guard's prompt, the files that
 * wait for a decision, and the server's outage.
 * @param isServerDown the outage banner is shown.
 */
export function troublesOf(folder: Status, isServerDown: boolean): Trouble[] {
  const asked = new Set(folder.waiting?.map(({ path }) => path));
  const byWords = new Map<string, Trouble>();
  for (const { file, ...reason } of folder.troubles) {
    if (file === null ? hasCause(reason, 'held') : asked.has(file)) continue;
    if (isServerDown && causeOf(reason)?.isOfOutage) continue;
    const trouble = troubleAt(file, explain(reason));
    if (trouble.severity === 'stopped') return [trouble];
    const key = trouble.title ?? trouble.text;
    if (!byWords.has(key)) byWords.set(key, trouble);
    if (file !== null) byWords.get(key)!.files.push(file);
  }
  return [...byWords.values()];
}

function troubleAt(file: string | null, { title, text, severity, remedy }: Explanation): Trouble {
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
export function summaryOf(folder: FolderRow): string {
  const { status, pending } = folder;
  const troubles = troublesOf(folder, false);
  if (troubles[0]?.severity === 'stopped') return 'not syncing';
  const rest = pending > 0 ? `, ${plural(pending, 'change')} to go` : '';
  const onlyWaits = troubles.length > 0 && folder.troubles.every((one) => explain(one).severity === 'waiting');
  return {
    up_to_date: 'up to date',
    syncing: `syncing${rest}`,
    offline: `offline${rest}`,
    paused: 'paused',
    held: 'waiting for your answer',
    attention: onlyWaits ? 'some files have not arrived' : 'needs attention',
  }[status];
}
