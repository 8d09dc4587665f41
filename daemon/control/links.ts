// Control methods about links. The secret is drawn here, and the trackers get only its hash until the link is opened.

import { fingerprintOf } from '../../codec/auth/identity.ts';
import { generateLinkSecret, hashLinkSecret, linkKeyOf, linkUrlsOf } from '../../codec/auth/link-secret.ts';
import type { ControlApi } from '../../codec/control/control-api.ts';
import type { Handlers } from '../../codec/wire/rpc.ts';
import { type ControlContext, waitOf } from './context.ts';

export function linkHandlers({
  client,
}: Pick<ControlContext, 'client'>): Pick<Handlers<ControlApi>, 'create_link' | 'list_links'> {
  return {
    create_link: async ({ timeout_ms, ...link }) => {
      const secret = generateLinkSecret();
      const derived = { secret_hash: hashLinkSecret(secret), fingerprint: fingerprintOf(linkKeyOf(secret)) };
      const made = await client.command('create_link', { ...link, ...derived }, waitOf({ timeout_ms }));
      return { link_id: made.link_id, ...linkUrlsOf(made.gateway_url, secret), expires_at: made.expires_at };
    },
    list_links: async ({ group_id, ...rest }, { signal }) => {
      const read = (from: string | null) => client.read('list_links', { group_id, from }, waitOf(rest, signal));
      let { next, ...all } = await read(null);
      while (next !== null) {
        const page = await read(next);
        all.links.push(...page.links);
        next = page.next;
      }
      return { ...all, links: all.links.sort((a, b) => a.expires_at - b.expires_at) };
    },
  };
}
