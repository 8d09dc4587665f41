// Turns a folder's status into what the page says: each cause once, with its files and its remedy. It is pure.
// The daemon reports troubles as text, so test/cli/page/folder/troubles.test.ts feeds this file the daemon's own messages.
import type { FolderRow, Waiting } from '../../../codec/control/folder-api.ts';
import { describeHold } from '../../../codec/control/hold-text.ts';
import { TROUBLE_PATTERNS } from '../../../codec/control/trouble-patterns.ts';
import { plural } from '../../render/numbers.ts';
import { withoutCommands } from '../api/words.ts';

type Remedy = 'locate' | 'stop' | 'select' | 'reveal' | 'rename-at-gateway';

interface Cause {
  /** null: the files' names stand in its place. */
  readonly title: string | null;
  readonly text: string;
  readonly remedy: Remedy | null;
  /** `stopped`: nothing in the folder syncs. `waiting`: it ends without the user. */
  readonly severity: 'stopped' | 'problem' | 'waiting';
}

export interface Trouble extends Cause {
  readonly files: string[];
}

type Status = Pick<FolderRow, 'status' | 'held' | 'troubles'> & { readonly waiting?: readonly Waiting[] | undefined };

const stopped = (title: string, text: string, remedy: Remedy | null): Cause => ({
  title,
  text,
  remedy,
  severity: 'stopped',
});
const waiting = (title: string): Cause => ({
  title,
  text: 'Syncing continues by itself when that computer is on and connected.',
  remedy: null,
  severity: 'waiting',
});

const FILES_STAY = 'The files stay on this computer, and no longer sync.';
const CAUSES: readonly (readonly [message: RegExp, cause: (match: RegExpExecArray) => Cause])[] = [
  [
    TROUBLE_PATTERNS.folderMissing,
    () =>
      stopped(
        'The folder cannot be found',
        'It was moved, renamed or deleted, or its disk is not connected. The others keep their files.',
        'locate',
      ),
  ],
  [TROUBLE_PATTERNS.notMember, ([title]) => stopped(title, FILES_STAY, 'stop')],
  [TROUBLE_PATTERNS.groupEnded, ([, group]) => stopped(`The group ${group} was deleted`, FILES_STAY, 'stop')],
  [
    TROUBLE_PATTERNS.olderTrackers,
    () => stopped('The server needs an upgrade', 'Tell whoever runs it. Syncing then continues by itself.', null),
  ],
  [
    /^Another computer uses a copy of this data directory/,
    () =>
      stopped(
        'Another computer is a copy of this one',
        'The server cannot tell the two apart. Ask whoever runs it to give one of them a new identity.',
        null,
      ),
  ],
  [
    TROUBLE_PATTERNS.diskFull,
    ([, count]) => ({
      title: 'This computer’s disk is full',
      text: `${count ? `${count} files do not fit. ` : ''}Free some space, or keep fewer folders here. Syncing then continues by itself.`,
      remedy: 'select',
      severity: 'problem',
    }),
  ],
  [
    /(\S+) has this file, but (their computer cannot be reached|did not send it)[^"]*$/,
    ([, user]) => waiting(`Waiting for ${user}’s computer, which cannot be reached`),
  ],
  [
    /(Nobody who has this file is online|their computers cannot be reached|none of the missing pieces|^No computer sent it)[^"]*$/,
    () => waiting('Waiting for a computer that is off or cannot be reached'),
  ],
];

function causeOf({ file, message }: FolderRow['troubles'][number]): Cause {
  for (const [pattern, cause] of CAUSES) {
    const match = pattern.exec(message);
    if (match) return cause(match);
  }
  // Without the file's name, files with one cause have one message.
  const reason = withoutCommands(message.replace(/^".*" cannot be fetched right now\. /s, '')) ?? 'It does not sync';
  return {
    title: null,
    text: reason.replace(/[^.?]$/, '$&.'),
    remedy: file === null ? null : remedyOf(reason),
    severity: 'problem',
  };
}

function remedyOf(reason: string): Remedy | null {
  if (/\. Rename .* on another computer$/.test(reason)) return 'rename-at-gateway';
  return /\. (Rename|Move|Delete your|Check its|Save it) /.test(reason) ? 'reveal' : null;
}

/**
 * Leaves out what has its own place on the page: the guard's question, the files that wait for a decision, and the server's outage.
 * @param isServerDown the banner says so.
 */
export function troublesOf(folder: Status, isServerDown: boolean): Trouble[] {
  const asked = new Set(folder.waiting?.map(({ path }) => path));
  const byCause = new Map<string, Trouble>();
  for (const { file, message } of folder.troubles) {
    if (file === null ? folder.held && message === describeHold(folder.held) : asked.has(file)) continue;
    const cause = causeOf({ file, message });
    if (cause.severity === 'stopped') return [{ ...cause, files: [] }];
    const followsOutage = cause.severity === 'waiting' || (cause.title === null && /\bserver\b/.test(cause.text));
    if (isServerDown && followsOutage) continue;
    const key = cause.title ?? cause.text;
    if (!byCause.has(key)) byCause.set(key, { ...cause, files: [] });
    if (file !== null) byCause.get(key)!.files.push(file);
  }
  return [...byCause.values()];
}

/** What follows "Your folder ~/Team:". */
export function summaryOf(folder: FolderRow): string {
  const { status, pending } = folder;
  const troubles = troublesOf(folder, false);
  if (troubles[0]?.severity === 'stopped') return 'not syncing';
  const rest = pending > 0 ? `, ${plural(pending, 'change')} to go` : '';
  const onlyWaits = troubles.length > 0 && folder.troubles.every((one) => causeOf(one).severity === 'waiting');
  return {
    up_to_date: 'up to date',
    syncing: `syncing${rest}`,
    offline: `offline${rest}`,
    paused: 'paused',
    held: 'waiting for your answer',
    attention: onlyWaits ? 'some files have not arrived' : 'needs attention',
  }[status];
}
