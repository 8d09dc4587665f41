// The routes of the page's server: the daemon's control methods, and local operations (browsing folders, receiving
// dropped files, starting the daemon). Responses are JSON lines: any number of {"event"}, then {"result"} or {"error"}.

import type { IncomingMessage, ServerResponse } from 'node:http';
import * as v from 'valibot';
import { decodeInvitation, encodeInvitation, isServerCode } from '../../../codec/auth/invitation.ts';
import { controlApi } from '../../../codec/control/control-api.ts';
import { MtError, toMtError } from '../../../codec/errors.ts';
import { SELECTION_BYTES_MAX } from '../../../codec/selection.ts';
import { SYSTEM } from '../../../codec/system/base/kind.ts';
import { canSaveInDrive } from '../../../codec/system/desktop/fuse.ts';
import { revealFile } from '../../../codec/system/desktop/open-file.ts';
import type { ControlMethod } from '../../client/control-client.ts';
import type { DaemonClient } from '../../client/daemon-client.ts';
import { startDaemon } from '../../client/daemon-process.ts';
import { folderRoots } from '../../client/folders.ts';
import { restartInCluster, shouldSwitchCluster, startDaemonFor } from '../../client/joining.ts';
import { socketPath } from '../../client/socket-path.ts';
import { startAtLogin, startsAtLogin, stopAtLogin } from '../../common/at-login.ts';
import { driveStatusOf } from '../../drive/login/records.ts';
import { defaultDrivePath, turnDriveOff, turnDriveOn } from '../../drive/login/switch.ts';
import { serverStartsAtLogin } from '../../server/at-login.ts';
import { readDocument } from '../../server/files.ts';
import type { LaunchTokens } from '../address/launch-tokens.ts';
import { findUpdate } from '../update.ts';
import { localPathOfEntry, openDocument } from './content.ts';
import { addReceived, discardBatch, receivePart, replaceWithReceived, shareReceived } from './dropped.ts';
import { aboutComputer, listFolder, measureFolder } from './folders.ts';
import type { Previews } from './previews.ts';
import type { AtLogin, Drive } from './responses.ts';

interface RouteContext {
  readonly daemon: DaemonClient;
  readonly launchTokens: LaunchTokens;
  readonly previews: Previews;
  /** Stops the page's server. */
  readonly onClose: () => void;
  readonly isIconShown?: () => boolean;
  /** Aborted when the browser no longer waits. */
  readonly signal: AbortSignal;
}
/** A request, with everything that its route may need. */
interface Call extends RouteContext {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}
/** Resolves with the response's result. Without one, the result is `{}`. */
type Route = (call: Call) => Promise<unknown>;

/** The page's largest requests are selections; files come by a route of their own. */
const BODY_BYTES_MAX = SELECTION_BYTES_MAX;

const startSchema = v.strictObject({ code: v.optional(v.string()) });

const ROUTES: Readonly<Record<string, Route>> = {
  'GET /computer': async ({ daemon }) => aboutComputer(process.env, daemon.socketPath),
  'GET /folder': async ({ request }) => listFolder(queryOf(request, 'path')),
  'GET /size': async ({ request, signal }) => measureFolder(queryOf(request, 'path'), signal),
  /** Starts the daemon as it last ran. On a new installation, an invitation supplies the trackers' addresses. */
  'POST /start': async ({ request, daemon, signal }) => {
    const { code } = v.parse(startSchema, await readJson(request));
    if (code === undefined) await startDaemon(['--socket', daemon.socketPath]);
    else await startForCode(code, daemon, signal);
  },
  /** Validates a code locally, without contacting a server. */
  'POST /read-code': async ({ request }) => {
    const { code = '' } = v.parse(startSchema, await readJson(request));
    const invitation = decodeInvitation(code);
    return { is_server_code: isServerCode(invitation), code: encodeInvitation(invitation) };
  },
  'GET /at-login': async ({ daemon }) => atLoginOf(daemon.socketPath),
  'POST /at-login': async ({ daemon, signal }) => {
    const done = startAtLogin(await daemon.rpc('status', {}, { signal }));
    return { ...atLoginOf(daemon.socketPath), ...done };
  },
  'DELETE /at-login': async ({ daemon }) => {
    const text = stopAtLogin(daemon.socketPath);
    const state = atLoginOf(daemon.socketPath);
    return { ...state, warning: state.is_on ? text : null };
  },
  'GET /drive': async ({ daemon }) => driveOf(daemon.socketPath),
  'POST /drive': async ({ daemon, signal }) => {
    const folders = await folderRoots((method, params) => daemon.rpc(method, params, { signal }));
    // The mounting goes on if the user leaves the page.
    const { warning } = await turnDriveOn({ socket: daemon.socketPath, place: null, folders });
    return { ...driveOf(daemon.socketPath), warning };
  },
  'DELETE /drive': async ({ daemon }) => {
    await turnDriveOff(daemon.socketPath);
    return driveOf(daemon.socketPath);
  },
  'GET /update': async ({ daemon, signal }) => ({
    update: await findUpdate((method, params) => daemon.rpc(method, params, { signal }), daemon.socketPath),
  }),
  /** From `mt web`, for the browser that it starts. */
  'POST /link': async ({ launchTokens }) => ({ once: launchTokens.make() }),
  /** From `mt desktop status`. */
  'POST /icon': async ({ isIconShown }) => ({ isShown: isIconShown?.() ?? false }),
  /** From `mt daemon stop`. */
  'POST /close': async ({ response, onClose }) => void response.once('finish', onClose),
  'POST /preview': async ({ request, daemon, previews, signal }) => ({
    url: await previews.grant(await readJson(request), daemon, signal),
  }),
  'POST /archive': async ({ request, daemon, previews, signal }) =>
    previews.grantArchive(await readJson(request), daemon, signal),
  'POST /open-file': async ({ request, daemon, signal }) =>
    openDocument(await localPathOfEntry(await readJson(request), daemon, signal)),
  'POST /reveal': async ({ request, daemon, signal }) =>
    revealFile(await localPathOfEntry(await readJson(request), daemon, signal)),
  'POST /dropped-in-folder': async ({ request, daemon, signal }) =>
    addReceived(await readJson(request), daemon, signal),
  'POST /edited-in-folder': async ({ request, daemon, signal }) =>
    replaceWithReceived(await readJson(request), daemon, signal),
  'PUT /dropped': async ({ request, daemon }) => {
    const query = (name: string) => queryOf(request, name);
    const content = query('kind') === 'directory' ? null : request;
    const mtimeMs = /^-?\d{1,14}$/.test(query('mtime_ms')) ? Number(query('mtime_ms')) : null;
    const part = { batch: query('batch'), path: query('path'), offset: Number(query('offset')), content, mtimeMs };
    await receivePart(part, daemon);
  },
  'DELETE /dropped': async ({ request, daemon }) => discardBatch(queryOf(request, 'batch'), daemon),
  'POST /dropped': async ({ request, response, ...context }) =>
    shareReceived(await readJson(request), { ...context, onEvent: emitter(response) }),
};

/** Returns a request's path. It never throws: an unparsable URL (`//`) yields a path that matches no route. */
export function pathOf({ url = '/' }: IncomingMessage): string {
  return url.split('?', 1)[0]!;
}

/** Returns a query parameter of the request, or '' if it is absent. */
export function queryOf({ url = '/' }: IncomingMessage, name: string): string {
  return new URLSearchParams(url.slice(url.indexOf('?') + 1)).get(name) ?? '';
}

/** Runs a request's route, and responds with its result or error. */
export async function handleRoute(
  request: IncomingMessage,
  response: ServerResponse,
  context: Omit<RouteContext, 'signal'>,
): Promise<void> {
  const ended = new AbortController();
  response.once('close', () => ended.abort());
  try {
    const result = await routeFor(request)({ ...context, request, response, signal: ended.signal });
    writeLine(response, { result: result ?? {} });
  } catch (thrown) {
    writeLine(response, { error: toMtError(thrown).toWire() });
  }
  response.end();
}

/** Returns a request's handler. @throws MtError USAGE if there is no such route. */
function routeFor(request: IncomingMessage): Route {
  const pathname = pathOf(request);
  const asked = /^\/ask\/(\w+)$/.exec(pathname)?.[1];
  // `read_file` needs a connection of its own, and previews have their own route.
  if (request.method === 'POST' && asked !== undefined && asked !== 'read_file' && Object.hasOwn(controlApi, asked)) {
    return (call) => forwardToDaemon(asked as ControlMethod, call);
  }
  const route = `${request.method} ${pathname}`;
  if (Object.hasOwn(ROUTES, route)) return ROUTES[route]!;
  throw new MtError('USAGE', 'The page asked for something that its server does not know', 'Reload the page.');
}

function atLoginOf(socket: string): AtLogin {
  const options = readDocument('options');
  const isServers = options !== null && socketPath(options.socket as string | undefined, process.env) === socket;
  return { is_on: startsAtLogin(socket), is_by_server: isServers && serverStartsAtLogin(), warning: null };
}

function driveOf(socket: string): Drive {
  const { path = defaultDrivePath(), state = 'off', error } = driveStatusOf(socket) ?? {};
  const abilities = { has_size_limit: SYSTEM === 'windows', can_save: canSaveInDrive() };
  return { path, state, problem: error?.message ?? null, ...abilities, warning: null };
}

/** Starts a daemon in the code's cluster. A running daemon is switched to that cluster if it is unused. */
async function startForCode(code: string, daemon: DaemonClient, signal: AbortSignal): Promise<void> {
  const cluster = decodeInvitation(code);
  const status = await daemon.rpc('status', {}, { signal }).catch(() => null);
  if (status === null) return startDaemonFor(cluster, { socket: daemon.socketPath });
  if (!shouldSwitchCluster(status, cluster)) return;
  await daemon.stopDaemon(signal);
  await restartInCluster(cluster, status);
}

async function forwardToDaemon(method: ControlMethod, { request, response, daemon, signal }: Call): Promise<unknown> {
  const params = await readJson(request);
  // A listing that is not paged has the ordinary deadline.
  const streams = 'event' in controlApi[method] && method !== 'list_files';
  const unbounded = ['create_link', 'preview_link', 'snapshot', 'set_top_folder', 'sync_in_drive'].includes(method);
  const options = streams ? { signal, onEvent: emitter(response) } : { signal, ...(unbounded && { unbounded }) };
  return daemon.rpc(method, params as never, options);
}

function emitter(response: ServerResponse): (event: object) => void {
  return (event) => writeLine(response, { event });
}

function writeLine(response: ServerResponse, line: object): void {
  if (!response.headersSent) response.writeHead(200, { 'content-type': 'application/x-ndjson' });
  response.write(`${JSON.stringify(line)}\n`);
}

async function readJson(request: IncomingMessage): Promise<object> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > BODY_BYTES_MAX) throw new MtError('USAGE', 'The page sent more than its server takes');
    chunks.push(chunk);
  }
  try {
    return JSON.parse(Buffer.concat(chunks).toString() || '{}');
  } catch (cause) {
    throw new MtError('USAGE', 'The page sent something that is not JSON', undefined, { cause });
  }
}
