// The routes of links. /s/<secret>/<path> is a page, and /d/<secret>/<path> its bytes. The trackers are asked at every request, so a wrong,
// expired and revoked link look the same.
import { posix } from 'node:path';
import { parseLinkSecret } from '../../../codec/auth/link-secret.ts';
import type { TreeNode } from '../../../codec/content/file-tree.ts';
import { isMtError, MtError, toMtError } from '../../../codec/errors.ts';
import { sendText } from '../../../codec/http/send-file.ts';
import { pathOfUrl } from '../../../codec/http/webdav.ts';
import type { LinkPass, LinkView } from '../../../codec/tracker/gateway-rpc.ts';
import type { ReadAccess } from '../../reader/ports.ts';
import { hexOf } from '../../system/hex.ts';
import type { RouteContext } from './context.ts';
import type { TreeChoice } from './downloads.ts';
import { askForPassword, forVisitor, logFailure, PublicError, refuse, sentenceOf, statusOf } from './errors.ts';
import { basicCredentialsOf, cookieOf, type Exchange, pathOf, queryOf, readBody, setCookie } from './exchange.ts';
import { TIMES } from './limits.ts';
import { directoryPage, errorPage, filePage, passwordPage, sendPage, uploadPage } from './link-pages.ts';
import { LinkUploads } from './link-uploads.ts';

/** The proof of a link's password, for that link's two paths, until the browser closes. */
const COOKIE = '__Secure-link';
const LISTED_MAX = 1_000;

/** A request for a link that the trackers have just accepted. */
export interface Visit {
  readonly exchange: Exchange;
  readonly pass: LinkPass;
  readonly link: LinkView;
  /** The secret, as in the address. */
  readonly word: string;
}

export class LinkRoutes {
  readonly #context: RouteContext;
  readonly #uploads: LinkUploads;

  constructor(context: RouteContext) {
    this.#context = context;
    this.#uploads = new LinkUploads(context);
  }

  async serve(exchange: Exchange): Promise<void> {
    const { guard, log } = this.#context;
    const [, kind, word = ''] = pathOf(exchange).split('/');
    const isPage = kind === 's';
    try {
      await this.#open(exchange, word, isPage).catch((error: unknown) => {
        if (isMtError(error, 'NO_SUCH_LINK') && !exchange.response.headersSent) guard.chargeWrongLink(exchange);
        throw error;
      });
    } catch (thrown) {
      logFailure(log, thrown);
      const error = forVisitor(thrown);
      if (error.code === 'BAD_CREDENTIALS' && !exchange.response.headersSent) askForPassword(exchange);
      const wantsPage = isPage || exchange.request.headers.accept?.includes('text/html');
      refuse(
        exchange,
        error,
        wantsPage ? (status) => sendPage(exchange, status, errorPage(sentenceOf(error))) : undefined,
      );
    }
  }

  async #open(exchange: Exchange, word: string, isPage: boolean): Promise<void> {
    const { links, guard } = this.#context;
    const { request, visitor, signal } = exchange;
    const secret = parseLinkSecret(word);
    const cookie = /^[0-9a-f]{64}$/.exec(cookieOf(exchange, COOKIE) ?? '')?.[0];
    let pass = secret && { secret, proof: cookie ? Uint8Array.from(Buffer.from(cookie, 'hex')) : null };
    const credentials = basicCredentialsOf(exchange);
    const wait = { signal, timeoutMs: TIMES.trackersMs };
    if (secret && credentials && !cookie) {
      const unlock = async () => {
        await guard.chargeStranger(exchange);
        return await guard.passwords.use(visitor, () => links.unlock(secret, credentials.password, visitor));
      };
      pass = { secret, proof: await links.passwords.check(word, visitor, credentials.password, unlock) };
    }
    if (!pass || !links.isActive(pass)) await guard.chargeStranger(exchange);
    if (!pass) throw new MtError('NO_SUCH_LINK', 'This is no link');
    const link = await links.open(pass, wait);
    const isChange = request.method !== 'GET' && request.method !== 'HEAD';
    if (isChange) {
      try {
        guard.requireOwnOrigin(exchange, true);
      } catch (error) {
        throw new PublicError('FORBIDDEN', toMtError(error).message);
      }
    }
    if (link === null && !isPage) throw new MtError('BAD_CREDENTIALS', 'This link needs its password');
    if (link === null) return await this.#askForPassword(exchange, pass.secret, word);
    exchange.welcome();
    const visit = { exchange, pass, link, word };
    await links.use(pass, (access) => {
      if (link.mode === 'upload') return this.#serveUploads(visit, isPage);
      if (isChange) throw new PublicError('USAGE', 'This link takes no uploads');
      return this.#serveContent(visit, access, isPage);
    });
  }

  /** The page shows nothing of the link until then. */
  async #askForPassword(exchange: Exchange, secret: LinkPass['secret'], word: string): Promise<void> {
    const { links, guard } = this.#context;
    const { request, response, visitor } = exchange;
    if (request.method !== 'POST') return sendPage(exchange, 200, passwordPage(word, null));
    const password = new URLSearchParams(await readBody(exchange)).get('password') ?? '';
    try {
      const proof = await guard.passwords.use(visitor, () => links.unlock(secret, password, visitor));
      for (const path of [`/s/${word}`, `/d/${word}`]) setCookie(exchange, `${COOKIE}=${hexOf(proof)}`, path, null);
      response.writeHead(303, { location: `/s/${word}` }).end();
    } catch (error) {
      if (!isMtError(error, 'BAD_CREDENTIALS', 'TOO_MANY_ATTEMPTS')) throw error;
      const isWrong = error.code === 'BAD_CREDENTIALS';
      const sentence = isWrong ? 'The password is wrong.' : sentenceOf(forVisitor(error));
      sendPage(exchange, isWrong ? 403 : statusOf(error), passwordPage(word, sentence));
    }
  }

  async #serveUploads(visit: Visit, isPage: boolean): Promise<void> {
    const { exchange, link, word } = visit;
    const { method } = exchange.request;
    const rest = pathOf(exchange).slice(`/d/${word}/`.length);
    if (method === 'PUT' && !isPage) {
      await this.#uploads.put(visit, rest);
      return sendText(exchange.response, 201, 'The file has arrived.');
    }
    if (rest !== '' || !isPage) throw new PublicError('NO_SUCH_FILE', 'This link takes files, and shows none');
    if (method !== 'POST') return sendPage(exchange, 200, uploadPage(link, word, null));
    const { arrived, error } = await this.#uploads.post(visit);
    const problem = error ? forVisitor(error) : null;
    sendPage(
      exchange,
      problem ? statusOf(problem) : 200,
      uploadPage(link, word, { arrived, problem: problem && sentenceOf(problem) }),
    );
  }

  async #serveContent(visit: Visit, access: ReadAccess, isPage: boolean): Promise<void> {
    const { downloads } = this.#context;
    const { exchange, link, word } = visit;
    const from = { access, groupId: link.group_id, revision: link.revision, root: link.path };
    const path = pathOfUrl(exchange.request, `/s/${word}`);
    const node = await downloads.treeOf(from).find(path, exchange.signal);
    const top = posix.basename(link.path) || link.group_id;
    const name = posix.basename(path) || top;
    const by = { kind: 'link', id: link.link_id } as const;
    if (!isPage) return await downloads.send(exchange, { by, from, node, name });
    const place = { link, word, top, path };
    if (node.kind === 'file') return sendPage(exchange, 200, filePage(place, node));
    await downloads.inSlot(exchange, by, async () => {
      await sendPage(exchange, 200, directoryPage(place, await this.#list(exchange, from, path)));
    });
  }

  /** One page of a directory, from the name in the query on. A cursor has the group's own path, so only its last name is shown. */
  async #list(exchange: Exchange, from: TreeChoice, path: string): Promise<{ nodes: TreeNode[]; next: string | null }> {
    const first = (queryOf(exchange).get('from') ?? '').slice(0, 255).replaceAll('/', '').toWellFormed();
    const cursor = first === '' ? null : { revision: from.revision ?? Number.MAX_SAFE_INTEGER, from: first };
    const page = await this.#context.downloads.treeOf(from).list(path, cursor, exchange.signal);
    // A directory that was shared as one item comes whole, whatever the cursor.
    const isWhole = page.nodes.length > LISTED_MAX && page.next === null;
    const start = isWhole
      ? Math.max(
          0,
          page.nodes.findIndex((node) => posix.basename(node.path) === first),
        )
      : 0;
    const next = (isWhole ? page.nodes[start + LISTED_MAX]?.path : page.next?.from) ?? null;
    return {
      nodes: isWhole ? page.nodes.slice(start, start + LISTED_MAX) : page.nodes,
      next: next && posix.basename(next),
    };
  }
}
