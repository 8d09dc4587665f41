// What the daemon says, for people without a terminal: sentences that name a command are left out. The page has buttons for them.
import type { AnswerError } from './server.ts';

const COMMAND = /\bmt(-\w+)? \w|\s--\w/;
const IN_PARENTHESES = / \(mt [\w <>]+\)/g;

export function withoutCommands(text: string): string | null {
  const sentences = text
    .replaceAll(IN_PARENTHESES, '')
    .split(/(?<=[.?]) (?=[A-Z])/)
    .filter((sentence) => !COMMAND.test(sentence));
  return sentences.join(' ') || null;
}

export function adviceOf({ suggestion }: AnswerError): string | null {
  return suggestion === null ? null : withoutCommands(suggestion);
}
