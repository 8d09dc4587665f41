// The routes of the members' page that take a password, an invitation code or a sign-on, and the session's cookie. Each
// is throttled.

import * as v from 'valibot';
import { controlApi } from '../../../codec/control/control-api.ts';
import {
  type PageSignOn,
  pageInvitationSchema,
  pageLoginSchema,
  pageSignOnBeginSchema,
  pageSignOnLoginSchema,
} from '../../../codec/control/page-api.ts';
import {
  type PurgeResult,
  purgeFields,
  type VersionPurgeResult,
  versionPurgeFields,
} from '../../../codec/control/purge-api.ts';
import { isMtError, MtError } from '../../../codec/errors.ts';
import { passwordSchema, requireId } from '../../../codec/ids.ts';
import { BROWSER_TTL_MS } from '../../../codec/limits.ts';
import { Slots } from '../../../codec/service/slots.ts';
import { readOwnFile } from '../../../codec/system/base/own-files.ts';
import { COMMON_PASSWORDS_FILE, checkNewPassword } from '../../../codec/text/new-password.ts';
import { PASSWORD_CALL_MS_DEFAULT } from '../../../codec/tracker/password-calls.ts';
import { trackerApi } from '../../../codec/tracker/tracker-rpc.ts';
import { computerIdOf } from '../../control/accounts/computers.ts';
import { generateCode } from '../../control/accounts/invitations.ts';
import { secondFactorHandlers } from '../../control/accounts/second-factor.ts';
import { purgePath } from '../../control/files/purge.ts';
import { purgeVersions } from '../../control/files/purge-versions.ts';
import type { Browser } from '../access/browser.ts';
import { type Credential, generateNonce, isShortSession, type Login } from '../access/browsers.ts';
import { browserNameOf } from './browser-name.ts';
import type { RouteContext } from './context.ts';
import { cookieOf, type Exchange, readJson, setCookie } from './exchange.ts';
import { CONCURRENCY, TIMEOUTS } from './limits.ts';
import { purgeDepsOf } from './member-api.ts';
import { addSignOnCookie, cookieOfRedirect, removeSignOnCookie, requireSignOnCookie } from './sign-on-cookies.ts';

/** The session cookie. With the `__Host-` prefix, browsers accept it only from this exact host, over TLS. */
const COOKIE = '__Host-session';
const WAIT = { timeoutMs: TIMEOUTS.trackersMs } as const;
const PROVIDER_WAIT = { timeoutMs: TIMEOUTS.providerMs } as const;

const versionPurgeSchema = v.strictObject({ ...versionPurgeFields, password: v.optional(passwordSchema) });
const purgeSchema = v.strictObject({ ...purgeFields, password: v.optional(passwordSchema) });

export class Logins {
  readonly #context: RouteContext;
  readonly #signOns = new Slots(CONCURRENCY.signOns);
  readonly #purges = new Slots(CONCURRENCY.purges);
  #common: string | undefined;

  constructor(context: RouteContext) {
    this.#context = context;
  }

  credentialOf(exchange: Exchange): Credential | null {
    return this.#context.browsers.readCookie(cookieOf(exchange, COOKIE));
  }

  async logIn(exchange: Exchange): Promise<object> {
    const login = await readJson(exchange, pageLoginSchema);
    const { user_id: userId, password, otp, code, is_typed, stay_logged_in } = login;
    const begin = async () => {
      if (is_typed && code !== undefined && password !== undefined) {
        const weakness = await checkNewPassword(password, userId, () => this.#commonPasswords);
        if (weakness && (await this.#isNew(userId, code))) throw weakness;
      }
      await this.#begin(exchange, { userId, password, otp, code, isShort: stay_logged_in === false });
    };
    await this.#throttle(exchange, code, begin);
    await this.#endReplacedSession(exchange);
    return {};
  }

  /** Generates the key of the coming session, and returns the provider's address. */
  async beginSignOn(exchange: Exchange): Promise<object> {
    const { browsers, url } = this.#context;
    const { stay_logged_in, ...demands } = await readJson(exchange, pageSignOnBeginSchema);
    // The provider redirects to the gateway's URL, which would get no cookie of another host.
    if (exchange.request.headers.origin !== url)
      throw new MtError('FORBIDDEN', 'You cannot sign on at this address of the server', `Open it at ${url}`);

    const replaced = this.credentialOf(exchange);
    const nonce = generateNonce(!(stay_logged_in ?? (replaced !== null && !isShortSession(replaced))));
    const begun = await this.#signOns.use(exchange.visitor, () => browsers.beginSignOn(nonce, demands, PROVIDER_WAIT));
    addSignOnCookie(exchange, { address: begun.url, nonce });
    return begun;
  }

  /** Passes the provider's redirect to the trackers. The page gets their proof, which is useless without the cookie. */
  async redeemSignOn(exchange: Exchange): Promise<object> {
    const { query } = await readJson(exchange, trackerApi.sso_redeem.params);
    const { nonce } = cookieOfRedirect(exchange, query);
    const redeem = () => this.#context.browsers.redeemSignOn(nonce, query, PROVIDER_WAIT);
    return await this.#signOns.use(exchange.visitor, redeem);
  }

  /** Logs in with a sign-on's proof. */
  async signOn(exchange: Exchange): Promise<PageSignOn> {
    const login = await readJson(exchange, pageSignOnLoginSchema);
    const { browsers } = this.#context;
    const { fingerprint } = login.proof.verdict;
    const cookie = requireSignOnCookie(exchange, ({ nonce }) => browsers.fingerprintOf(nonce) === fingerprint);
    const { nonce } = cookie;
    const send = () => browsers.signOn({ ...login, ...visitorOf(exchange), nonce });
    const { session, user_id, group_id, returning } = await this.#throttle(exchange, login.code, send);

    this.#setSessionCookie(exchange, { nonce, token: session, userId: user_id });
    removeSignOnCookie(exchange, cookie);
    await this.#endReplacedSession(exchange);
    return { user_id, group_id, returning: returning.map(({ fingerprint }) => computerIdOf({ user_id, fingerprint })) };
  }

  /** Logs out. The cookie is cleared even if the command fails, since the next person may sit at this browser. */
  async logOut(exchange: Exchange, browser: Browser): Promise<object> {
    setCookie(exchange, `${COOKIE}=`, '/', 0);
    await endSession(browser);
    return {};
  }

  /** Returns why the session of the browser's cookie has ended. */
  async explainLogout(exchange: Exchange): Promise<object> {
    const credential = this.credentialOf(exchange);
    return credential ? await this.#context.browsers.explainLogout(credential, WAIT) : { cause: null };
  }

  /** Returns an invitation's sender and group. The code authorises the request, without a login. */
  async openInvitation(exchange: Exchange): Promise<object> {
    const { browsers, client, guard } = this.#context;
    const { code } = await readJson(exchange, pageInvitationSchema);
    return await guard.tryCode(exchange, () => client.read('open_invitation', browsers.invitationOf(code), WAIT));
  }

  /** Uses an invitation for the user who is logged in. */
  async join(exchange: Exchange, { client, userId }: Browser): Promise<object> {
    const { browsers, guard } = this.#context;
    const { code, user } = await readJson(exchange, controlApi.join.params);
    if (user !== null)
      throw new MtError('ALREADY_LOGGED_IN', `This browser is logged in as ${userId}`, 'Log out first.');
    const accept = () => client.command('accept_invitation', browsers.invitationOf(code), WAIT);
    return { user_id: userId, ...(await guard.tryCode(exchange, accept)) };
  }

  /**
   * Changes the password. The trackers revoke all of the user's browser and WebDAV sessions, which invalidates what the
   * gateway has cached for the old password. This browser then logs in with the new password. If the session had a
   * second factor, the change has created a login code to carry it over.
   */
  async changePassword(exchange: Exchange, browser: Browser): Promise<object> {
    const { old_password, new_password } = await readJson(exchange, controlApi.change_password.params);
    const generated = generateCode(browser.client);
    const login_code = generated.hashed;
    const login = {
      userId: browser.userId,
      password: new_password,
      isShort: isShortSession(this.credentialOf(exchange)!),
    };

    const renew = () =>
      this.#begin(exchange, { ...login, code: generated.format(null).code })
        .catch((error: unknown) => {
          if (!isMtError(error, 'INVALID_INVITATION')) throw error;
          return this.#begin(exchange, login);
        })
        .then(
          () => true,
          () => false,
        );

    await this.#context.guard.tryPassword(exchange.visitor, async () => {
      try {
        await browser.client.command('change_password', { old_password, new_password, login_code });
        await renew();
      } catch (error) {
        if (isMtError(error, 'BAD_CREDENTIALS')) throw new MtError('BAD_CREDENTIALS', 'The current password is wrong');
        // If the response is lost, the new password shows whether the change was applied.
        if (!isMtError(error, 'NOT_LOGGED_IN', 'OUTCOME_UNKNOWN') || !(await renew())) throw error;
      }
    });
    browser.isEnded = true;
    return {};
  }

  /** Sets up or removes the authenticator app. */
  async setSecondFactor(
    exchange: Exchange,
    { client, userId }: Browser,
    method: 'second_factor_on' | 'second_factor_off',
  ): Promise<object> {
    const params = { ...(await readJson(exchange, controlApi[method].params)), timeout_ms: PASSWORD_CALL_MS_DEFAULT };
    const handlers = secondFactorHandlers({ client, session: { userId } });
    const handler = handlers[method] as (params: object) => Promise<object>;
    return await this.#context.guard.tryPassword(exchange.visitor, () => handler(params));
  }

  /**
   * Purges a path. Nothing undoes a purge, so a browser that was left logged in is not enough: each request carries the
   * account's password, which the trackers check and count as they do a login's. A linked account has none, and needs a
   * fresh session.
   */
  async purge(exchange: Exchange, browser: Browser): Promise<PurgeResult> {
    const { password, ...target } = await readJson(exchange, purgeSchema);
    return await this.#purges.use(browser.userId, async () => {
      await this.#requirePassword(exchange, browser, password);
      return await purgePath(purgeDepsOf(this.#context, browser), target, WAIT);
    });
  }

  /** Purges a file's earlier versions, with the same check as `purge`. */
  async purgeVersions(exchange: Exchange, browser: Browser): Promise<VersionPurgeResult> {
    const { password, ...request } = await readJson(exchange, versionPurgeSchema);
    return await this.#purges.use(browser.userId, async () => {
      await this.#requirePassword(exchange, browser, password);
      return await purgeVersions(purgeDepsOf(this.#context, browser), request, WAIT);
    });
  }

  /** Has the trackers verify the account's password. @throws MtError BAD_CREDENTIALS, FORBIDDEN, TOO_MANY_ATTEMPTS */
  async #requirePassword({ visitor }: Exchange, { client }: Browser, password?: string): Promise<void> {
    const { guard, log } = this.#context;
    try {
      await guard.tryPassword(visitor, () => client.command('check_password', { password }));
    } catch (error) {
      if (!isMtError(error, 'BAD_CREDENTIALS')) throw error;
      log.warn({ kind: 'browser', visitor }, 'a login failed');
      throw new MtError('BAD_CREDENTIALS', 'The password is wrong, so nothing was deleted');
    }
  }

  get #commonPasswords(): string {
    // Relative to dist/daemon/, where this module is bundled.
    const url = new URL(`../web/${COMMON_PASSWORDS_FILE}`, import.meta.url);
    this.#common ??= readOwnFile(`web/${COMMON_PASSWORDS_FILE}`, url).toString();
    return this.#common;
  }

  /** Runs a login under the limit for password checks, and if it has a code also under the limit for wrong codes. */
  #throttle<R>(exchange: Exchange, code: string | undefined, logIn: () => Promise<R>): Promise<R> {
    const { guard } = this.#context;
    return code === undefined ? guard.tryPassword(exchange.visitor, logIn) : guard.tryCode(exchange, logIn);
  }

  /** Reports whether joining would create the account. Only the bearer of an invitation may learn that. */
  async #isNew(userId: string, code: string): Promise<boolean> {
    const { browsers, client } = this.#context;
    if ((await client.read('open_invitation', browsers.invitationOf(code), WAIT)).is_over) return false;
    const { user_id, similar } = await client.read('find_user', { user_id: requireId('user', userId) }, WAIT);
    return user_id === null && similar === null;
  }

  /** Ends the session of the cookie that a login has replaced, since this browser can no longer log it out. */
  async #endReplacedSession(exchange: Exchange): Promise<void> {
    const { browsers, log } = this.#context;
    const replaced = this.credentialOf(exchange);
    if (replaced === null) return;
    try {
      await browsers.use(replaced, (browser) => endSession(browser, { replaced: true }));
    } catch (error) {
      // The new login stands, because it may have spent a code.
      if (!isMtError(error)) throw error;
      if (error.code !== 'NOT_LOGGED_IN')
        log.warn({ user: replaced.userId, code: error.code }, 'a replaced session could not be ended');
    }
  }

  async #begin(exchange: Exchange, login: Omit<Login, 'visitor' | 'name'>): Promise<void> {
    const credential = await this.#context.browsers.logIn('browser', { ...login, ...visitorOf(exchange) });
    this.#setSessionCookie(exchange, credential);
  }

  #setSessionCookie(exchange: Exchange, credential: Credential): void {
    const ttlMs = isShortSession(credential) ? null : BROWSER_TTL_MS;
    setCookie(exchange, `${COOKIE}=${this.#context.browsers.cookieOf(credential)}`, '/', ttlMs);
  }
}

function visitorOf({ visitor, request }: Exchange): Pick<Login, 'visitor' | 'name'> {
  return { visitor, name: browserNameOf(request.headers['user-agent'] ?? '') };
}

async function endSession(browser: Browser, circumstances: { replaced?: true } = {}): Promise<void> {
  await browser.client.command('logout', circumstances, WAIT);
  browser.isEnded = true;
}
