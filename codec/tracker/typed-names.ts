// Reads a display name, and what it is for, from the command line of `mt` or `mt-trackerd`.
import { MtError } from '../errors.ts';
import { requireId } from '../ids.ts';
import { displayNameProblem, normalizeDisplayName } from '../text/display-name.ts';
import type { NameSubject } from './people-api.ts';

interface NamedFlags {
  readonly group?: string | undefined;
  readonly user?: string | undefined;
  readonly server?: boolean | undefined;
}

/** Parses --group, --user or --server, and returns null without any. @throws MtError USAGE, INVALID_NAME */
export function parseNameSubject({ group, user, server }: NamedFlags): NameSubject | null {
  const named: NameSubject[] = [];
  if (group !== undefined) named.push({ kind: 'group', id: requireId('group', group) });
  if (user !== undefined) named.push({ kind: 'user', id: requireId('user', user) });
  if (server) named.push({ kind: 'server' });
  if (named.length > 1) throw new MtError('USAGE', 'Give only one of --group, --user and --server');
  return named[0] ?? null;
}

/** Normalises and validates a display name. @throws MtError INVALID_ARGUMENT */
export function parseDisplayName(typed: string): string {
  const name = normalizeDisplayName(typed);
  const problem = displayNameProblem(name);
  if (problem === null) return name;
  throw new MtError('INVALID_ARGUMENT', problem);
}

/** Returns the message that states a user's, group's or server's display name, or that it has none. */
export function namingSentence(of: NameSubject, name: string | null): string {
  const subject = of.kind === 'server' ? 'The server' : `The ${of.kind === 'user' ? 'account' : 'group'} ${of.id}`;
  return name === null ? `${subject} has no display name.` : `${subject} is now shown as "${name}".`;
}
