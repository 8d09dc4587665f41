// WebDAV at /dav/<group>/…, with Basic authentication. A member's own password reads all of that member's groups, which
// /dav/ lists. An app password opens one directory, and may write. Windows needs `OPTIONS /` to claim WebDAV, and GNOME
// then mounts `/`, so that lists `dav`.

import * as v from 'valibot';
import { parseAppPassword } from '../../../codec/auth/app-password.ts';
import { isMtError, MtError } from '../../../codec/errors.ts';
import { groupPathSchema } from '../../../codec/group-path.ts';
import { sendText } from '../../../codec/http/send-file.ts';
import {
  pathOfUrl,
  READ_METHODS,
  respondToOptions,
  serveWebDav,
  type WebDavShare,
} from '../../../codec/http/webdav.ts';
import { idSchema } from '../../../codec/ids.ts';
import { orNull } from '../../../codec/or-null.ts';
import { Slots } from '../../../codec/service/slots.ts';
import type { AppLookup } from '../../../codec/tracker/app-rpc.ts';
import type { LinkPass } from '../../../codec/tracker/gateway-rpc.ts';
import { listJoinedGroups } from '../../control/base/group-lookups.ts';
import type { Sqlite } from '../../storage/database/database.ts';
import type { Browser } from '../access/browser.ts';
import type { RouteContext } from '../http/context.ts';
import { type AuditedDownloader, memberDownloaderOf, type TreeRoot } from '../http/downloads.ts';
import { errorForMember, logFailure, plainMessageOf, sendError, setBasicChallenge } from '../http/errors.ts';
import { basicCredentialsOf, type Exchange, pathOf, whileAllowed } from '../http/exchange.ts';
import { CONCURRENCY, TIMEOUTS } from '../http/limits.ts';
import { AppAccess } from './app.ts';
import { mkcol, put, remove } from './edits.ts';
import { FailedPuts, isFromRclone } from './failed-puts.ts';
import { LockTable } from './lock-table.ts';
import { discoverLocks, lock, unlock } from './locks.ts';
import { copy, move } from './moves.ts';
import { proppatch } from './proppatch.ts';
import { davStatusOf } from './refusals.ts';
import { StagedFiles } from './staged-files.ts';
import { treeOfApp, treeOfDirectories } from './trees.ts';
import { WriteRequest } from './write-request.ts';

const WRITES: Partial<Record<string, (request: WriteRequest) => Promise<void>>> = {
  PUT: put,
  MKCOL: mkcol,
  DELETE: remove,
  MOVE: move,
  COPY: copy,
  PROPPATCH: proppatch,
  LOCK: lock,
  UNLOCK: unlock,
};
/** The lookup of its own path with which a request begins, by method. */
const FIRST_LOOKUPS: Partial<Record<string, AppLookup['as']>> = {
  PUT: 'stat',
  MKCOL: 'stat',
  MOVE: 'stat',
  COPY: 'stat',
  GET: 'entry',
  HEAD: 'entry',
  PROPFIND: 'entry',
};
const ALL_METHODS = [...READ_METHODS, ...Object.keys(WRITES)];
/**
 * Matches the Origin of a browser extension, or of an app that is built on a browser. No web page can send such an
 * Origin.
 */
const PROGRAM_ORIGIN = /^(?!https?:)[a-z][a-z\d+.-]*:\/\//i;

export class DavRoutes {
  readonly #context: RouteContext;
  readonly #db: Sqlite;
  readonly #locks: LockTable;
  readonly #failedPuts = new FailedPuts();
  readonly #slots = new Slots(CONCURRENCY.davWrites);

  constructor(context: RouteContext, db: Sqlite) {
    this.#context = context;
    this.#db = db;
    this.#locks = new LockTable(db);
  }

  async serve(exchange: Exchange): Promise<void> {
    const { request, response } = exchange;
    const credentials = basicCredentialsOf(exchange);
    if (!credentials) await this.#context.guard.chargeStranger(exchange);
    // Windows, Finder and LibreOffice send OPTIONS before they send a password, and never write to a server without
    // class 2.
    if (request.method === 'OPTIONS' && (!credentials || pathOf(exchange) === '/'))
      return respondToOptions(response, ALL_METHODS);
    try {
      if (!credentials) throw new MtError('NOT_LOGGED_IN', 'Log in with your user name and password');
      const secret = parseAppPassword(credentials.password);
      await (secret ? this.#serveApp(exchange, credentials.user, secret) : this.#serveMember(exchange, credentials));
    } catch (thrown) {
      const error = errorForMember(thrown);
      const status = davStatusOf(error);
      logFailure(this.#context.log, thrown);
      if (!response.headersSent && status === 401) setBasicChallenge(exchange);
      if (!response.headersSent && status === 405)
        response.setHeader('allow', ALL_METHODS.filter((allowed) => allowed !== request.method).join(', '));
      sendError(exchange, error, () => sendText(response, status, plainMessageOf(error)));
    }
  }

  async #serveMember(
    exchange: Exchange,
    { user: userId, password }: { user: string; password: string },
  ): Promise<void> {
    const { browsers, guard } = this.#context;
    const { response, visitor } = exchange;
    const sent = { subject: userId, visitor, password };
    const logIn = () =>
      guard.tryPassword(visitor, () => browsers.logIn('webdav', { userId, password, visitor, name: 'WebDAV' }));
    const attempt = async () => {
      if (!browsers.passwords.isVerified(sent)) await guard.chargeStranger(exchange);
      await browsers.use(await browsers.passwords.check(sent, logIn), (browser) =>
        this.#readAsMember(exchange, browser),
      );
    };
    // If the session is no longer valid, perhaps after a password change, log in again once.
    await attempt().catch((error: unknown) => {
      if (!isMtError(error, 'NOT_LOGGED_IN') || response.headersSent) throw error;
      browsers.passwords.forget(sent);
      return attempt();
    });
  }

  /**
   * Serves a read under a member's session. It queries the trackers before the body is read, so that the request can be
   * repeated after a new login.
   */
  async #readAsMember(exchange: Exchange, browser: Browser): Promise<void> {
    const { client, access } = browser;
    const groupId = groupIdOf(exchange);
    if (groupId === '') {
      const groupIds = await listJoinedGroups(client, exchange.wait);
      return await this.#read(exchange, memberDownloaderOf(browser), null, shareOfGroups(exchange, groupIds));
    }
    await access.paths.findEntry({ groupId, path: '', revision: null }, exchange.wait);
    const tree = this.#context.downloads.treeOf({ access, groupId, revision: null });
    await this.#read(exchange, memberDownloaderOf(browser), { groupId }, { tree, base: `/dav/${groupId}` });
  }

  /**
   * Serves a request with an app password. The trackers check the password at each request, and every few seconds of a
   * long request. An app password needs no slow hash, and no throttle of its own.
   */
  async #serveApp(exchange: Exchange, user: string, secret: LinkPass['secret']): Promise<void> {
    const context = this.#context;
    const { client, links, guard } = context;
    const pass = { secret, proof: null, app: true } as const;
    const write = WRITES[exchange.request.method!];
    const isRclone = isFromRclone(exchange);
    const open = async (signal: AbortSignal, timeoutMs: number = TIMEOUTS.recheckMs, lookup?: AppLookup) => {
      const view = await client.read('open_app', { secret, lookup }, { signal, timeoutMs });
      if (view.user_id.toLowerCase() !== user.toLowerCase())
        throw new MtError('BAD_CREDENTIALS', 'This app password belongs to another user name');
      if (write && !view.may_write) throw new MtError('FORBIDDEN', 'This app password only reads');
      return view;
    };

    if (!links.isActive(pass)) await guard.chargeStranger(exchange);
    this.#failedPuts.watch(exchange);
    const lookup = firstLookupOf(exchange);
    const { stat, found, ...view } = await open(exchange.signal, TIMEOUTS.trackersMs, lookup);
    exchange.markAuthenticated();
    // A PROPFIND reads its body first. If that is still on its way, the password may end before the lookup is used.
    const isPrompt = exchange.request.method !== 'PROPFIND' || exchange.request.complete;
    const firstLookup = lookup && isPrompt ? { path: lookup.path, stat, found } : null;

    await links.use(pass, (access) =>
      whileAllowed(exchange, open, async (signal) => {
        const app = new AppAccess({ context, db: this.#db, secret, view, access, signal, isRclone, firstLookup });
        if (view.is_use_due)
          await app.edit({ op: 'note_use' }).catch((error: unknown) => logFailure(context.log, error));
        const files = new StagedFiles(app);
        if (!write) return await this.#readAsApp(exchange, app, files);
        if (!PROGRAM_ORIGIN.test(exchange.request.headers.origin ?? ''))
          guard.requireOwnOrigin(exchange, { mayBeAbsent: true });
        this.#failedPuts.refuseCleanUp(exchange);
        await this.#slots.use(view.user_id, () => write(new WriteRequest(exchange, app, files, this.#locks)));
      }),
    );
  }

  async #readAsApp(exchange: Exchange, app: AppAccess, files: StagedFiles): Promise<void> {
    const { view, base, fingerprint } = app;
    const { group_id, user_id, may_write } = view;
    const groupId = groupIdOf(exchange);
    if (groupId !== '' && groupId !== group_id)
      throw new MtError('FORBIDDEN', 'This app password is for another group');
    if (may_write && exchange.request.method === 'OPTIONS') return respondToOptions(exchange.response, ALL_METHODS);
    const tree = treeOfApp(app, files);
    const locksOf = () => discoverLocks(new WriteRequest(exchange, app, files, this.#locks));
    const share = groupId === '' ? shareOfGroups(exchange, [group_id]) : { tree, base, ...(may_write && { locksOf }) };
    const credential = { kind: 'app', user_id, fingerprint } as const;
    await this.#read(exchange, { kind: 'member', id: user_id, credential }, { groupId: group_id }, share);
  }

  async #read(
    exchange: Exchange,
    by: AuditedDownloader,
    from: TreeRoot | null,
    { tree, ...rest }: WebDavShare,
  ): Promise<void> {
    const { downloads, log, spool } = this.#context;
    const { request, response } = exchange;
    exchange.markAuthenticated();
    if (request.method === 'PROPFIND') exchange.sendContinue();
    const share = {
      ...rest,
      tree: downloads.withAccounting(exchange, by, from, tree),
      explain,
      quota: () => spool.quotaOf(groupIdOf(exchange)),
      onError: (error: MtError) => logFailure(log, error),
    };
    await downloads.inSlot(exchange, by, () => serveWebDav(request, response, share));
  }
}

/** Returns the group id in the request's path, or '' above the groups. @throws MtError NO_SUCH_GROUP */
function groupIdOf(exchange: Exchange): string {
  const [, groupId = ''] = /^\/dav\/([^/]*)/.exec(pathOf(exchange)) ?? [];
  if (groupId === '' || v.is(idSchema, groupId)) return groupId;
  throw new MtError('NO_SUCH_GROUP', 'There is no such group');
}

/** Returns the lookup that the trackers can make while they check the request's app password, if there is one. */
function firstLookupOf(exchange: Exchange): AppLookup | undefined {
  const as = FIRST_LOOKUPS[exchange.request.method!];
  const path = orNull(() => pathOfUrl(exchange.request, `/dav/${groupIdOf(exchange)}`));
  return as && v.is(groupPathSchema, path) ? { as, path } : undefined;
}

function shareOfGroups(exchange: Exchange, groupIds: readonly string[]): WebDavShare {
  const isTop = pathOf(exchange) === '/';
  return { tree: treeOfDirectories(isTop ? ['dav'] : groupIds), base: isTop ? '' : '/dav' };
}

/**
 * Converts an error for a WebDAV client. An app password that becomes invalid during a request gives 403; the next
 * request gets 401.
 */
function explain(error: MtError): MtError {
  return error.code === 'BAD_CREDENTIALS' ? new MtError('FORBIDDEN', error.message) : errorForMember(error);
}
