// Suggests the id when somebody has typed a display name. The name itself is never accepted, since anybody can take it.

import * as v from 'valibot';
import { type ErrorCode, MtError, withCommand } from '../../codec/errors.ts';
import { idSchema } from '../../codec/ids.ts';
import { quoteForShell } from '../render/quoted.ts';
import { positionals } from './candidates.ts';
import type { ResolvedLine } from './command-table.ts';

/** A user's or group's id with its display name. */
export interface NamedId {
  readonly id: string;
  readonly name: string | null | undefined;
}

/** For each kind of argument, a lookup of the ids that may be suggested. */
export interface NamedIds {
  readonly group_id: () => Promise<readonly NamedId[]>;
  readonly user_id: (typed: string) => Promise<readonly NamedId[]>;
}

/** The error for something that does not exist. A command without it, such as `create_group`, is about a new one. */
const MISSING: Readonly<Record<keyof NamedIds, ErrorCode>> = { group_id: 'NO_SUCH_GROUP', user_id: 'NO_SUCH_MEMBER' };

/**
 * Returns the error with a corrected command line, if an argument matches the display name or id of exactly one group
 * or person, ignoring case. Otherwise returns null.
 */
export async function withIdSuggestion(
  error: MtError,
  { name, command, argv }: ResolvedLine,
  known: NamedIds,
): Promise<MtError | null> {
  const given = positionals(argv, command);
  for (const kind of ['group_id', 'user_id'] as const) {
    const typed = given[Object.keys(command.args).indexOf(kind)];
    if (typed === undefined || !command.errors.includes(MISSING[kind])) continue;
    if (error.code !== MISSING[kind] && !(error.code === 'INVALID_NAME' && !v.is(idSchema, typed))) continue;
    const all = await known[kind](typed);
    const isTyped = (text: string | null | undefined) => text?.toLowerCase() === typed.normalize().trim().toLowerCase();
    const ids = new Set(
      all.filter((candidate) => isTyped(candidate.name) || isTyped(candidate.id)).map(({ id }) => id),
    );
    if (ids.size !== 1 || ids.has(typed)) continue;
    const meant = argv.with(argv.indexOf(typed), [...ids][0]!).filter((word) => word !== '--json');
    return new MtError(
      error.code,
      error.reason,
      withCommand('Commands take the id. Did you mean: ', `mt ${name} ${meant.map(quoteForShell).join(' ')}`),
    );
  }
  return null;
}
