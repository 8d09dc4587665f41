// The recovery file and the file of `--env`: restic's environment variables, one a line. No message quotes a line,
// which may be a secret.
import { readFileSync, statSync } from 'node:fs';
import { MtError } from '../../../codec/errors.ts';
import { errnoOf } from '../../../codec/system/base/errno.ts';
import { decodeText, LINE_BREAK } from '../../../codec/text/typed-text.ts';
import { parseRepositoryAddress, requireCredentials } from './address.ts';

/** The environment variables that give restic its repository and credentials. */
export type ResticVariables = Readonly<Record<string, string>>;

const FILE_SIZE_MAX = 65_536;
const OWN = ['RESTIC_REPOSITORY', 'RESTIC_PASSWORD'];
const ALLOWED =
  /^((AWS|B2|AZURE|GOOGLE|OS|ST|RCLONE)_\w+|RESTIC_(REPOSITORY|PASSWORD|REST_USERNAME|REST_PASSWORD|CACERT|TLS_CLIENT_CERT|COMPRESSION|PACK_SIZE)|(HTTPS?|NO)_PROXY|SSL_CERT_FILE)$/;
/** An assignment in the syntax of sh, cmd.exe, PowerShell or an INI file. */
const ASSIGNMENT = /^(?:export\s+|set\s+|\$env:)?([a-z_]\w*)\s*=(.*)$/i;
/**
 * The lines to skip: an empty line, a comment, the `export` of a wrapped line, or a section such as `[default]` of an
 * AWS credentials file.
 */
const SKIPPED = /^($|#|;|export$|\[[\w -]+\]$)/;
/** What a mail program puts before each line of a reply. */
const MAIL_QUOTE = /^[>\s]+/;
/** A quoted value. Typographic quotes count, because word processors substitute them for straight quotes. */
const QUOTED = /^(?:'((?:[^']|'\\'')*)'|"((?:[^"\\]|\\.)*)"|[‘’‚“”„]([^‘’“”]*)[‘’“”])(?:\s*;)?(?:\s+#.*)?$/;
/** A value with a variable, a command or the home directory in it, outside single quotes. */
const COMPUTED = /^(?:"(?:[^"\\]|\\.)*?|[^\s'"‘’‚“”„\\]*?)(?:\$[\w({$!?#*@-]|`)|^~\w*\/|^"?%[a-z_]\w{2,}%/i;
/** The characters that a shell interprets in a value without quotes, and that other readers of such files keep. */
const SHELL_SYNTAX = /[\s\\'"‘’“”;&|<>()]/;
/** Values that have such characters and only one sensible meaning: a Windows path, and the query of an Azure SAS. */
const LITERAL = /^(?:[a-z]:|\\)\\[^;&|<>"=]*[\w)]$|^\??\w+=[\w%:.,+/=-]*(?:&\w+=[\w%:.,+/=-]*)+$/i;
/** The comments of a recovery file whose line breaks were lost. */
const JOINED_COMMENTS = /^# mini-torrent recovery file.*?(?=export\s)/;
/** Consecutive lines of a recovery file, each with what has replaced its line break. */
const JOINED_EXPORTS = /(export\s+\w+=(?:'(?:[^']|'\\'')*'|[‘’][^‘’]*’))(?:[\s;]|\\[rn])*(?=export\s|$)/gy;

/** Reads and validates a recovery file. @throws MtError INVALID_ARGUMENT */
export function readRecoveryFile(path: string): ResticVariables {
  const text = readText(path);
  const variables = parseVariables(text, path);
  const lacking = OWN.find((name) => !variables[name]);
  if (lacking && new RegExp(`#.*${lacking}=`).test(text)) {
    const message = `${path} has ${lacking} only in a comment, so it may have lost its line breaks`;
    throw new MtError('INVALID_ARGUMENT', message, 'Begin a new line before each "export".');
  }
  if (lacking) {
    const advice = 'Name the file that mt offsite start wrote, with all its lines.';
    throw new MtError('INVALID_ARGUMENT', `${path} is not a recovery file: it has no ${lacking}`, advice);
  }
  return requireCredentials({ ...variables, RESTIC_REPOSITORY: parseRepositoryAddress(variables.RESTIC_REPOSITORY!) });
}

/**
 * Reads the file of `--env`, which must set neither the repository nor its password.
 * @throws MtError INVALID_ARGUMENT
 */
export function readEnvFile(path: string): ResticVariables {
  const variables = parseVariables(readText(path), path);
  const own = OWN.find((name) => name in variables);
  if (!own) return variables;
  const advice = 'Remove that line. To use a repository that exists, give this file as --recovery instead.';
  throw new MtError('INVALID_ARGUMENT', `${path} sets ${own}, which mt offsite start sets itself`, advice);
}

/** Returns the content of a recovery file. Its comments are short, so that a mail program does not wrap them. */
export function recoveryText(variables: ResticVariables): string {
  return [
    '# mini-torrent recovery file, format 1.',
    '# Keep it secret, and on no computer of the team.',
    '# To restore: mt offsite restore THIS_FILE DIRECTORY',
    '# Without mini-torrent: . ./THIS_FILE && restic snapshots',
    ...Object.entries(variables).map(([name, value]) => `export ${name}='${value.replaceAll("'", "'\\''")}'`),
    '',
  ].join('\n');
}

function parseVariables(text: string, path: string): ResticVariables {
  const variables: Record<string, string> = {};
  const statements = text.split(LINE_BREAK).flatMap((raw, index) => statementsOf(raw).map((line) => ({ line, index })));
  for (const { line, index } of statements) {
    const refuse = (what: string, advice: string): never => {
      throw new MtError('INVALID_ARGUMENT', `Line ${index + 1} of ${path} ${what}`, advice);
    };
    if (SKIPPED.test(line)) continue;

    const [, typedName, typedValue] =
      (line.includes('\0') ? null : ASSIGNMENT.exec(line)) ??
      refuse(
        'is not of the form NAME=value',
        'Save the file as plain text, with one variable on each line. Remove any other text.',
      );
    const name = typedName!.toUpperCase();
    if (!ALLOWED.test(name))
      refuse(
        `sets ${/^[A-Z][A-Z_]{0,30}$/.test(typedName!) ? name : 'a variable'}, which mt offsite does not pass to restic`,
        'Remove the line, or correct its name. S3 takes AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_DEFAULT_REGION.',
      );

    if (COMPUTED.test(typedValue!.trim()))
      refuse('needs a shell to compute its value', "Write the value itself, in 'single quotes'.");
    const value =
      unquoted(typedValue!) ??
      refuse(
        'has unmatched quotes, or a space or shell syntax outside quotes',
        `Write it on a line of its own: ${name}='value'`,
      );

    if ((variables[name] ?? value) !== value) refuse(`sets ${name} a second time`, 'Keep only the right line.');
    if (value !== '') variables[name] = value;
  }
  return variables;
}

/** Returns a line's statements: one, unless a password manager has joined the lines of a recovery file. */
function statementsOf(raw: string): string[] {
  const line = raw
    .replaceAll(/\p{Cf}/gu, '')
    .replace(MAIL_QUOTE, '')
    .trim()
    .replace(JOINED_COMMENTS, '');
  return line.replaceAll(JOINED_EXPORTS, '$1\n').split('\n');
}

/** Returns the value that the text after `=` stands for, or null if that is ambiguous. */
function unquoted(typed: string): string | null {
  if (!/^\s*['"‘’‚“”„]/.test(typed)) {
    const bare = typed
      .replace(/\s#.*$/, '')
      .trim()
      .replace(/;$/, '')
      .trim();
    return SHELL_SYNTAX.test(bare) && !LITERAL.test(bare) ? null : bare;
  }
  const [, single, double, typographic] = QUOTED.exec(typed.trim()) ?? [];
  return single?.replaceAll("'\\''", "'") ?? double?.replaceAll(/\\(["\\$`])/g, '$1') ?? typographic ?? null;
}

/** Reads a small text file. A pipe is accepted, so that a password manager can supply the file. */
function readText(path: string): string {
  let why: string;
  try {
    const stat = statSync(path);
    if (stat.isFIFO() || (stat.isFile() && stat.size <= FILE_SIZE_MAX)) return decodeText(readFileSync(path));
    why = stat.isFile() ? 'is too large for a file of variables' : 'is not a file';
  } catch (error) {
    why = errnoOf(error) === 'ENOENT' ? 'does not exist' : `cannot be read (${errnoOf(error)})`;
  }
  throw new MtError('INVALID_ARGUMENT', `${path} ${why}`, 'Name a text file with lines of the form NAME=value.');
}
