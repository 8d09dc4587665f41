// Reads the configuration file of a daemon (TOML): one table of options, spelled like the flags. An unknown option is
// refused, because nobody would notice a misspelled limit otherwise.
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { parse, TomlError } from 'smol-toml';
import { MtError } from '../errors.ts';
import { printable } from '../ids.ts';
import { configDir } from '../system/base/default-paths.ts';
import { resolveTypedPath } from '../system/base/typed-path.ts';
import { decodeText, LINE_BREAK } from '../text/typed-text.ts';

/** A hand-written file has a few lines. */
const FILE_BYTES_MAX = 64 * 1024;
const BACKSLASH_ADVICE = "In TOML a path with backslashes needs single quotes: name = 'D:\\data'.";

export interface ConfigFile {
  readonly path: string;
  /** Each value as the text that its flag would have. */
  readonly values: ReadonlyMap<string, string>;
}

/**
 * Reads the file named by --config or else by the environment (MT_PEERD_CONFIG). The default is <program>.toml in the
 * configuration directory, which may be missing.
 * @throws MtError PATH_NOT_FOUND, PERMISSION, INVALID_ARGUMENT with line and key.
 */
export function readConfigFile(
  program: string,
  flag: string | undefined,
  env: NodeJS.ProcessEnv,
  options: readonly string[],
): ConfigFile | null {
  const named = flag ?? (env[environmentName(program, 'config')] || undefined);
  const path = named === undefined ? join(configDir(env), `${program}.toml`) : resolveTypedPath(named, env);
  const text = readText(path);
  if (text !== null) return { path, values: valuesOf(withPlainBlanks(text), path, options) };
  if (named === undefined) return null;
  throw new MtError('PATH_NOT_FOUND', `The configuration file ${path} does not exist`);
}

/**
 * Rejects a Windows path that TOML's escapes have mangled. Between double quotes, TOML reads the `\t` and `\f` of
 * D:\team\files as a tab and a form feed, and `C:\x64` as `C:d`.
 * @throws MtError INVALID_ARGUMENT
 */
export function requireUnescapedPath(text: string, where: string): void {
  if (!/\p{Cc}|^[A-Z]:[^\\/]/u.test(text)) return;
  throw new MtError(
    'INVALID_ARGUMENT',
    `${where} reads as "${printable(text)}": between double quotes a backslash begins an escape, such as \\t for a tab`,
    BACKSLASH_ADVICE,
  );
}

/** Returns an option's environment variable: `MT_PEERD_DATA_DIR` for mt-peerd's --data-dir. */
export function environmentName(program: string, option: string): string {
  return `${program}-${option}`.toUpperCase().replaceAll('-', '_');
}

function readText(path: string): string | null {
  try {
    const { size } = statSync(path);
    if (size > FILE_BYTES_MAX) throw new MtError('INVALID_ARGUMENT', `The configuration file ${path} is too large`);
    return decodeText(readFileSync(path), `The configuration file ${path}`);
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return null;
    if (cause instanceof MtError) throw cause;
    throw new MtError('PERMISSION', `The configuration file ${path} cannot be read (${code})`, undefined, { cause });
  }
}

/** Replaces lone carriage returns and no-break spaces, which TOML rejects and text copied from a web page contains. */
function withPlainBlanks(text: string): string {
  const lines = text.split(LINE_BREAK).join('\n');
  return lines.replaceAll(/("(?:[^"\\\n]|\\.)*"|'[^'\n]*'|#.*)|[\p{Zs}\p{Cf}]/gu, (_, kept?: string) => kept ?? ' ');
}

function valuesOf(text: string, path: string, options: readonly string[]): Map<string, string> {
  const values = new Map<string, string>();
  for (const [name, value] of Object.entries(parsed(text, path))) {
    if (!options.includes(name)) {
      throw new MtError(
        'INVALID_ARGUMENT',
        `The configuration file ${path} sets "${printable(name)}", but there is no such option`,
        `The options are ${options.join(', ')}.`,
      );
    }
    if (typeof value !== 'string' && typeof value !== 'boolean' && typeof value !== 'number') {
      throw new MtError('INVALID_ARGUMENT', `${path}: ${name} takes a text, a number, true or false`);
    }
    values.set(name, String(value));
  }
  return values;
}

function parsed(text: string, path: string): Record<string, unknown> {
  try {
    return parse(text);
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    const why = error.message.split('\n')[0]!.replace(/^Invalid TOML document: /, '');
    const line = text.split('\n')[error.line - 1] ?? '';
    throw new MtError('INVALID_ARGUMENT', `${path}, line ${error.line}: ${why}`, adviceFor(line));
  }
}

function adviceFor(line: string): string {
  if (/[“”„‘’]/.test(line)) return 'Replace the typographic quotation marks with plain ones: name = "value".';
  if (/".*\\/.test(line)) return BACKSLASH_ADVICE;
  return 'It is TOML: name = "value".';
}
