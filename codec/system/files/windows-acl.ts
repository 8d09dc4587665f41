// File ACLs on Windows. Node knows only modes, so this runs icacls, which is part of Windows.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmdirSync, rmSync } from 'node:fs';
import { homedir, tmpdir, userInfo } from 'node:os';
import { join, relative } from 'node:path';
import { systemProgram } from '../base/tools.ts';

/** LocalSystem, in any language: backups and virus scanners run as it. */
const LOCAL_SYSTEM = '*S-1-5-18';
/** Everyone, Authenticated Users, Users, Interactive, Guests, Anonymous. */
const GROUPS_OF_ALL: ReadonlySet<string> = new Set(['WD', 'AU', 'BU', 'IU', 'BG', 'AN']);

/**
 * Restricts access to this user and the system. Inside the user's profile that is already inherited.
 * @throws the error of icacls.
 */
export function restrictAcl(path: string, isDirectory: boolean): void {
  const isInProfile = !/^(\.\.|[A-Za-z]:|\\\\)/.test(relative(homedir(), path));
  if (!isInProfile) icacls(restrictAclArgs(path, isDirectory));
}

/** Returns the icacls command that makes a path private, for error messages. */
export function restrictAclCommand(path: string, isDirectory: boolean): string {
  return `icacls ${restrictAclArgs(path, isDirectory)
    .map((word) => `"${word}"`)
    .join(' ')}`;
}

/** Whether the ACL grants access to a group that contains all users. Also false if it cannot be read. */
export function hasPublicAcl(path: string): boolean {
  const directory = mkdtempSync(join(tmpdir(), 'mt-rights-'));
  const list = join(directory, 'list');
  try {
    icacls([path, '/save', list]);
    return sddlAllowsEveryone(readFileSync(list, 'utf16le'));
  } catch {
    return false;
  } finally {
    rmSync(list, { force: true });
    rmdirSync(directory);
  }
}

/**
 * Reports whether an ACL grants access to a group of all users.
 * @param rights in SDDL, such as `D:AI(A;ID;FA;;;SY)(A;ID;0x1200a9;;;BU)`, with each entry in parentheses.
 */
export function sddlAllowsEveryone(rights: string): boolean {
  const allowed = rights.matchAll(/\(A;([^;)]*);[^;)]*;[^;)]*;[^;)]*;([^;)]+)\)/g);
  // IO (inherit only) applies to the directory's children, not to itself.
  return [...allowed].some(([, flags, who]) => !flags!.includes('IO') && GROUPS_OF_ALL.has(who!));
}

function restrictAclArgs(path: string, isDirectory: boolean): string[] {
  const rights = isDirectory ? '(OI)(CI)F' : 'F';
  return [
    path,
    '/inheritance:r',
    ...[userInfo().username, LOCAL_SYSTEM].flatMap((who) => ['/grant:r', `${who}:${rights}`]),
  ];
}

function icacls(words: readonly string[]): void {
  execFileSync(systemProgram('icacls'), words, { stdio: 'ignore', windowsHide: true });
}
