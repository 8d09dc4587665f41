// Shell quoting for this system, for commands in messages and for the lines of `mt shell`. Other members choose the
// names in those commands, so no shell into which a command is pasted may evaluate any part of a name.
import { escapeBidi } from '../../text/bidi.ts';
import { SYSTEM } from './kind.ts';

/** The escape character. Windows has none, since a backslash is its path separator. */
export const ESCAPE: string | null = SYSTEM === 'windows' ? null : '\\';

/** Quotes a file name or argument as one shell word, unless it is safe as it is. */
export function shellWord(text: string, system = SYSTEM): string {
  return system === 'windows' ? windowsWord(text) : posixWord(text);
}

/**
 * Quotes a group's file name as an argument of `mt`. No flag may follow it, since a name that begins with a dash is
 * preceded by `--`.
 */
export function fileArgument(name: string, system = SYSTEM): string {
  const word = shellWord(escapeBidi(name), system);
  return name.startsWith('-') ? `${shellWord('--', system)} ${word}` : word;
}

/** Quotes a word for sh, bash, zsh and fish. */
function posixWord(text: string): string {
  // zsh expands a leading `=`.
  if (/^(?!=)[\w.@%+=:,/-]+$/.test(text)) return text;
  // PowerShell runs here too. It has no backslash escape and ends a string at a typographic quote, but accepts `"'"`
  // like the other shells.
  const hasCode = /[$`;&|()<>]/.test(text);
  // fish takes a backslash as an escape before a backslash or a quote, also within single quotes.
  const escaped = text.replaceAll(/['‘’‚‛]|\\(?=[\\'‘’‚‛]|$)/g, (character) => {
    if (character === '\\') return `'\\\\'`;
    if (hasCode) return `'"${character}"'`;
    return character === "'" ? `'\\''` : character;
  });
  return `'${escaped}'`;
}

/**
 * Quotes a word for PowerShell and cmd.exe. Where no spelling suits both, PowerShell gets the right name, and cmd.exe
 * runs nothing.
 */
function windowsWord(text: string): string {
  // PowerShell splats `@a`, makes a list of `a,b`, splits `-a.txt` at the dot, and keeps a bare `--` from a script such
  // as mt.ps1.
  if (/^(?:--?\w[\w-]*|[\w.+=:/\\][\w.@+=:/\\-]*)$/.test(text)) return text;
  const isExpanded = /[$`“”„]/.test(text);
  // To cmd.exe single quotes mean nothing.
  if (isExpanded && !/[&|<>^%"]/.test(text)) return `'${text.replaceAll(/['‘’‚‛]/g, '$&$&')}'`;
  return `"${text.replaceAll(/[$`“”„]/g, '`$&').replaceAll('"', '""')}"`;
}
