// The check of `mt doctor` for the gateway whose address the trackers have. It opens that address as a browser would, and sends no secret.
// Its findings are warnings at most, since the gateway may run on another computer.
import { once } from 'node:events';
import { get as getPlain, type IncomingMessage } from 'node:http';
import { get as getSecure } from 'node:https';
import { TLSSocket } from 'node:tls';
import { certificateProblems } from '../../codec/auth/certificate-problems.ts';
import { isMtError } from '../../codec/errors.ts';
import type { Ask } from '../client/folders.ts';
import { type Finding, good, warn } from './checks.ts';

const CHECK = 'gateway';
const ANSWER_MS_MAX = 5_000;
const ANSWER_BYTES_MAX = 4_096;

/** @returns nothing if there is no gateway, or the trackers do not say. Only members of a group are told its address. */
export async function checkGateway(ask: Ask): Promise<Finding[]> {
  try {
    const { groups } = await ask('list_groups', {});
    const own = groups.find(({ standing }) => standing === 'owner' || standing === 'member');
    const url = own && (await ask('list_links', { group_id: own.group_id })).gateway_url;
    return url ? [await checkAddress(url)] : [];
  } catch (error) {
    if (isMtError(error) && error.code !== 'INTERRUPTED') return [];
    throw error;
  }
}

async function checkAddress(url: string): Promise<Finding> {
  const answer = await askForSession(url).catch((error: NodeJS.ErrnoException) =>
    error.code === 'ABORT_ERR' ? 'timed out' : (error.code ?? 'no answer'),
  );
  if (typeof answer === 'string' || answer.hasQuorum === null) {
    const why = typeof answer === 'string' ? answer : `another program answers, with HTTP ${answer.status}`;
    const advice = 'Links and phones need it. On its computer, start mt gateway, and check its proxy and firewall.';
    return warn(CHECK, 'TIMEOUT', `no gateway answers at ${url} (${why})`, advice);
  }
  if (!answer.hasQuorum) {
    return warn(CHECK, 'NO_QUORUM', `${url} answers, but reaches too few trackers`, "The gateway's log says why.");
  }
  if (answer.distrust === null) return good(CHECK, `${url} answers`);
  const detail = `${url} answers, but browsers will warn of its certificate (${answer.distrust})`;
  return warn(CHECK, 'NEEDS_ATTENTION', detail, 'Give it a valid one with --cert and --key, or run it behind a proxy.');
}

/** The page's first question, which needs no login. An invalid certificate is reported, not refused. */
async function askForSession(url: string) {
  const get = url.startsWith('https:') ? getSecure : getPlain;
  const options = { agent: false, rejectUnauthorized: false, signal: AbortSignal.timeout(ANSWER_MS_MAX) };
  const request = get(`${url}/api/session`, options).on('error', () => {});
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const { socket } = response;
  const distrust = socket instanceof TLSSocket && !socket.authorized ? whyDistrusted(socket, url) : null;
  let text = '';
  for await (const chunk of response) {
    text += chunk;
    if (text.length > ANSWER_BYTES_MAX) break;
  }
  const quorum = /"has_quorum":(true|false)/.exec(text)?.[1];
  return { status: response.statusCode, distrust, hasQuorum: quorum === undefined ? null : quorum === 'true' };
}

/** Node names only the first fault, which for a self-signed certificate would hide a wrong name or date. */
function whyDistrusted(socket: TLSSocket, url: string): string {
  const certificate = socket.getPeerX509Certificate();
  const problems = certificate
    ? certificateProblems(certificate, new URL(url).hostname.replace(/^\[|\]$/g, ''), Date.now())
    : [];
  return [socket.authorizationError, ...problems.map((problem) => `it ${problem}`)].join('; ');
}
