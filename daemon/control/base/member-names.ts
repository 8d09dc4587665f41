// Matches a typed user name to a group's member, for the names that the daemon compares itself.
import type { TrackerClient } from '../../network/trackers/client.ts';

/** Returns the member with this name, else the only one that matches it in another case, else null. */
export function memberNamed(members: readonly { readonly user_id: string }[], typed: string): string | null {
  const matches = members.map(({ user_id }) => user_id).filter((id) => id.toLowerCase() === typed.toLowerCase());
  if (matches.includes(typed)) return typed;
  return matches.length === 1 ? matches[0]! : null;
}

/** Returns the member's own spelling of a name, or else the name as typed. */
export async function resolveMemberName(
  client: TrackerClient,
  group_id: string,
  typed: string,
  signal: AbortSignal,
): Promise<string> {
  const members = await client.listAll('list_members', { group_id }, { signal }).catch(() => []);
  return memberNamed(members, typed) ?? typed;
}
