// The recovery file and the file of `--env`: restic's environment variables, one a line. The recovery file of a store
// in a bucket also has variables that begin with MT_STORE_, which restic never gets. No message quotes a line, which
// may be a secret.
import { readFileSync, statSync } from 'node:fs';
import * as v from 'valibot';
import { type BucketAccess, bucketAccessSchema } from '../../../codec/control/bucket.ts';
import { MtError } from '../../../codec/errors.ts';
import { errnoOf } from '../../../codec/system/base/errno.ts';
import { decodeText, LINE_BREAK } from '../../../codec/text/typed-text.ts';
import { parseRepositoryAddress, requireCredentials } from './address.ts';
import { checkEnvValue, type ValueCheck } from './env-values.ts';

/** The environment variables that give restic its repository and credentials. */
export type ResticVariables = Readonly<Record<string, string>>;

/** A store in a bucket, as a recovery file names it. */
export interface RecoveredStore {
  readonly address: string;
  readonly key: string;
  /** The bucket's credentials, under the names that `--env` takes. */
  readonly variables: ResticVariables;
}

/** The content of a recovery file. */
export interface Recovery {
  readonly variables: ResticVariables;
  readonly store: RecoveredStore | null;
}

/** The region that S3 servers without regions accept. */
const REGION_DEFAULT = 'us-east-1';
const STORE_PREFIX = 'MT_STORE_';
const STORE_VARIABLE = /^MT_STORE_(ADDRESS|KEY|AWS_\w+|RESTIC_CACERT|(HTTPS|NO)_PROXY)$/;
const storeSchema = v.pick(bucketAccessSchema, ['address', 'key']);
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

/** Reads a recovery file, and returns restic's part of it. @throws MtError INVALID_ARGUMENT */
export function readRecoveryFile(path: string): ResticVariables {
  return readRecovery(path).variables;
}

/** Reads and validates a recovery file. @throws MtError INVALID_ARGUMENT */
export function readRecovery(path: string): Recovery {
  const text = readText(path);
  const all = Object.entries(parseVariables(text, path));
  const variables = Object.fromEntries(all.filter(([name]) => !name.startsWith(STORE_PREFIX)));
  const ofStore = all.filter(([name]) => name.startsWith(STORE_PREFIX));
  const lacking = OWN.find((name) => !variables[name]);
  if (lacking && new RegExp(`#.*${lacking}=`).test(text)) {
    const message = `${path} has ${lacking} only in a comment, so it may have lost its line breaks`;
    throw new MtError('INVALID_ARGUMENT', message, 'Begin a new line before each "export".');
  }
  if (lacking) {
    const advice = 'Name the file that mt offsite start wrote, with all its lines.';
    throw new MtError('INVALID_ARGUMENT', `${path} is not a recovery file: it has no ${lacking}`, advice);
  }

  const repository = parseRepositoryAddress(variables.RESTIC_REPOSITORY!);
  return {
    variables: requireCredentials({ ...variables, RESTIC_REPOSITORY: repository }),
    store: ofStore.length === 0 ? null : storeIn(ofStore, variables, path),
  };
}

/** Returns the store of a recovery file. Without credentials of its own, it has those of the repository. */
function storeIn(lines: readonly [string, string][], variables: ResticVariables, path: string): RecoveredStore {
  const unprefixed = lines.map(([name, value]): [string, string] => [name.slice(STORE_PREFIX.length), value]);
  const { ADDRESS = '', KEY = '', ...own } = Object.fromEntries(unprefixed);
  const store = { address: ADDRESS.replace(/\/+$/, ''), key: KEY.toLowerCase() };
  const [issue] = v.safeParse(storeSchema, store).issues ?? [];
  if (issue) {
    const name = STORE_PREFIX + v.getDotPath(issue)!.toUpperCase();
    throw new MtError('INVALID_ARGUMENT', `${path} has no valid ${name}`, 'Compare that line with the original file.');
  }
  return { ...store, variables: Object.keys(own).length > 0 ? own : credentialsIn(variables) };
}

function credentialsIn(variables: ResticVariables): ResticVariables {
  return Object.fromEntries(Object.entries(variables).filter(([name]) => STORE_VARIABLE.test(STORE_PREFIX + name)));
}

/**
 * Reads the file of `--env`, which must set neither the repository nor its password. The probe, the store and restic
 * all get the values that this returns.
 * @throws MtError INVALID_ARGUMENT
 */
export function readEnvFile(path: string): ResticVariables {
  const variables = parseVariables(readText(path), path, checkEnvValue);
  const own = Object.keys(variables).find((name) => OWN.includes(name) || name.startsWith(STORE_PREFIX));
  if (!own) return variables;
  const advice = 'Remove that line. To use a repository that exists, give this file as --recovery instead.';
  throw new MtError('INVALID_ARGUMENT', `${path} sets ${own}, which mt offsite start sets itself`, advice);
}

/** Returns the content of a recovery file. Its comments are short, so that a mail program does not wrap them. */
export function recoveryText(variables: ResticVariables, store: RecoveredStore | null = null): string {
  const lineOf = ([name, value]: [string, string], prefix = ''): string =>
    `export ${prefix}${name}='${value.replaceAll("'", "'\\''")}'`;
  // Shared credentials are written once, so that a person who replaces them edits one place.
  const isShared = Object.entries(store?.variables ?? {}).every(([name, value]) => variables[name] === value);
  const ofStore = store && { ADDRESS: store.address, KEY: store.key, ...(!isShared && store.variables) };
  return [
    '# mini-torrent recovery file, format 1.',
    '# Keep it secret, and on no computer of the team.',
    '# To restore: mt offsite restore THIS_FILE DIRECTORY',
    '# Without mini-torrent: . ./THIS_FILE && restic snapshots',
    ...Object.entries(variables).map((entry) => lineOf(entry)),
    ...Object.entries(ofStore ?? {}).map((entry) => lineOf(entry, STORE_PREFIX)),
    '',
  ].join('\n');
}

/** Returns a bucket's credentials under the names that `--env` takes. */
export function variablesOf(bucket: BucketAccess): ResticVariables {
  const { access_key_id, secret_access_key, region, session_token, ca_file, proxy, no_proxy } = bucket;
  return {
    AWS_ACCESS_KEY_ID: access_key_id,
    AWS_SECRET_ACCESS_KEY: secret_access_key,
    AWS_DEFAULT_REGION: region,
    ...(session_token && { AWS_SESSION_TOKEN: session_token }),
    ...(ca_file && { RESTIC_CACERT: ca_file }),
    ...(proxy && { HTTPS_PROXY: proxy }),
    ...(no_proxy && { NO_PROXY: no_proxy }),
  };
}

/** Returns the bucket that an address, a key and the variables of `--env` name. @throws MtError INVALID_ARGUMENT */
export function accessOf({ address, key, variables }: RecoveredStore): BucketAccess {
  requireCredentials({ ...variables, RESTIC_REPOSITORY: address });
  const caFile = variables.RESTIC_CACERT ?? variables.SSL_CERT_FILE;
  return {
    address,
    key,
    region: variables.AWS_DEFAULT_REGION ?? variables.AWS_REGION ?? REGION_DEFAULT,
    access_key_id: variables.AWS_ACCESS_KEY_ID!,
    secret_access_key: variables.AWS_SECRET_ACCESS_KEY!,
    ...(variables.AWS_SESSION_TOKEN && { session_token: variables.AWS_SESSION_TOKEN }),
    ...(caFile && { ca_file: caFile }),
    ...(variables.HTTPS_PROXY && { proxy: variables.HTTPS_PROXY }),
    ...(variables.NO_PROXY && { no_proxy: variables.NO_PROXY }),
  };
}

function parseVariables(text: string, path: string, check: ValueCheck = (line) => line): ResticVariables {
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
    if (!ALLOWED.test(name) && !STORE_VARIABLE.test(name))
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

    const checked = value === '' ? { name, value } : check({ name, value }, refuse, path);
    if ((variables[checked.name] ?? checked.value) !== checked.value)
      refuse(`sets ${checked.name} a second time`, 'Keep only the right line.');
    if (value !== '') variables[checked.name] = checked.value;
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
    if (stat.isFIFO() || (stat.isFile() && stat.size <= FILE_SIZE_MAX)) return decodeText(readFileSync(path), path);
    why = stat.isFile() ? 'is too large for a file of variables' : 'is not a file';
  } catch (error) {
    if (error instanceof MtError) throw error;
    why = errnoOf(error) === 'ENOENT' ? 'does not exist' : `cannot be read (${errnoOf(error)})`;
  }
  const advice =
    'Name the file itself. A recovery file and a file of keys are text, with lines of the form NAME=value.';
  throw new MtError('INVALID_ARGUMENT', `${path} ${why}`, advice);
}
