// Control methods that list groups, their members and their requests.
import type { ControlApi } from '../../codec/control/control-api.ts';
import type { Handlers } from '../../codec/wire/rpc.ts';
import { type ControlContext, waitOf } from './context.ts';

/** In the order of the listing. */
const STANDINGS = ['owner', 'member', 'requested', 'none'];

type Listings = 'list_groups' | 'list_members' | 'list_requests';

export function groupHandlers({ client }: Pick<ControlContext, 'client'>): Pick<Handlers<ControlApi>, Listings> {
  return {
    list_groups: async ({ part = '', ...rest }, { signal }) => {
      const groups = await client.listAll('list_groups', {}, waitOf(rest, signal));
      const wanted = groups.filter(({ group_id }) => group_id.toLowerCase().includes(part.toLowerCase()));
      // The sort is stable, so groups of equal standing stay sorted by name.
      return { groups: wanted.sort((a, b) => STANDINGS.indexOf(a.standing) - STANDINGS.indexOf(b.standing)) };
    },
    list_members: async ({ group_id, ...rest }, { signal }) => {
      const wait = waitOf(rest, signal);
      const members = [];
      let everyone_edits = false;
      for await (const page of client.pages('list_members', { group_id }, wait)) {
        for (const { reader, admin, ...member } of page.members) {
          members.push({
            ...member,
            role: member.owner ? 'owner' : admin ? 'admin' : reader ? 'reader' : 'member',
          } as const);
        }
        everyone_edits = page.everyone_edits ?? false;
      }
      return { members, everyone_edits };
    },
    list_requests: async ({ group_id, ...rest }, { signal }) => {
      const wait = waitOf(rest, signal);
      if (group_id === undefined) return { requests: await client.listAll('list_own_requests', {}, wait) };
      return { requests: await client.listAll('list_requests', { group_id }, wait) };
    },
  };
}
