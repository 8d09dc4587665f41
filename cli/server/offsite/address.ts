// The address of a restic repository, and the credentials that each kind of storage needs.
import { isAbsolute } from 'node:path';
import { MtError } from '../../../codec/errors.ts';
import { resolveTypedPath } from '../../../codec/system/base/typed-path.ts';
import type { ResticVariables } from './variables.ts';

interface Backend {
  /** The syntax of the address after the scheme's colon. */
  readonly form: RegExp;
  readonly example: string;
  /**
   * The required variables. Without them, restic would use this computer's own credentials, which are lost with the
   * computer.
   */
  readonly needs?: readonly string[];
  /** The prefix of the backend's variable names. */
  readonly prefix?: RegExp;
}

const BACKENDS: Readonly<Record<string, Backend>> = {
  s3: {
    // Refuses the AWS tools' `s3://bucket/path`, in which restic would treat the bucket as a host.
    form: /^(https?:\/\/|\/\/(?=[^/]*[.:]))?[^/\s]+\/[^/\s]/,
    example: 's3:https://s3.example.org/bucket',
    prefix: /^AWS_/,
    needs: ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'],
  },
  sftp: { form: /^(\/\/[^-/\s][^/\s]*\/.|[^-/\s][^/\s]*:.)/, example: 'sftp:user@backup.example.org:lab' },
  rest: { form: /^https?:\/\/[^/\s]/, example: 'rest:https://backup.example.org/lab', prefix: /^RESTIC_REST_/ },
  b2: { form: /^[\w-]+(:|$)/, example: 'b2:bucket:lab', prefix: /^B2_/, needs: ['B2_ACCOUNT_ID', 'B2_ACCOUNT_KEY'] },
  azure: { form: /^[\w-]+:/, example: 'azure:container:/lab', prefix: /^AZURE_/, needs: ['AZURE_ACCOUNT_NAME'] },
  gs: { form: /^[\w.-]+:/, example: 'gs:bucket:/lab', prefix: /^GOOGLE_/, needs: ['GOOGLE_APPLICATION_CREDENTIALS'] },
  swift: { form: /^[^:]+:\//, example: 'swift:container:/lab', prefix: /^(OS|ST)_/ },
  rclone: { form: /^[^:]+:/, example: 'rclone:remote:lab', prefix: /^RCLONE_/ },
};
export const NAMES_A_FILE = /(_FILE|_CREDENTIALS|CERT|^RCLONE_CONFIG)$/;

/**
 * Validates and normalises a repository's address. A directory becomes an absolute path.
 * @throws MtError INVALID_ARGUMENT
 */
export function parseRepositoryAddress(typed: string): string {
  const text = typed.trim().replace(/^local:/, '');
  if (/\/\/[^/@]*:[^@]*@/.test(text)) {
    throw new MtError(
      'INVALID_ARGUMENT',
      "The repository's address contains a password",
      'Leave it out, and put it into the file of --env. A REST server takes RESTIC_REST_USERNAME and RESTIC_REST_PASSWORD. SFTP needs an SSH key.',
    );
  }
  // `s3.example.org/bucket` would otherwise become a directory on this computer.
  const isRemote = /^([^/\\]+:|[\w-]+(\.[\w-]+)+\/)/.test(text) && !isAbsolute(text);
  const isText = /^\P{Cc}+$/u.test(text);
  if (isText && !isRemote) return resolveTypedPath(text, process.env);
  const backend = backendOf(text);
  const rest = text.slice(text.indexOf(':') + 1);
  if (isText && backend?.form.test(rest)) return `${schemeOf(text)}:${rest.replace(/(?<=[^:/])\/+$/, '')}`;
  const examples = backend?.example ?? `${BACKENDS.s3!.example}, ${BACKENDS.sftp!.example} or /mnt/disk/lab`;
  throw new MtError('INVALID_ARGUMENT', `"${text}" is not the address of a repository`, `For example: ${examples}`);
}

/** Checks that the variables include the credentials that the backend needs. @throws MtError INVALID_ARGUMENT */
export function requireCredentials(variables: ResticVariables): ResticVariables {
  const address = variables.RESTIC_REPOSITORY!;
  const lacking = backendOf(address)?.needs?.filter((name) => !variables[name]) ?? [];
  if (lacking.length === 0) return variables;
  throw new MtError(
    'INVALID_ARGUMENT',
    `${address} needs ${lacking.join(' and ')}`,
    "Write each as NAME=value into the file of --env, or into the recovery file if you have one. Your shell's variables are not used.",
  );
}

/**
 * Finds a remote storage's credential that is set although the address is a local directory, as after `mt offsite start
 * our-bucket`.
 */
export function unusedKeysOf(variables: ResticVariables): { name: string; example: string } | null {
  if (!isAbsolute(variables.RESTIC_REPOSITORY!)) return null;
  for (const { prefix, example } of Object.values(BACKENDS)) {
    const name = Object.keys(variables).find((key) => prefix?.test(key));
    if (name) return { name, example };
  }
  return null;
}

/** Lists the credentials that a restore needs besides the recovery file. */
export function outsideCredentials(variables: ResticVariables): string[] {
  const scheme = schemeOf(variables.RESTIC_REPOSITORY!);
  const names = Object.keys(variables);
  const hasRemote = names.some((name) => /^RCLONE_CONFIG(_\w+_TYPE)?$/.test(name));
  return [
    ...(scheme === 'sftp' ? ['the SSH key for that server'] : []),
    ...(scheme === 'rclone' && !hasRemote ? ["rclone's configuration file"] : []),
    ...names.filter((name) => NAMES_A_FILE.test(name)).map((name) => `the file that ${name} names`),
  ];
}

/** Reports whether a repository is below the address of the store's bucket. */
export function isBesideStore(repository: string, address: string): boolean {
  return repository.startsWith(`${address}/`);
}

function schemeOf(address: string): string {
  return address.split(':', 1)[0]!.toLowerCase();
}

function backendOf(address: string): Backend | undefined {
  return Object.hasOwn(BACKENDS, schemeOf(address)) ? BACKENDS[schemeOf(address)] : undefined;
}
