// Read-only WebDAV for members, at /dav/<group>/…, with Basic authentication. /dav/ itself lists the member's groups.
// Windows needs `OPTIONS /` to claim WebDAV, and GNOME then mounts `/`, so that lists `dav`.
import * as v from 'valibot';
import type { FileTree } from '../../../codec/content/file-tree.ts';
import { isMtError, MtError } from '../../../codec/errors.ts';
import { answerOptions, serveWebDav } from '../../../codec/http/webdav.ts';
import { idSchema } from '../../../codec/ids.ts';
import type { Browser } from '../access/browser.ts';
import type { RouteContext } from './context.ts';
import { askForPassword, forMember, logFailure, refuse } from './errors.ts';
import { basicCredentialsOf, type Exchange, pathOf } from './exchange.ts';
import { TIMES } from './limits.ts';

export async function serveDav(context: RouteContext, exchange: Exchange): Promise<void> {
  const { browsers, guard } = context;
  const { request, response, visitor } = exchange;
  const credentials = basicCredentialsOf(exchange);
  if (!credentials) await guard.chargeStranger(exchange);
  // Windows and Finder ask this before they send a password.
  if (request.method === 'OPTIONS' && (!credentials || pathOf(exchange) === '/')) return answerOptions(response);
  try {
    if (!credentials) throw new MtError('NOT_LOGGED_IN', 'Log in with your user name and password');
    const { user: userId, password } = credentials;
    const sent = { subject: userId, visitor, password };
    const logIn = () =>
      guard.passwords.use(visitor, () => browsers.logIn('webdav', { userId, password, visitor, name: 'WebDAV' }));
    const attempt = async () => {
      if (!browsers.passwords.isVerified(sent)) await guard.chargeStranger(exchange);
      await browsers.use(await browsers.passwords.check(sent, logIn), (browser) => serve(context, exchange, browser));
    };
    // The session has ended, perhaps with a change of the password.
    await attempt().catch((error: unknown) => {
      if (!isMtError(error, 'NOT_LOGGED_IN') || response.headersSent) throw error;
      browsers.passwords.forget(sent);
      return attempt();
    });
  } catch (error) {
    if (!isMtError(error, 'NOT_LOGGED_IN', 'BAD_CREDENTIALS') || response.headersSent) throw error;
    askForPassword(exchange);
    refuse(exchange, forMember(error));
  }
}

async function serve({ downloads, log }: RouteContext, exchange: Exchange, browser: Browser): Promise<void> {
  const { request, response, signal } = exchange;
  const [, groupId = ''] = /^\/dav\/([^/]*)/.exec(pathOf(exchange)) ?? [];
  if (groupId !== '' && !v.is(idSchema, groupId)) throw new MtError('NO_SUCH_GROUP', 'There is no such group');
  const wait = { signal, timeoutMs: TIMES.trackersMs };
  // Before the body is read, so that the request can be repeated after a new login.
  const isTop = pathOf(exchange) === '/';
  const groups = groupId === '' ? await browser.client.listAll('list_groups', {}, wait) : [];
  const groupIds = groups.flatMap(({ group_id, standing }) =>
    standing === 'owner' || standing === 'member' ? group_id : [],
  );
  const tree =
    groupId === ''
      ? treeOfDirectories(isTop ? ['dav'] : groupIds)
      : await browser.access.paths
          .findEntry({ groupId, path: '', revision: null }, wait)
          .then(() => downloads.counted(downloads.treeOf({ access: browser.access, groupId, revision: null })));
  exchange.welcome();
  if (request.method === 'PROPFIND') exchange.askForBody();
  const onError = (error: MtError) => logFailure(log, error);
  const base = isTop ? '' : groupId === '' ? '/dav' : `/dav/${groupId}`;
  const share = { tree, base, explain: forMember, onError };
  await downloads.inSlot(exchange, { kind: 'member', id: browser.userId }, () => serveWebDav(request, response, share));
}

function treeOfDirectories(names: readonly string[]): FileTree {
  const directory = (path: string) => ({ kind: 'directory', path, changed_at: 0 }) as const;
  const none = async (): Promise<never> => {
    throw new MtError('NO_SUCH_FILE', 'There is nothing at this address');
  };
  return {
    find: async (path) => (path === '' ? directory('') : none()),
    list: async () => ({ nodes: names.map(directory), next: null }),
    read: none,
  };
}
