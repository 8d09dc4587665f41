// The server's own small files. Its three programs keep their usual data directories, so a set-up can switch to `mt server` and back.

import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Registration } from '../../codec/cluster/admin-api.ts';
import type { ErrorWire } from '../../codec/errors.ts';
import { MtError } from '../../codec/errors.ts';
import { orNull } from '../../codec/or-null.ts';
import { ownServerDir, stateDir } from '../../codec/system/base/places.ts';
import { replaceFileSync } from '../../codec/system/files/durable.ts';
import { fileError } from '../../codec/system/files/file-error.ts';
import { makePrivateDirectory } from '../../codec/system/files/private.ts';
import type { Launch } from './launch.ts';
import type { OffsiteRecord, OffsiteSettings } from './offsite-state.ts';
import { REACH_OPTIONS } from './reach-options.ts';
import type { Outcome, ProgramName } from './status.ts';

/** The options of `mt server start` by name, with absolute paths. */
export type ServerOptions = Readonly<Record<string, string | true>>;

export interface LastStart {
  /** The series of its backups. */
  readonly id: string;
  readonly url: string;
  readonly gateway_dir: string;
  /** The host of `url` has been an IP address of this computer. */
  readonly is_own_address?: boolean;
  /** With these options, the gateway has listened on port 443. */
  readonly had_https_port?: boolean;
}

interface Documents {
  /** Of the last start that succeeded, or of a restore. */
  options: ServerOptions;
  'last-start': LastStart;
  /** A typed `--registration`, until the tracker has applied it. */
  'registration-due': { readonly registration: Registration };
  /** Why the last start with the stored options failed, since nobody may have watched it. */
  failure: ErrorWire;
  /** `at` is Unix ms. */
  'last-backup': { readonly at: number };
  /** It exists while a change of access is in no backup, or a newly marked directory has none. */
  'backup-due': Record<never, never>;
  /** It exists once this server has given a backup directory its marker. */
  'backup-marked': Record<never, never>;
  offsite: OffsiteSettings;
  'offsite-record': OffsiteRecord;
  /** The last change of access since `mt offsite start`. `at` is Unix ms. */
  'offsite-due': { readonly at: number };
  /** What `mt server start` wants of the supervisor that systemd is starting. `at` is Unix ms. */
  launch: { readonly at: number; readonly launch: Launch };
  /** That supervisor's answer. */
  outcome: Outcome;
}

export function serverDir(): string {
  return ownServerDir(process.env);
}

export function logFile(name: string): string {
  return join(serverDir(), `${name}.log`);
}

export function defaultGatewayDir(): string {
  return join(stateDir(process.env), 'gateway');
}

/** @returns null if it is missing or damaged. */
export function readDocument<N extends keyof Documents>(name: N): Documents[N] | null {
  const value: unknown = orNull(() => JSON.parse(readFileSync(pathOf(name), 'utf8')));
  return typeof value === 'object' && !Array.isArray(value) ? (value as Documents[N] | null) : null;
}

/** An unchanged one is not written, so that a server can start on a full disk. @throws MtError DISK_FULL, PERMISSION */
export function writeDocument<N extends keyof Documents>(name: N, value: Documents[N]): void {
  const text = JSON.stringify(value);
  if (text === JSON.stringify(readDocument(name))) return;
  try {
    makePrivateDirectory(serverDir());
    replaceFileSync(pathOf(name), `${text}\n`, { isDurable: true });
  } catch (cause) {
    throw fileError(cause, `${pathOf(name)} cannot be written`);
  }
}

export function removeDocument(name: keyof Documents): void {
  rmSync(pathOf(name), { force: true });
}

/** A server that went on without its options would change its address and stop its backups. @throws MtError INVALID_ARGUMENT */
export function storedOptions(): ServerOptions | null {
  const options = readDocument('options');
  const isWhole =
    options !== null && Object.values(options).every((value) => value === true || typeof value === 'string');
  if (isWhole || orNull(() => readFileSync(pathOf('options'))) === null) return options;
  const advice = 'Delete that file, and give the options to mt server start again.';
  throw new MtError('INVALID_ARGUMENT', `The server's options in ${pathOf('options')} are damaged`, advice);
}

/** The program that takes an option; null for the supervisor's own. */
export function programOf(option: string): ProgramName | null {
  if (option === 'backup') return null;
  if (option === 'socket') return 'daemon';
  return option === 'tracker-listen' || option in REACH_OPTIONS ? 'tracker' : 'gateway';
}

export function areStored(options: ServerOptions): boolean {
  return JSON.stringify(options) === JSON.stringify(readDocument('options'));
}

function pathOf(name: keyof Documents): string {
  return join(serverDir(), `${name}.json`);
}
