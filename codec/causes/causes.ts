// The one table of causes: why a folder does not sync, or a request has failed. A program reports a cause with its arguments, and `mt`,
// the page and the icon look up its severity, its remedy and its words here. No program reads another's sentences.
//
// The names of causes and arguments are public (`cause` and `args` in JSON): add to them, and never rename one.
import type { Advice, ErrorCode, MtError, Reason } from '../errors.ts';
import type { Cause, FileCommand, Remedy, Say, Severity } from './cause.ts';
import { CAUSE_OF_CODE, ERROR_CAUSES } from './error-causes.ts';
import { FOLDER_CAUSES } from './folder-causes.ts';

export const CAUSES = { ...FOLDER_CAUSES, ...ERROR_CAUSES };

export type CauseName = keyof typeof CAUSES;
type NamesOf<C extends CauseName> = (typeof CAUSES)[C] extends Cause<infer Name> ? Name : never;
type ArgsOf<C extends CauseName> = [NamesOf<C>] extends [never] ? [] : [args: Readonly<Record<NamesOf<C>, string>>];

/** A reason as another program has reported it. Releases up to 0.6.0 name no cause. */
type Reported = Reason & { readonly code?: string | null | undefined };

const AT_TERMINAL: Say = (words) => words;
const ON_PAGE: Say = (_, words = '') => words;

/** A reason in the table's words for a terminal. */
export function because<C extends CauseName>(cause: C, ...args: ArgsOf<C>): Reason {
  const { text } = CAUSES[cause] as Cause<string>;
  return withCause(text?.(args[0] ?? {}, AT_TERMINAL) ?? '', cause, ...args);
}

/** A reason with its own message for a terminal. */
export function withCause<C extends CauseName>(message: string, cause: C, ...[args]: ArgsOf<C>): Reason {
  return { message, cause, ...(args && { args }) };
}

/** Puts plain words before a reason, for every reader. */
export function prefixed(lead: string, { message, cause, args }: Reason): Reason {
  return { message: lead + message, ...(cause && { cause }), args: { ...args, lead: lead + (args?.lead ?? '') } };
}

/** An error as a folder's trouble. Its suggestion becomes a part of the message, so a page gets the words without a command apart. */
export function troubleOf({ code, reason, message, suggestion, command }: MtError): Reason {
  const cause = reason.cause ?? CAUSE_OF_CODE[code] ?? 'other';
  const isShown = causeOf({ cause })?.title === 'message' && suggestion !== undefined;
  const args =
    isShown && (command !== undefined || cause !== 'other') ? { ...reason.args, plain: message } : reason.args;
  return { message: suggestion ? `${message}. ${suggestion}` : message, cause, ...(args && { args }) };
}

/** The fields of a reason, without the others of the object that has them. */
export function reasonIn({ message, cause = 'other', args }: Reason): Reason {
  return { message, cause, ...(args && { args }) };
}

/** The fields that accompany a sentence in an answer which has its own name for that. */
export function causeIn({ cause, args }: Reason): Omit<Reason, 'message'> {
  return { ...(cause && { cause }), ...(args && { args }) };
}

export function hasCause(reason: Omit<Reason, 'message'> | null | undefined, ...causes: CauseName[]): boolean {
  return causes.includes(reason?.cause as CauseName);
}

/** undefined also for a cause of a later release. */
export function causeOf({ cause, code }: Omit<Reported, 'message'>): Cause<string> | undefined {
  const name = cause ?? (code && Object.hasOwn(CAUSE_OF_CODE, code) ? CAUSE_OF_CODE[code as ErrorCode] : undefined);
  return name !== undefined && Object.hasOwn(CAUSES, name) ? (CAUSES[name as CauseName] as Cause<string>) : undefined;
}

/** The suggestion of a cause that has one in the table. */
export function suggestionOf(reason: Reason, mt: FileCommand): Advice | undefined {
  return causeOf(reason)?.suggestion?.(reason.args ?? {}, mt);
}

export interface Explanation {
  /** null: the text says what has happened. */
  readonly title: string | null;
  readonly text: string;
  readonly severity: Severity;
  readonly remedy: Remedy | null;
}

/** In a page's words. A reason without a known cause keeps its message. */
export function explain(reason: Reported): Explanation {
  const { title, text, severity, remedy } = causeOf(reason) ?? (CAUSES.other as Cause<string>);
  const args = reason.args ?? {};
  const words = text?.(args, ON_PAGE) ?? '';
  if (title === 'message') return { title: args.plain ?? reason.message, text: words, severity, remedy };
  const lead = args.lead ?? '';
  if (title === null) return { title, text: lead + words, severity, remedy };
  return { title: lead + title(args, ON_PAGE), text: words, severity, remedy };
}

/** The explanation as one text. */
export function plainText(reason: Reported): string {
  const { title, text } = explain(reason);
  return [title, text].filter(Boolean).join('. ');
}

/** What a page says of an error. A suggestion that names a command is left out, since a page has buttons instead. */
export function plainWords(
  error: Reported & { readonly suggestion?: string | undefined; readonly command?: string | undefined },
): { message: string; advice: string | null } {
  const { title, text } = explain(error);
  if (title === null) return { message: text, advice: null };
  const isSuggestionPlain = (causeOf(error) ?? CAUSES.other) === CAUSES.other && error.command === undefined;
  return { message: title, advice: (isSuggestionPlain ? error.suggestion : text && `${text}.`) || null };
}
