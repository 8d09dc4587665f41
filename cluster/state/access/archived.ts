// The refusal of a change to an archived group. rights.ts says which commands get it.

import { archivedError } from '../../../codec/tracker/archiving-api.ts';
import type { Group } from '../model/records.ts';

/** Throws FORBIDDEN if the group is archived. */
export function requireNotArchived({ id, isArchived }: Group): void {
  if (isArchived) throw archivedError(id);
}

/** Returns the field `archived` of a listing, where it applies. */
export function archivedField({ isArchived }: Group): { archived?: true } {
  return isArchived ? { archived: true } : {};
}
