// Finds out whether the team's server offers a newer version. It reads only the index, once a day, and over verified
// HTTPS: otherwise anybody on the network could lead the user to install a program. It downloads and runs nothing.
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import * as v from 'valibot';
import { isNewerVersion, PACKAGE_INDEX_NAME, packageIndexSchema } from '../../codec/http/packages.ts';
import { orNull } from '../../codec/or-null.ts';
import { stateDir } from '../../codec/system/base/default-paths.ts';
import { replaceFileSync } from '../../codec/system/files/durable.ts';
import { makePrivateDirectory } from '../../codec/system/files/private.ts';
import { INDEX_BYTES_MAX } from '../../codec/system/packages/package-directory.ts';
import type { DaemonRpc } from '../client/folders.ts';
import { VERSION } from '../client/version.ts';

const CHECK_EVERY_MS = 24 * 3_600_000;
/** After a failure, as when a laptop's network was not up yet. */
const RETRY_MS = 3_600_000;
/** The timeout of each step. A status bar may be waiting. */
const RESPONSE_MS_MAX = 3_000;

const updateSchema = v.object({ version: packageIndexSchema.entries.version, url: v.string() });
/** `url` is the server's download page. */
export type Update = v.InferOutput<typeof updateSchema>;
/** `due_at` is the time of the next check, in Unix ms. */
const lastCheckSchema = v.object({ due_at: v.number(), offered: v.nullable(updateSchema) });

/**
 * Returns the newer version that the server offers, or null. It queries the server only if a check is due, and never
 * throws.
 * @param socket the daemon's.
 */
export async function findUpdate(rpc: DaemonRpc, socket: string, nowMs: number = Date.now()): Promise<Update | null> {
  const path = join(stateDir(process.env), `update-${hash('sha256', socket).slice(0, 16)}.json`);
  const last = orNull(() => v.parse(lastCheckSchema, JSON.parse(readFileSync(path, 'utf8'))));
  let offered = last?.offered ?? null;
  // The second case: the clock was set back.
  const isDue = last === null || last.due_at <= nowMs || last.due_at > nowMs + CHECK_EVERY_MS;
  const gatewayUrl = isDue && (await gatewayUrlOf(rpc));
  if (gatewayUrl) {
    const check = await fetchOffer(gatewayUrl, rpc).then(
      (now) => ({ due_at: nowMs + CHECK_EVERY_MS, offered: now }),
      () => ({ due_at: nowMs + RETRY_MS, offered: offered?.url === `${gatewayUrl}/get/` ? offered : null }),
    );
    offered = check.offered;
    orNull(() => {
      makePrivateDirectory(stateDir(process.env));
      replaceFileSync(path, JSON.stringify(check));
    });
  }
  return offered && isNewerVersion(offered.version, VERSION) ? offered : null;
}

/** Returns the gateway's URL from the trackers; null, without waiting, if they are unreachable. */
async function gatewayUrlOf(rpc: DaemonRpc): Promise<string | null> {
  const status = await rpc('status', {}).catch(() => null);
  if (!status?.tracker.connected || status.tracker.leader === null) return null;
  return (await rpc('gateway_address', { timeout_ms: RESPONSE_MS_MAX }).catch(() => null))?.url ?? null;
}

/**
 * Fetches the server's package index, following no redirect.
 * @returns null if the server offers nothing.
 * @throws unless a valid index arrives.
 */
async function fetchOffer(gatewayUrl: string, rpc: DaemonRpc): Promise<Update | null> {
  if (!gatewayUrl.startsWith('https://')) return null;

  // Loaded on demand. The cached bundle of `mt` cannot use import() for Node's own modules.
  const { Agent, get } = process.getBuiltinModule('node:https');
  const url = `${gatewayUrl}/get/`;
  const open = async (proxyEnv: NodeJS.ProcessEnv): Promise<IncomingMessage> => {
    const signal = AbortSignal.timeout(RESPONSE_MS_MAX);
    // Explicit, since NODE_TLS_REJECT_UNAUTHORIZED changes the default.
    const agent = new Agent({ proxyEnv, rejectUnauthorized: true, timeout: RESPONSE_MS_MAX });
    const request = get(url + PACKAGE_INDEX_NAME, { agent, signal }).on('error', () => {});
    return (await once(request, 'response', { signal }))[0];
  };

  const proxy: NodeJS.ProcessEnv = await rpc('proxy_variables', {}).catch(() => process.env);
  const address = proxy.https_proxy || proxy.HTTPS_PROXY;
  const response = await open(address ? proxy : {}).catch(async (error: { statusCode?: number }) => {
    if (!address) throw error;
    if (error.statusCode === 407) await rpc('report_proxy_refusal', { address }).catch(() => {});
    // A laptop keeps its proxy setting when it leaves that network.
    return open({});
  });

  let text = '';
  for await (const chunk of response.setEncoding('utf8')) {
    text += chunk;
    if (text.length > INDEX_BYTES_MAX) throw new Error('The index is too long');
  }
  return response.statusCode === 404 ? null : { version: v.parse(packageIndexSchema, JSON.parse(text)).version, url };
}
