// The form of a row in the table of causes (causes.ts), and the shorthands that write one.
import type { Advice } from '../errors.ts';

/** The page's button. */
export type Remedy = 'locate' | 'stop' | 'select' | 'reveal' | 'rename-at-gateway';

/** `stopped`: nothing in the folder syncs. `waiting`: it ends without the user. */
export type Severity = 'stopped' | 'problem' | 'waiting';

/** Chooses between the words for a terminal and for a page, whose readers know a server, computers, folders and buttons. */
export type Say = (atTerminal: string, onPage?: string) => string;

/** Without a final full stop. The arguments are inserted as they are, so a name is never reworded. */
export type Words<Name extends string> = (args: Readonly<Record<Name, string>>, say: Say) => string;

/** Makes a command line from its first words, a file's name, and what follows the name. It quotes the name for one shell. */
export type FileCommand = (start: string, name: string, more?: { operand?: string; flags?: string }) => string;

export interface Cause<Name extends string = never> {
  readonly severity: Severity;
  readonly remedy: Remedy | null;
  /** What has happened, as a page's heading. `message`: the error's own message is plain enough. null: `text` says it. */
  readonly title: Words<Name> | 'message' | null;
  readonly text: Words<Name> | null;
  /** For the icon and its notifications. It has no arguments, because a lock screen may show it. */
  readonly notice?: readonly [text: string, advice: string];
  /** It follows from an outage of the server, which has its own banner. */
  readonly isOfOutage?: true;
  /** The suggestion of a tracker's error, if it names a file. Only the daemon knows how its user's shell quotes that. */
  readonly suggestion?: (args: Readonly<Record<Name, string>>, mt: FileCommand) => Advice;
}

type Text<Name extends string> = string | Words<Name>;

function wordsOf<Name extends string>(text: Text<Name>): Words<Name> {
  return typeof text === 'string' ? () => text : text;
}

/** A path's problem. The text follows the path, as in `plan.txt: <text>`. */
export function problem<Name extends string = never>(remedy: Remedy | null, text: Text<Name>): Cause<Name> {
  return { severity: 'problem', remedy, title: null, text: wordsOf(text) };
}

/** What has happened, and what to do. */
export function titled<Name extends string = never>(
  title: Text<Name>,
  text: Text<Name> | null,
  more: Partial<Cause<Name>> = {},
): Cause<Name> {
  return {
    severity: 'problem',
    remedy: null,
    title: wordsOf(title),
    text: text === null ? null : wordsOf(text),
    ...more,
  };
}

/** An error whose message suits a page, and whose suggestion does not. */
export function advised<Name extends string = never>(
  text: Text<Name> | null,
  suggestion?: Cause<Name>['suggestion'],
): Cause<Name> {
  return { ...titled('', text), title: 'message', ...(suggestion && { suggestion }) };
}
