// The routes of the members' page, below /api/. As at the local page's server, the response to an API call is JSON
// lines: any number of `event`, then a `result` or an `error`. Every route but the login, the sign-on, an invitation's
// description, the server's name and the list of installers needs the session's cookie, and everything but a GET needs
// the gateway's own origin.

import { randomUUID } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import * as v from 'valibot';
import { encodeServerCode } from '../../../codec/auth/invitation.ts';
import { versionTagOf } from '../../../codec/content/file-tree.ts';
import { LOGO_LENGTH_MAX } from '../../../codec/content/logo.ts';
import { SelectedTree } from '../../../codec/content/selected-tree.ts';
import { controlApi, type DownloadRow } from '../../../codec/control/control-api.ts';
import { archiveRequestSchema, type DownloadCheck, type PageSession } from '../../../codec/control/page-api.ts';
import { pathTextSchema } from '../../../codec/entry-order.ts';
import { isMtError, MtError, notLoggedIn } from '../../../codec/errors.ts';
import { commonDirectoryOf, fileNameOfPath, leafName } from '../../../codec/group-path.ts';
import { sendText } from '../../../codec/http/send-file.ts';
import { type Archive, zipOf } from '../../../codec/http/zip.ts';
import { countSchema, idSchema } from '../../../codec/ids.ts';
import { type EntrySelection, pathsOf, SELECTION_BYTES_MAX } from '../../../codec/selection.ts';
import { Slots } from '../../../codec/service/slots.ts';
import { ownCluster } from '../../control/accounts/invitations.ts';
import type { Browser } from '../access/browser.ts';
import { accountHandlers } from './account-api.ts';
import { IncompleteArchive, partialArchiveUrlOf, versionReplaced } from './archives.ts';
import type { RouteContext } from './context.ts';
import { memberDownloaderOf } from './downloads.ts';
import { errorForMember, logFailure, plainMessageOf, sendError } from './errors.ts';
import { type Exchange, numberSchema, pathOf, queryOf, readJson, validateInput } from './exchange.ts';
import { BODY_BYTES_MAX, CONCURRENCY, TIMEOUTS } from './limits.ts';
import { Logins } from './logins.ts';
import { memberHandlers } from './member-api.ts';
import { isTusPath, MemberUploads } from './member-uploads.ts';
import type { PackageRoutes } from './package-routes.ts';
import { strandedFilesOf } from './stranded-route.ts';

/** How long a finished download stays listed, so that the page's polling sees it once or twice. */
const FINISHED_MS = 2_500;

/** Beyond this size, the oldest selection's download can no longer resume. */
const STORED_SELECTIONS_BYTES_MAX = 16 * SELECTION_BYTES_MAX;
const STORED_SELECTION_OVERHEAD_BYTES = 1_024;

const JSON_LINES = { 'content-type': 'application/x-ndjson' };

const ofEntry = { group_id: idSchema, path: pathTextSchema };
const downloadSchema = v.object({ ...ofEntry, version: v.optional(numberSchema), selection: v.optional(v.string()) });
const contentSchema = v.object({ ...ofEntry, tag: v.string() });

/** A route's handler. @returns the result of an API call, or nothing if it has sent the response itself. */
type Route = (exchange: Exchange, browser: Browser) => Promise<object | undefined>;

export class MemberRoutes {
  readonly #context: RouteContext;
  readonly #apiCalls = new Slots(CONCURRENCY.apiCalls);
  readonly #selections = new Slots(CONCURRENCY.selections);
  /** The selections that download URLs name, by user and id. */
  readonly #selected = new LRUCache<string, EntrySelection>({
    maxSize: STORED_SELECTIONS_BYTES_MAX,
    sizeCalculation: (selection) => JSON.stringify(selection).length + STORED_SELECTION_OVERHEAD_BYTES,
  });
  readonly #uploads: MemberUploads;
  readonly #logins: Logins;
  readonly #packages: PackageRoutes;
  readonly #withoutSession: Partial<Record<string, (exchange: Exchange) => Promise<object>>> = {
    'POST /api/login': (exchange) => this.#logins.logIn(exchange),
    'POST /api/sso/begin': (exchange) => this.#logins.beginSignOn(exchange),
    'POST /api/sso/redeem': (exchange) => this.#logins.redeemSignOn(exchange),
    'POST /api/sso/login': (exchange) => this.#logins.signOn(exchange),
    'POST /api/ask/explain_logout': (exchange) => this.#logins.explainLogout(exchange),
    'POST /api/ask/open_invitation': (exchange) => this.#logins.openInvitation(exchange),
    'POST /api/server-name': () =>
      this.#context.client.read('read_server_name', {}, { timeoutMs: TIMEOUTS.trackersMs }),
    'GET /api/packages': (exchange) => this.#packages.offers(exchange),
  };
  readonly #routes: Partial<Record<string, Route>> = {
    'GET /api/session': async (_, browser) => this.#sessionOf(browser),
    'GET /api/stranded': (_, browser) => strandedFilesOf(this.#context.spool, browser),
    'GET /api/server-code': async (_, { client }) => ({ code: encodeServerCode(ownCluster(client)) }),
    'POST /api/logout': (exchange, browser) => this.#logins.logOut(exchange, browser),
    'POST /api/ask/join': (exchange, browser) => this.#logins.join(exchange, browser),
    'POST /api/ask/change_password': (exchange, browser) => this.#logins.changePassword(exchange, browser),
    'POST /api/ask/second_factor_on': (exchange, browser) =>
      this.#logins.setSecondFactor(exchange, browser, 'second_factor_on'),
    'POST /api/ask/second_factor_off': (exchange, browser) =>
      this.#logins.setSecondFactor(exchange, browser, 'second_factor_off'),
    'POST /api/ask/purge': (exchange, browser) => this.#logins.purge(exchange, browser),
    'POST /api/ask/purge_versions': (exchange, browser) => this.#logins.purgeVersions(exchange, browser),
    'POST /api/preview': (exchange, browser) => this.#grantPreview(exchange, browser),
    'GET /api/content': (exchange, browser) => this.#sendPreview(exchange, browser),
    'POST /api/ask/read_thumbnail': (exchange, browser) => this.#context.thumbnails.readThumbnail(exchange, browser),
    'POST /api/download': (exchange, browser) => this.#checkDownload(exchange, browser),
    'POST /api/archive': (exchange, browser) => this.#checkSelection(exchange, browser),
    'GET /api/download': (exchange, browser) => this.#download(exchange, browser),
    'POST /api/upload': (exchange, browser) => this.#uploads.check(exchange, browser),
    'PUT /api/upload': (exchange, browser) => this.#uploads.put(exchange, browser),
  };

  constructor(context: RouteContext, packages: PackageRoutes) {
    this.#packages = packages;
    this.#context = context;
    this.#logins = new Logins(context);
    this.#uploads = new MemberUploads(context);
  }

  async serve(exchange: Exchange): Promise<void> {
    const { browsers, guard, log, url } = this.#context;
    const method = exchange.request.method === 'HEAD' ? 'GET' : exchange.request.method;
    const name = `${method} ${pathOf(exchange)}`;
    const credential = this.#logins.credentialOf(exchange);

    const publicRoute = this.#withoutSession[name];
    if (!credential || !browsers.isActive(credential) || publicRoute) await guard.chargeStranger(exchange);
    if (method !== 'GET') guard.requireOwnOrigin(exchange);

    const isTus = isTusPath(pathOf(exchange));
    const route = isTus ? this.#tus : (this.#routes[name] ?? this.#callMethod);
    try {
      if (publicRoute) return respond(exchange, 200, { result: await publicRoute(exchange) });
      if (!credential) throw notLoggedIn();
      const result = await browsers.use(credential, (browser) => route(exchange, browser));
      exchange.markAuthenticated();
      if (result) respond(exchange, 200, { result });
    } catch (thrown) {
      const isLoggedOut = isMtError(thrown, 'NOT_LOGGED_IN');
      // A credential that the trackers refuse counts against the same rate limit as none.
      if (isLoggedOut && credential) await guard.chargeStranger(exchange);
      if (isLoggedOut && name === 'GET /api/session') return respond(exchange, 200, { result: this.#sessionOf(null) });

      if (thrown instanceof IncompleteArchive) {
        return sendError(exchange, thrown, (status) =>
          sendText(exchange.response, status, plainMessageOf(thrown) + thrown.detailsAt(url)),
        );
      }

      if (method === 'GET' || isTus || isMtError(thrown, 'USAGE')) throw thrown;
      logFailure(log, thrown);
      // A failed POST gets status 200, because a browser logs every error status on its console.
      const error = errorForMember(thrown);
      sendError(exchange, error, (status) =>
        respond(exchange, method === 'POST' && !isLoggedOut ? 200 : status, { error: error.toWire() }),
      );
    }
  }

  readonly #tus: Route = (exchange, browser) => this.#uploads.tus(exchange, browser);

  readonly #callMethod: Route = async (exchange, browser) => {
    const handlers = { ...memberHandlers(this.#context, browser), ...accountHandlers(browser, this.#context.url) };
    const method = /^\/api\/ask\/(\w+)$/.exec(pathOf(exchange))?.[1] as keyof typeof handlers;
    if (exchange.request.method !== 'POST' || !Object.hasOwn(handlers, method)) {
      const routes = [
        ...Object.keys(this.#routes),
        ...Object.keys(this.#withoutSession),
        ...Object.keys(handlers).map((method) => `POST /api/ask/${method}`),
      ];
      const methods = routes.flatMap((route) => (route.split(' ')[1] === pathOf(exchange) ? route.split(' ')[0]! : []));
      exchange.response.setHeader('allow', methods.join(', ').replace('GET', 'GET, HEAD'));
      throw new MtError('USAGE', 'The server does not offer this', 'Reload the page.');
    }
    const handler = handlers[method] as (...all: unknown[]) => object | Promise<object>;
    const call = async (bytesMax: number): Promise<object> => {
      const params = await readJson(exchange, controlApi[method].params, bytesMax);
      const context = { signal: exchange.signal, emit: (event: object) => sendEvent(exchange, event) };
      return await this.#apiCalls.use(
        browser.userId,
        async () => await handler({ ...params, timeout_ms: TIMEOUTS.trackersMs }, context),
      );
    };
    if (method === 'edit_selection' || method === 'undo_moves')
      return await this.#selections.use(browser.userId, () => call(SELECTION_BYTES_MAX));
    return await call(BODY_BYTES_MAX + (method === 'operator_logo' ? LOGO_LENGTH_MAX : 0));
  };

  #sessionOf(browser: Browser | null): PageSession {
    const has_quorum = this.#context.presence.problem === null;
    return { user_id: browser?.userId ?? null, has_quorum, downloads: [...(browser?.downloads ?? [])] };
  }

  async #find(
    exchange: Exchange,
    { access }: Browser,
    { group_id, path, version }: v.InferOutput<typeof downloadSchema>,
  ) {
    const from = { access, groupId: group_id, revision: null };
    const tree = this.#context.downloads.treeOf(from);
    const { signal } = exchange;
    const node = await (version === undefined ? tree.find(path, signal) : tree.findVersion(path, version, signal));
    exchange.markAuthenticated();
    return { from, tree, node };
  }

  /**
   * Resolves a path and reads its first byte before the browser requests it, since a browser does not report why an
   * image, a video or a download failed.
   */
  async #probe(exchange: Exchange, browser: Browser) {
    const wanted = await readJson(exchange, v.object({ ...ofEntry, version: v.optional(countSchema) }));
    return await this.#apiCalls.use(browser.userId, async () => {
      const { tree, node } = await this.#find(exchange, browser, wanted);
      if (node.kind === 'file')
        await tree.read(node, { first: 0, length: Math.min(1, node.size) }, async () => {}, exchange.signal);
      return { wanted, tree, node };
    });
  }

  async #checkDownload(exchange: Exchange, browser: Browser): Promise<DownloadCheck> {
    const { wanted, tree, node } = await this.#probe(exchange, browser);
    const { group_id, path, version } = wanted;
    if (version !== undefined && node.kind !== 'file') {
      throw new MtError(
        'INVALID_ARGUMENT',
        'An earlier version of a directory cannot be downloaded here',
        'Restore it first.',
      );
    }
    const url = `/api/download?${new URLSearchParams({ group_id, path, ...(version && { version: String(version) }) })}`;
    if (node.kind === 'file') return { url };
    const source = { tree, directory: node, name: nameOf(wanted) };
    return checkOf(await this.#apiCalls.use(browser.userId, () => zipOf(source, exchange.signal)), url);
  }

  /** Measures a selection's archive, and stores the selection, which is too long for a URL. */
  #checkSelection(exchange: Exchange, browser: Browser): Promise<DownloadCheck> {
    return this.#selections.use(browser.userId, async () => {
      const { group_id, selection } = await readJson(exchange, archiveRequestSchema, SELECTION_BYTES_MAX);
      const paths = pathsOf(selection);
      const path = commonDirectoryOf(paths);
      const { tree, node } = await this.#find(exchange, browser, { group_id, path });
      if (node.kind !== 'directory') throw new MtError('NO_SUCH_FILE', `"${path}" is no longer a folder`);
      const selected = new SelectedTree(tree, paths);
      const archive = await zipOf(
        { tree: selected, directory: node, name: nameOf({ group_id, path }) },
        exchange.signal,
      );

      const id = randomUUID();
      this.#selected.set(`${browser.userId}/${id}`, selection);
      const url = `/api/download?${new URLSearchParams({ group_id, path, selection: id })}`;
      return { ...checkOf(archive, url), absent: selected.unlisted };
    });
  }

  #selectedPaths({ userId }: Browser, id: string): string[] {
    const selection = this.#selected.get(`${userId}/${id}`);
    if (!selection) throw versionReplaced();
    return pathsOf(selection);
  }

  async #grantPreview(exchange: Exchange, browser: Browser): Promise<object> {
    const { wanted, node } = await this.#probe(exchange, browser);
    if (node.kind !== 'file') throw new MtError('INVALID_ARGUMENT', `${node.path} is a directory`);
    const { group_id, path } = wanted;
    return { url: `/api/content?${new URLSearchParams({ group_id, path, tag: versionTagOf(node) })}` };
  }

  /** Sends a preview. A player requests many ranges, and the tag pins them all to one version. */
  async #sendPreview(exchange: Exchange, browser: Browser): Promise<undefined> {
    const { tag, ...wanted } = validateInput(Object.fromEntries(queryOf(exchange)), contentSchema);
    const { from, node } = await this.#find(exchange, browser, wanted);
    if (node.kind !== 'file' || versionTagOf(node) !== tag)
      throw new MtError('NO_SUCH_FILE', 'The file has changed', 'Open it again.');
    await this.#context.downloads.sendPreview(exchange, { by: memberDownloaderOf(browser), from, node });
  }

  async #download(exchange: Exchange, browser: Browser): Promise<undefined> {
    const wanted = validateInput(Object.fromEntries(queryOf(exchange)), downloadSchema);
    const { group_id, path, version, selection } = wanted;
    const only = selection === undefined ? undefined : this.#selectedPaths(browser, selection);
    const { from, node } = await this.#find(exchange, browser, wanted);
    if (version !== undefined && node.kind !== 'file') throw new MtError('NO_SUCH_FILE', 'This version is not a file');

    const row: DownloadRow = {
      group_id,
      file_name: fileNameOfPath(path),
      state: 'downloading',
      bytes_done: 0,
      size: 0,
      rate: 0,
      peers: 0,
      destination: '',
      reason: null,
      reason_code: null,
    };

    const beganMs = performance.now();
    let firstBytes: number | undefined;
    const onProgress = (sentBytes: number, size: number): void => {
      firstBytes ??= sentBytes;
      Object.assign(row, {
        bytes_done: sentBytes,
        size,
        rate: ((sentBytes - firstBytes) * 1_000) / (performance.now() - beganMs),
      });
      browser.downloads.add(row);
    };

    try {
      await this.#context.downloads.send(exchange, {
        by: memberDownloaderOf(browser),
        from,
        node,
        name: nameOf(wanted),
        only,
        onProgress,
      });
      row.state = 'complete';
    } catch (error) {
      // List the failure on the page, since a browser shows no reason.
      const hasClientGone = isMtError(exchange.signal.reason, 'CANCELLED');
      if (!hasClientGone)
        browser.downloads.add(Object.assign(row, { state: 'failed', reason: errorForMember(error).message }));
      throw error;
    } finally {
      setTimeout(() => browser.downloads.delete(row), row.state === 'downloading' ? 0 : FINISHED_MS).unref();
    }
  }
}

function checkOf(archive: Archive, url: string): DownloadCheck {
  if (!archive.missing) return { url };
  const { count, paths, isGone } = archive.missing;
  return { url, missing: { count, paths, is_gone: isGone, rest_url: partialArchiveUrlOf(archive, url) } };
}

function nameOf({ group_id, path }: { group_id: string; path: string }): string {
  return leafName(path) || group_id;
}

function respond({ response }: Exchange, status: number, line: object): void {
  if (!response.headersSent) response.writeHead(status, JSON_LINES);
  response.end(`${JSON.stringify(line)}\n`);
}

/** Sends a line of progress, unless the browser has left or is behind. */
function sendEvent({ response }: Exchange, event: object): boolean {
  if (response.destroyed || response.writableNeedDrain) return false;
  // nginx would otherwise hold the lines back.
  if (!response.headersSent) response.writeHead(200, { ...JSON_LINES, 'x-accel-buffering': 'no' });
  return response.write(`${JSON.stringify({ event })}\n`);
}
