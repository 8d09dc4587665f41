// Formats a log line for a terminal: `19:40:07 warning: the disk is full  path=/data`. Other outputs get the JSON.
import { stylerOf } from '../system/process/styles.ts';
import { maskBidi } from '../text/bidi.ts';

/** The numbers by which pino writes these levels. */
const WARNING_LEVEL = 40;
const ERROR_LEVEL = 50;

interface LogEntry {
  level: number;
  time: number;
  msg?: string;
  /** Replaces the message, the error and the fields at a terminal. */
  sentence?: string;
  err?: { message?: string; type?: string; stack?: string };
  [field: string]: unknown;
}

type Styler = ReturnType<typeof stylerOf>;

/**
 * Converts a JSON log line to text.
 * @param line as pino writes it: one JSON document and a newline.
 * @param known the fields of every line, which are omitted.
 */
export function formatLogLine(line: string, known: Readonly<Record<string, unknown>>, isColoured: boolean): string {
  const { level, time, msg = '', err, ...fields } = parseEntry(line);
  const style = stylerOf(isColoured);

  const message = err?.message ? `${msg}: ${err.message}` : msg;
  let headline = `${style('dim', clock(time))} ${formatMessage(message, level, style)}`;
  const details = formatFields(fields, known);
  if (details !== '') headline += `  ${style('dim', details)}`;

  // A bug report needs the stack of an unexpected error.
  const isUnexpected = level >= ERROR_LEVEL && err?.type !== 'MtError';
  const frames = isUnexpected ? (err?.stack?.split('\n').slice(1) ?? []) : [];
  return `${[headline, ...frames.map(escapeForTerminal)].join('\n')}\n`;
}

/** Parses a line. Of an entry that has a `sentence`, only that is kept, as its message. */
function parseEntry(line: string): LogEntry {
  const entry = JSON.parse(line) as LogEntry;
  if (entry.sentence === undefined) return entry;
  return { level: entry.level, time: entry.time, msg: entry.sentence };
}

/** Gives a warning or an error its label and its colour. */
function formatMessage(message: string, level: number, style: Styler): string {
  const text = escapeForTerminal(message);
  if (level >= ERROR_LEVEL) return style('red', `error: ${text}`);
  if (level >= WARNING_LEVEL) return style('yellow', `warning: ${text}`);
  return text;
}

/** Writes the fields as `name=value`, except the known ones. */
function formatFields(fields: Readonly<Record<string, unknown>>, known: Readonly<Record<string, unknown>>): string {
  const pairs = Object.entries(fields)
    .filter(([name]) => !(name in known))
    .map(([name, value]) => `${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`);
  return escapeForTerminal(pairs.join(' '));
}

/** Replaces control characters, because a name that a peer has chosen must not command the terminal. */
function escapeForTerminal(text: string): string {
  return maskBidi(text.toWellFormed().replaceAll(/\p{Cc}/gu, '?'));
}

/** Formats the local time, such as 19:40:07. */
function clock(unixMs: number): string {
  return new Date(unixMs).toTimeString().slice(0, 'HH:MM:SS'.length);
}
