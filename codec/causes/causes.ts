// The table of causes: why a folder does not sync, or a request has failed. A program reports a cause with its
// arguments, and `mt`, the page and the icon look up its severity, remedy and message here. No program parses another's
// messages.
//
// The names of causes and arguments are public (`cause` and `args` in JSON): add to them, and never rename one.
import type { Advice, ErrorCode, MtError, Reason } from '../errors.ts';
import type { Cause, FileCommand, Remedy, SelectText, Severity } from './cause.ts';
import { CAUSE_OF_CODE, ERROR_CAUSES } from './error-causes.ts';
import { FOLDER_CAUSES } from './folder-causes.ts';

/** Every known reason why a folder does not sync or a request fails, by its public name. */
export const CAUSES = { ...FOLDER_CAUSES, ...ERROR_CAUSES };

/** The stable, machine-readable name of a kind of problem. */
export type CauseName = keyof typeof CAUSES;
type NamesOf<C extends CauseName> = (typeof CAUSES)[C] extends Cause<infer Name> ? Name : never;
type ArgsOf<C extends CauseName> = [NamesOf<C>] extends [never] ? [] : [args: Readonly<Record<NamesOf<C>, string>>];

/** A reason as another program has reported it. */
type Reported = Reason & { readonly code?: string | null | undefined };

const AT_TERMINAL: SelectText = (words) => words;
const ON_PAGE: SelectText = (_, words = '') => words;

/** Returns the reason for a cause, with the table's terminal message. */
export function because<C extends CauseName>(cause: C, ...args: ArgsOf<C>): Reason {
  const { text } = CAUSES[cause] as Cause<string>;
  return withCause(text?.(args[0] ?? {}, AT_TERMINAL) ?? '', cause, ...args);
}

/** Returns the reason for a cause, with a custom terminal message. */
export function withCause<C extends CauseName>(message: string, cause: C, ...[args]: ArgsOf<C>): Reason {
  return { message, cause, ...(args && { args }) };
}

/** Prepends text to a reason, both for the terminal and for pages. */
export function prefixReason(lead: string, { message, cause, args }: Reason): Reason {
  return { message: lead + message, ...(cause && { cause }), args: { ...args, lead: lead + (args?.lead ?? '') } };
}

/**
 * Converts an error to a folder's problem. The suggestion is appended to the message, so `args.plain` gives pages the
 * message without a command.
 */
export function problemFromError({ code, reason, message, suggestion, command }: MtError): Reason {
  const cause = reason.cause ?? CAUSE_OF_CODE[code] ?? 'other';
  const isShown = causeOf({ cause })?.title === 'message' && suggestion !== undefined;
  const args =
    isShown && (command !== undefined || cause !== 'other') ? { ...reason.args, plain: message } : reason.args;
  return { message: suggestion ? `${message}. ${suggestion}` : message, cause, ...(args && { args }) };
}

/** Picks the fields of a reason from a larger object. */
export function pickReason({ message, cause = 'other', args }: Reason): Reason {
  return { message, cause, ...(args && { args }) };
}

/** Picks `cause` and `args`, for a response that carries the message under another field name. */
export function pickCause({ cause, args }: Reason): Omit<Reason, 'message'> {
  return { ...(cause && { cause }), ...(args && { args }) };
}

export function hasCause(reason: Omit<Reason, 'message'> | null | undefined, ...causes: CauseName[]): boolean {
  return causes.includes(reason?.cause as CauseName);
}

/** Looks up a reason in the table of causes. Returns undefined if its cause is missing or from a later release. */
export function causeOf({ cause, code }: Omit<Reported, 'message'>): Cause<string> | undefined {
  const name = cause ?? (code && Object.hasOwn(CAUSE_OF_CODE, code) ? CAUSE_OF_CODE[code as ErrorCode] : undefined);
  return name !== undefined && Object.hasOwn(CAUSES, name) ? (CAUSES[name as CauseName] as Cause<string>) : undefined;
}

/** Returns the table's suggestion for a reason, if there is one. */
export function suggestionOf(reason: Reason, mt: FileCommand): Advice | undefined {
  return causeOf(reason)?.suggestion?.(reason.args ?? {}, mt);
}

/** A problem as presented to the user, with its message templates filled in. */
export interface Explanation {
  /** null: the text states what happened. */
  readonly title: string | null;
  readonly text: string;
  readonly severity: Severity;
  readonly remedy: Remedy | null;
}

/** Formats a reason for a page. A reason without a known cause keeps its message. */
export function explain(reason: Reported): Explanation {
  const { title, text, severity, remedy } = causeOf(reason) ?? (CAUSES.other as Cause<string>);
  const args = reason.args ?? {};
  const words = text?.(args, ON_PAGE) ?? '';
  if (title === 'message') return { title: args.plain ?? reason.message, text: words, severity, remedy };
  const lead = args.lead ?? '';
  if (title === null) return { title, text: lead + words, severity, remedy };
  return { title: lead + title(args, ON_PAGE), text: words, severity, remedy };
}

/** Formats a reason for a page, as a single string. */
export function reasonTextForPage(reason: Reported): string {
  const { title, text } = explain(reason);
  return [title, text].filter(Boolean).join('. ');
}

/** Formats an error for a page. A suggestion that names a command is omitted, since a page has buttons instead. */
export function errorTextForPage(
  error: Reported & { readonly suggestion?: string | undefined; readonly command?: string | undefined },
): { message: string; advice: string | null } {
  const { title, text } = explain(error);
  if (title === null) return { message: text, advice: null };
  const isSuggestionPlain = (causeOf(error) ?? CAUSES.other) === CAUSES.other && error.command === undefined;
  return { message: title, advice: (isSuggestionPlain ? error.suggestion : text && `${text}.`) || null };
}
