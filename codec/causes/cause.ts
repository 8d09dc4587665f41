// The form of a row in the table of causes (causes.ts), and the shorthands that write one.
import type { Advice } from '../errors.ts';

/** The action that the page offers as a button. */
export type Remedy = 'locate' | 'stop' | 'select' | 'reveal' | 'rename-at-gateway';

/** How serious a cause is. `stopped`: nothing in the folder syncs. `waiting`: it resolves without the user. */
export type Severity = 'stopped' | 'problem' | 'waiting';

/**
 * Selects the terminal's or the page's variant of a text. A page's readers know only a server, computers, folders and
 * buttons.
 */
export type SelectText = (atTerminal: string, onPage?: string) => string;

/** Formats a message, without a final full stop. Arguments are inserted verbatim, so a name is never reworded. */
export type MessageTemplate<Name extends string> = (args: Readonly<Record<Name, string>>, select: SelectText) => string;

/**
 * Makes a command line from its first words, a file's name, and what follows the name. It quotes the name for one
 * shell.
 */
export type FileCommand = (start: string, name: string, more?: { operand?: string; flags?: string }) => string;

/** The definition of one kind of problem: its severity, remedy and message templates. */
export interface Cause<Name extends string = never> {
  readonly severity: Severity;
  readonly remedy: Remedy | null;
  /** A page's heading, which states what happened. `message`: use the error's own message. null: `text` states it. */
  readonly title: MessageTemplate<Name> | 'message' | null;
  readonly text: MessageTemplate<Name> | null;
  /** The text for the icon and its notifications. It has no arguments, because a lock screen may show it. */
  readonly notice?: readonly [text: string, advice: string];
  /** Whether the cause follows from a server outage, which has its own banner. */
  readonly isOutage?: true;
  /**
   * Builds the suggestion of a tracker's error that names a file. Only the daemon knows how its user's shell quotes
   * names.
   */
  readonly suggestion?: (args: Readonly<Record<Name, string>>, mt: FileCommand) => Advice;
}

type Text<Name extends string> = string | MessageTemplate<Name>;

function toTemplate<Name extends string>(text: Text<Name>): MessageTemplate<Name> {
  return typeof text === 'string' ? () => text : text;
}

/** Defines the cause of a problem with one path. The text follows the path, as in `plan.txt: <text>`. */
export function problem<Name extends string = never>(remedy: Remedy | null, text: Text<Name>): Cause<Name> {
  return { severity: 'problem', remedy, title: null, text: toTemplate(text) };
}

/** Defines a cause with a title (what happened) and a text (what to do). */
export function titled<Name extends string = never>(
  title: Text<Name>,
  text: Text<Name> | null,
  more: Partial<Cause<Name>> = {},
): Cause<Name> {
  return {
    severity: 'problem',
    remedy: null,
    title: toTemplate(title),
    text: text === null ? null : toTemplate(text),
    ...more,
  };
}

/** Defines a cause for which a page shows the error's own message, but `text` instead of its suggestion. */
export function advised<Name extends string = never>(
  text: Text<Name> | null,
  suggestion?: Cause<Name>['suggestion'],
): Cause<Name> {
  return { ...titled('', text), title: 'message', ...(suggestion && { suggestion }) };
}
