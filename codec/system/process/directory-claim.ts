// Records which process uses a data directory, for a directory that several computers reach. The lock
// (process-lock.ts) names no holder, and some network mounts keep their locks within one computer. The holder of the
// lock writes its claim to `claim.json`, and deletes it when it stops.
//
// A crash leaves the claim behind. It is replaced only if its process cannot be running, and never because of its age.

import { createHmac } from 'node:crypto';
import { readFileSync, readlinkSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import * as v from 'valibot';
import { withCause } from '../../causes/causes.ts';
import { MtError } from '../../errors.ts';
import { printable } from '../../ids.ts';
import { orNull } from '../../or-null.ts';
import { errnoOf } from '../base/errno.ts';
import { shellWord } from '../base/shell-word.ts';
import { localDiskAdvice } from '../files/local-disk-advice.ts';
import { hasLocalLocks } from '../files/network-mounts.ts';
import { isLockHeld } from '../files/process-lock.ts';
import { bootId } from './boot.ts';
import { startTimeOf } from './processes.ts';

const CLAIM_FILE = 'claim.json';
const LOCK_FILE = 'lock.sqlite';
const CLAIM_BYTES_MAX = 4_096;

/** A value that the system does not provide is ''. */
const claimSchema = v.object({
  host: v.string(),
  /** A hash of /etc/machine-id. */
  machine: v.string(),
  boot: v.string(),
  uts_namespace: v.string(),
  pid_namespace: v.string(),
  pid: v.pipe(v.number(), v.safeInteger()),
  /** Distinguishes the process from a later one with the same pid. */
  start_time: v.string(),
  /** The device and inode of the lock file, which identify the lock during one boot. */
  lock: v.string(),
  /** Whether other computers may be unable to see its lock. */
  has_local_locks: v.boolean(),
});
export type Claim = v.InferOutput<typeof claimSchema>;

/**
 * Claims a directory whose lock the caller has just taken.
 * @returns a function that ends the claim, or null if a process of this computer has the directory.
 * @throws MtError DATA_DIR_LOCKED if another computer may have it; the system's error.
 */
export function claimDirectory(dir: string): (() => void) | null {
  const path = join(dir, CLAIM_FILE);
  const own = ownClaim(dir);
  const text = JSON.stringify(own);
  // The creation is exclusive, so of two computers that start at once, one finds the other's claim.
  const create = (): boolean => createExclusively(path, text, own.has_local_locks);

  if (!create()) {
    const found = readClaim(dir);
    const state = stateOf(found, own);
    if (state === 'running' && isSameComputer(found!, own)) return null;
    if (state !== 'ended') throw inUseError(dir, found, { isCertain: state === 'running' });
    rmSync(path, { force: true });
    if (!create()) throw inUseError(dir, readClaim(dir), { isCertain: false });
  }

  // Somebody may have deleted the claim by hand, and another computer may have made its own.
  return () => void orNull(() => readFileSync(path, 'utf8') === text && rmSync(path));
}

/**
 * Decides what has become of a claim's process, given that the lock is free.
 * @param found null if the claim is unreadable, as while it is being written.
 */
export function stateOf(found: Claim | null, own: Claim): 'running' | 'ended' | 'unknown' {
  if (found === null) return own.has_local_locks ? 'unknown' : 'ended';
  const isSameBoot = found.boot === own.boot;
  const isSameLock = isSameBoot && found.lock === own.lock;

  // A running holder's lock would be visible. This covers every local disk, whatever has happened to the host name.
  if (!found.has_local_locks && !own.has_local_locks && !isSameLock) return 'ended';
  if (isSameBoot && own.start_time !== '' && found.pid_namespace === own.pid_namespace)
    return startTimeOf(found.pid) === found.start_time ? 'running' : 'ended';
  // Containers share their host's locks, unless each has a mount of its own.
  if (isSameLock) return 'ended';
  return isSameComputer(found, own) ? 'ended' : 'unknown';
}

/**
 * Returns the error for a data directory that another computer uses or may use, or null.
 * @param isLocked whether its lock is held, if the caller knows.
 */
export function inUseElsewhereError(dir: string, { isLocked = false } = {}): MtError | null {
  const found = readClaim(dir);
  const own = found && orNull(() => ownClaim(dir));
  if (!found || !own || isSameComputer(found, own)) return null;

  const isCertain = isLocked || orNull(() => isLockHeld(join(dir, LOCK_FILE))) === true;
  const state = isCertain ? 'running' : stateOf(found, own);
  return state === 'ended' ? null : inUseError(dir, found, { isCertain: state === 'running' });
}

/** Computers from one image share a machine id, and some share a host name, so both must match after a reboot. */
function isSameComputer(a: Claim, b: Claim): boolean {
  return (a.boot === b.boot && a.uts_namespace === b.uts_namespace) || (a.host === b.host && a.machine === b.machine);
}

function ownClaim(dir: string): Claim {
  const { dev, ino } = statSync(join(dir, LOCK_FILE), { bigint: true });
  const machineId = orNull(() => readFileSync('/etc/machine-id', 'utf8'));
  const namespace = (kind: string): string => orNull(() => readlinkSync(`/proc/self/ns/${kind}`)) ?? '';
  return {
    host: hostname(),
    // machine-id(5) asks programs to store only a keyed hash.
    machine: machineId ? createHmac('sha256', machineId).update('mini-torrent').digest('hex') : '',
    boot: bootId().toString('hex'),
    uts_namespace: namespace('uts'),
    pid_namespace: namespace('pid'),
    pid: process.pid,
    start_time: startTimeOf(process.pid) ?? '',
    lock: `${dev}:${ino}`,
    has_local_locks: hasLocalLocks(realpathSync.native(dir)),
  };
}

function readClaim(dir: string): Claim | null {
  const path = join(dir, CLAIM_FILE);
  const stats = orNull(() => statSync(path));
  if (!stats?.isFile() || stats.size > CLAIM_BYTES_MAX) return null;
  return orNull(() => v.parse(claimSchema, JSON.parse(readFileSync(path, 'utf8'))));
}

/**
 * @param isRequired false where the lock alone is safe, so that a program still starts on a full disk.
 * @returns false if the file exists.
 */
function createExclusively(path: string, text: string, isRequired: boolean): boolean {
  try {
    writeFileSync(path, text, { flag: 'wx', mode: 0o600, flush: isRequired });
  } catch (error) {
    if (errnoOf(error) === 'EEXIST') return false;
    // An empty claim would refuse the next start.
    orNull(() => statSync(path).size === 0 && rmSync(path));
    if (isRequired) throw error;
  }
  return true;
}

function inUseError(dir: string, claim: Claim | null, { isCertain }: { isCertain: boolean }): MtError {
  const host = claim ? printable(claim.host) : 'another computer';
  const holder = `mini-torrent on ${host}${claim ? ` (process ${claim.pid})` : ''}`;
  const message = `${holder} ${isCertain ? 'already uses' : 'may still use'} the data directory ${dir}`;
  const advice = ['Use it there, or stop it there first.'];
  if (!isCertain) advice.push(`If you are sure that it no longer runs, delete ${shellWord(join(dir, CLAIM_FILE))}.`);
  advice.push("Each computer also needs its own synced folders, or they delete each other's files.");
  advice.push(`To run another one here, ${localDiskAdvice(dir)}`);
  return new MtError('DATA_DIR_LOCKED', withCause(message, 'runs_elsewhere', { host }), advice.join(' '));
}
