// Checks the values in the file of `--env`, and gives each the one form that every program reads alike. A recovery file
// is not checked: it may name a lost computer's files, and a restore may use a temporary key.
import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { orNull } from '../../../codec/or-null.ts';
import { NAMES_A_FILE } from './address.ts';

interface Assignment {
  readonly name: string;
  readonly value: string;
}

/** Throws an error that names the line. `what` must not quote a value, which may be a secret. */
type Refuse = (what: string, advice: string) => never;

/** @param path the file that has the line. */
export type ValueCheck = (assignment: Assignment, refuse: Refuse, path: string) => Assignment;

/** restic reads only the second name of each pair. */
const SYNONYMS: Readonly<Record<string, string>> = { AWS_REGION: 'AWS_DEFAULT_REGION', AWS_CA_BUNDLE: 'RESTIC_CACERT' };
const TEMPORARY_KEY = /^ASIA[A-Z0-9]{16}$/;
const PEM_SIZE_MAX = 2 ** 22;

export const checkEnvValue: ValueCheck = ({ name: typedName, value }, refuse, path) => {
  const name = SYNONYMS[typedName] ?? typedName;
  if (NAMES_A_FILE.test(name)) return { name, value: checkFile({ name, value }, refuse, path) };
  if (/^HTTPS?_PROXY$/.test(name)) return { name, value: checkProxy(value, refuse) };

  if (/^AWS_(SESSION|SECURITY)_TOKEN$/.test(name) || (name === 'AWS_ACCESS_KEY_ID' && TEMPORARY_KEY.test(value)))
    refuse('has a temporary key, which would expire within hours', 'Create an access key for the server.');
  const isKey = name === 'AWS_ACCESS_KEY_ID' || name === 'AWS_SECRET_ACCESS_KEY';
  if (isKey && (/[^ -~]|^ | $/.test(value) || /^(\.+|<.*>|\*+)$/.test(value)))
    refuse('has a placeholder, or a character that no key has', `Copy ${name} again from your provider.`);
  if (name === 'AWS_DEFAULT_REGION' && !/^[\w.-]{1,64}$/.test(value))
    refuse('has no code of a region', 'Write the code alone, such as eu-central-1.');
  return { name, value };
};

/** Returns an absolute path, because the server runs in another directory. */
function checkFile({ name, value }: Assignment, refuse: Refuse, path: string): string {
  const file =
    [resolve(value), resolve(dirname(path), value)].find(existsSync) ??
    refuse(`names a file that does not exist, as ${name}`, 'Write its full path.');
  const isAuthority = name === 'RESTIC_CACERT' || name === 'SSL_CERT_FILE';
  const isPem = (): boolean =>
    statSync(file).isFile() &&
    statSync(file).size <= PEM_SIZE_MAX &&
    readFileSync(file).includes('-BEGIN CERTIFICATE-');
  if (isAuthority && !orNull(isPem))
    refuse('names a file that cannot be read as a PEM certificate', 'Convert it: openssl x509 -inform der -in FILE');
  return file;
}

function checkProxy(value: string, refuse: Refuse): string {
  const address = value.includes('://') ? value : `http://${value}`;
  if (/^(https?|socks5h?):$/.test(URL.parse(address)?.protocol ?? '')) return address;
  return refuse('has no address of a proxy', 'Write http://HOST:PORT, or http://USER:PASSWORD@HOST:PORT.');
}
