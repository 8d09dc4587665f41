// The routes of the members' page at a gateway, and the fields of their responses.
import { controlApi } from '../../codec/control/control-api.ts';
import { DAY_MS } from '../../codec/time.ts';
import type { Visitor } from '../harness/gateway.ts';

const PATHS = 'login logout session server-name server-code packages preview content download archive upload'.split(
  ' ',
);

/** Lists each route with its methods, which the gateway names when it refuses another method. */
export async function listPageRoutes(browser: Visitor): Promise<string[]> {
  const routes: string[] = [];
  for (const path of [...PATHS, ...Object.keys(controlApi).map((name) => `ask/${name}`)]) {
    const { allow = '' } = (await browser.send(`/api/${path}`, { method: 'DELETE' })).headers;
    for (const method of allow.match(/\w+/g) ?? []) routes.push(`${method} /api/${path}`);
  }
  return routes;
}

/** Returns the responses to the requests that release 0.7.0 added. The browser's user owns the group and its file. */
export async function samplePageResponses(browser: Visitor, group_id: string, path: string, link_id: string) {
  const responses = new Map<string, object>();
  const request = async <T extends object>(method: string, params: object): Promise<T> => {
    const { result, error } = await browser.ask<T>(method, params);
    if (!result) throw new Error(`${method}: ${JSON.stringify(error)}`);
    responses.set(`POST /api/ask/${method}`, result);
    return result;
  };
  await request('snapshot', { group_id, name: 'page' });
  await browser.upload(group_id, 'page.txt', 'page');
  const query = { group_id, before: null, after: null, user_id: null, directory: '' };
  const { rows } = await request<{ rows: { key: { log_index: number }; at: number }[] }>('list_activity', query);
  const { key, at } = rows[0]!;
  const others = {
    undo_change: { group_id, key, at, dry_run: true },
    rewind: { group_id, path: null, to: { revision: key.log_index - 1 }, by: null, until: null, dry_run: true },
    list_recent: {},
    list_large_deletions: {},
    list_deliveries: {},
    plan_store_off: { group_id },
    search_groups: { text: path },
    list_snapshots: { group_id },
    remove_snapshot: { group_id, name: 'page' },
    ignore: { group_id, add: ['*.log'], remove: [], local: false },
    explain_ignore: { group_id, path: 'a.log' },
    lock: { group_id, path, life_ms: DAY_MS },
    unlock: { group_id, path, force: false },
    extend_link: { group_id, link_id, life_ms: 9 * DAY_MS },
    password_status: {},
  };
  for (const [method, params] of Object.entries(others)) await request(method, params);
  return responses;
}
