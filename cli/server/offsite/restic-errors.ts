// Turns restic's messages into errors. Its exit codes do not help: 0.14 exits with 1 for everything. It also suggests a
// missing repository when the storage is unreachable, so only the storage's own "not found" means that there is none.
import { type ErrorCode, MtError } from '../../../codec/errors.ts';
import type { ResticVariables } from './variables.ts';

export const DISK_FULL_PATTERN =
  /no space left|not enough space|quota|insufficient storage|\(507\)|storage.?full|cap.exceeded|minimum free (disk|drive)/i;
export const PROXY_LOGIN_PATTERN = /proxy.?authentication.?required|\(407\)/i;
const LOCKED = /repository is already locked/;
const SECRET_NAME = /KEY|SECRET|PASS|TOKEN|SAS|PROXY/;
const DETAIL_LENGTH_MAX = 300;
const SSH_ADVICE =
  'For SFTP, ssh must log in without a question: connect once with ssh as this user, and accept the host key.';

/** restic failed because another process holds the repository's lock. */
export class RepositoryLocked extends MtError {}

type Kind = readonly [pattern: RegExp, code: ErrorCode, message: string, advice: string];

const UNREACHABLE: Kind = [
  /connection (refused|reset|closed|lost)|no such host|resolve hostname|dial tcp|timed out|i\/o timeout|unreachable|no route to|service unavailable|bad gateway|\(50[234]\)/i,
  'TIMEOUT',
  'The repository @ does not answer',
  'Check its address and the network.',
];
/** The known failures. The first that matches applies. `@` stands for the address. */
const KINDS: readonly Kind[] = [
  [
    PROXY_LOGIN_PATTERN,
    'FORBIDDEN',
    'The proxy before @ needs a valid user name and password',
    'Correct HTTPS_PROXY, in the environment or in the file of --env.',
  ],
  [
    DISK_FULL_PATTERN,
    'DISK_FULL',
    "The repository @ or this computer's disk is full",
    'Earlier copies stay. Add room, or delete old copies: mt offsite forget --before 7d',
  ],
  [
    /wrong password or no key found/,
    'BAD_CREDENTIALS',
    'The repository @ has another password',
    'Use the recovery file that was written for it. For a new repository, choose another address.',
  ],
  // ssh follows this with "Permission denied", which the next kind would match.
  [
    /Load key .*: bad permissions/,
    'BAD_CREDENTIALS',
    'ssh ignores its key for @, because other users can read it',
    'Run chmod 600 on the key. On Kubernetes, also set fsGroupChangePolicy: OnRootMismatch.',
  ],
  [
    /No user exists for uid/,
    'BAD_CREDENTIALS',
    'ssh cannot log in to @, because this user is not in /etc/passwd',
    'Run the container as user 1000, or mount an /etc/passwd that lists its user.',
  ],
  [
    /access.?denied|access key id|signature|unauthorized|forbidden|\(40[13]\)|: 40[13]\b|authenticationfailed|permission denied[ ,]+(\(|please)|host key verification/i,
    'BAD_CREDENTIALS',
    'The storage of @ refuses the credentials',
    `Check the keys and their rights. ${SSH_ADVICE}`,
  ],
  [
    LOCKED,
    'NEEDS_ATTENTION',
    'Another restic is using the repository @',
    'Try again later. The lock of a dead computer expires after 30 minutes.',
  ],
  UNREACHABLE,
  // restic may exit before it has passed on ssh's own message.
  [
    /unable to start the sftp session/,
    'BAD_CREDENTIALS',
    'ssh could not log in to @',
    `Check its address and the network. ${SSH_ADVICE}`,
  ],
  [
    /(repository|bucket) does not exist|unable to open config file.*(no such file|does(n't| not) exist|not.?found|cannot find|\b404\b)/i,
    'PATH_NOT_FOUND',
    'There is no repository at @',
    'Check its address, and mount its disk if it has one. Only mt offsite start creates a repository.',
  ],
  [
    /permission denied|read-only file system/i,
    'PERMISSION',
    'restic lacks a permission to work with @',
    'Check the rights of that path.',
  ],
  [
    /repository contains errors|ciphertext verification|invalid data returned|does not match|not found in (repository|index)|no matching ID|unexpected content|<(data|index)\/.*(no such file|does not exist)/i,
    'INTEGRITY',
    'The repository @ is damaged',
    'Keep it, and start a new one at another address: mt offsite start',
  ],
];
const OTHER: Kind = [/^Fatal/, 'NEEDS_ATTENTION', 'restic has failed on @', 'Correct that, and try again.'];

/**
 * Classifies a failed run of restic.
 * @param stderrLines the last lines of stderr.
 * @param isSilent restic was stopped because it made no progress.
 */
export function resticError(stderrLines: readonly string[], variables: ResticVariables, isSilent = false): MtError {
  const address = variables.RESTIC_REPOSITORY!;
  const lineWith = (pattern: RegExp): string | undefined =>
    stderrLines.findLast((line) => pattern.test(line.replaceAll(address, '')));
  const [pattern, code, message, advice] =
    KINDS.find(([candidate]) => lineWith(candidate)) ?? (isSilent ? UNREACHABLE : OTHER);
  const detail = withoutSecrets(lineWith(pattern) ?? stderrLines.at(-1) ?? '', variables)
    .replace(/^(Fatal: )+|^.*returned error, retrying after \S+ /, '')
    .slice(0, DETAIL_LENGTH_MAX);
  const Class = pattern === LOCKED ? RepositoryLocked : MtError;
  return new Class(code, `${message.replace('@', () => address)}${detail && ` (restic: ${detail})`}`, advice);
}

function withoutSecrets(text: string, variables: ResticVariables): string {
  return Object.entries(variables)
    .flatMap(([name, value]) => (SECRET_NAME.test(name) ? [value, encodeURIComponent(value)] : []))
    .sort((a, b) => b.length - a.length)
    .reduce((rest, secret) => rest.replaceAll(secret, '***'), text)
    .replaceAll(/\/\/[^/\s]*:[^/\s]*@/g, '//***@');
}
