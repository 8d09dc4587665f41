// The cluster's OpenID Connect provider, through openid-client, which is loaded at the first request. The library's
// errors contain tokens and claims, so none leaves this file: each becomes a ProviderError with our own words.

import type { ClientAuth, Configuration, CustomFetch, IDToken, ServerMetadata } from 'openid-client';
import { printable } from '../../../codec/ids.ts';
import { DAY_MS, MINUTE_MS } from '../../../codec/time.ts';
import { type ProviderSettings, type Requirement, requirementsOf } from '../../../codec/tracker/sign-on-api.ts';
import type { SignOnDemands } from '../../../codec/tracker/sign-on-rpc.ts';
import { randomToken } from '../base/tokens.ts';
import { type Claims, whyNotAdmitted } from './admission.ts';
import { CLOCK_TOLERANCE_MINUTES, explainFailure, type FailedRequest, ProviderError } from './provider-error.ts';
import { fetchFor, type ProviderFetch, requireSecure } from './provider-fetch.ts';
import { type Vendor, vendorOf } from './vendors.ts';

/** For the requests of a sign-on, which must fit into a daemon's call. */
const REQUEST_SECONDS_MAX = 8;
/** For the requests of a check. A provider that rotates tokens revokes the old one even if we stop waiting. */
const CHECK_SECONDS_MAX = 180;
/** How long the discovery document is reused. It is short, so that a sign-on notices an outage before it redirects. */
const DISCOVERY_TTL_MS = MINUTE_MS;
/** The `max_age` of a fresh sign-on: half of the time in which a session counts as fresh. */
const FRESH_SECONDS = 300;
/** What release 0.12.0 requested where discovery listed it. Its settings and tokens have no scopes stored. */
const FORMER_SCOPES = ['profile', 'email', 'offline_access'];

/** The values that tie a provider's response to the request that began the sign-on. */
export interface Attempt {
  readonly redirect: string;
  readonly state: string;
  readonly verifier: string;
  readonly nonce: string;
}

export interface RefreshToken {
  readonly token: string;
  /** The scopes that were granted with it, which a refresh must not exceed. Null for a token of release 0.12.0. */
  readonly scope: string | null;
}

export interface Redeemed {
  /** The ID token's claims, completed by those of userinfo. */
  readonly claims: IDToken;
  /** The ID token's claims, and then those of userinfo if they were read. */
  readonly sources: readonly Claims[];
  /** Why the settings do not admit this person, or null. */
  readonly refusal: ProviderError | null;
  readonly token: RefreshToken | null;
}

interface CheckOptions {
  readonly subject: string;
  readonly onRotated: (next: string) => void;
  readonly onClaims: (sources: readonly Claims[]) => void;
}

interface Connection {
  readonly client: typeof import('openid-client');
  readonly fetch: ProviderFetch;
  readonly metadata: ServerMetadata;
  readonly config: Configuration;
  readonly checkConfig: Configuration;
  /** The scopes of a new sign-on. */
  readonly scope: string;
  readonly formerScope: string;
}

type AuthMethod = NonNullable<ProviderSettings['auth_method']>;

export class Provider {
  readonly settings: ProviderSettings;
  readonly vendor: Vendor;
  #fetch: ProviderFetch | undefined;
  #discovery: { readonly atMs: number; readonly connection: Promise<Connection> } | null = null;

  constructor(settings: ProviderSettings) {
    this.settings = settings;
    this.vendor = vendorOf(settings.issuer);
  }

  /** Returns the address at which a browser signs on. @throws ProviderError */
  addressFor(attempt: Attempt, demands: SignOnDemands): Promise<URL> {
    const parameters = { ...this.vendor.parameters };
    if (demands.fresh && this.vendor.asksAgain) parameters.max_age = `${FRESH_SECONDS}`;
    if (demands.new_login) parameters.prompt = this.vendor.newLoginPrompt;
    return this.#use((connection) => authorizationUrl(connection, attempt, parameters));
  }

  /** Redeems the code in the query of the provider's redirect. @throws ProviderError */
  redeem(attempt: Attempt, query: URLSearchParams): Promise<Redeemed> {
    return this.#use(async (connection) => {
      const { client, config, scope } = connection;
      const checks = {
        expectedState: attempt.state,
        expectedNonce: attempt.nonce,
        pkceCodeVerifier: attempt.verifier,
      };
      const response = await client.authorizationCodeGrant(config, new URL(`${attempt.redirect}?${query}`), checks);
      const claims = response.claims()!;

      // Authelia and LemonLDAP::NG put the names only into userinfo, like every other claim.
      const requirements = requirementsOf(this.settings);
      const hasNames = claims.name !== undefined && (claims.preferred_username ?? claims.email) !== undefined;
      const isComplete = hasNames && whyNotAdmitted(requirements, [claims]) === null;
      const userinfo = isComplete ? {} : await this.#userinfo(connection, config, response.access_token, claims.sub);
      return {
        claims: userinfo instanceof ProviderError ? claims : ({ ...userinfo, ...claims } as IDToken),
        sources: userinfo instanceof ProviderError ? [claims] : [claims, userinfo],
        refusal: judgeClaims(requirements, claims, userinfo),
        // RFC 6749 §5.1: a response without `scope` has granted what was requested.
        token: response.refresh_token ? { token: response.refresh_token, scope: response.scope || scope } : null,
      };
    });
  }

  /**
   * Uses a refresh token. Returns null if the provider confirms its account, and otherwise the refusal or the failure.
   * @param onRotated gets the token to use next, before any further request.
   * @param onClaims gets the claims that were read, as in `Redeemed.sources`.
   */
  check({ token, scope }: RefreshToken, { subject, onRotated, onClaims }: CheckOptions): Promise<ProviderError | null> {
    const checking = this.#use(async (connection) => {
      const { checkConfig, formerScope, metadata } = connection;
      const refreshing = refresh(connection, token, scope ?? formerScope);
      const response = await refreshing.catch(async (error: { error?: unknown }) => {
        const isRefusal = error.error === 'invalid_request' && (await refusesAsInvalidRequest(connection));
        return this.#explain('grant', isRefusal ? 'invalid_request' : undefined)(error);
      });
      if (response.refresh_token && response.refresh_token !== token) onRotated(response.refresh_token);

      // Google leaves `hd` out of a refreshed ID token.
      const requirements = requirementsOf(this.settings).filter(({ claim }) => claim !== 'hd');
      const claims = response.claims();
      onClaims([claims ?? {}]);
      const hasNoSource = claims === undefined && metadata.userinfo_endpoint === undefined;
      if (hasNoSource || whyNotAdmitted(requirements, [claims ?? {}]) === null) return null;
      const userinfo = await this.#userinfo(connection, checkConfig, response.access_token, subject);
      if (!(userinfo instanceof ProviderError)) onClaims([claims ?? {}, userinfo]);
      return judgeClaims(requirements, claims ?? {}, userinfo);
    });
    return checking.catch((error: ProviderError) => error);
  }

  /** Tests the client without a user. If the provider accepts the client, the error's kind is usually `refused`. */
  redeemMadeUpCode(redirect: string): Promise<ProviderError> {
    const grant = { code: randomToken(), redirect_uri: redirect, code_verifier: randomToken() + randomToken() };
    return this.#use(({ client, config }) => client.genericGrantRequest(config, 'authorization_code', grant)).then(
      () => new ProviderError('other', 'The provider accepts a made-up code'),
      (error: ProviderError) => error,
    );
  }

  /** Sends an authorization request for `openid` and these scopes, without a user. @throws ProviderError */
  tryRequest(redirect: string, scopes: readonly string[]): Promise<{ status: number; error: string | null }> {
    const attempt = { redirect, state: randomToken(), nonce: randomToken(), verifier: randomToken() + randomToken() };
    return this.#use(async (connection) => {
      const url = await authorizationUrl(connection, attempt, {
        prompt: 'none',
        scope: ['openid', ...scopes].join(' '),
      });
      const { status, headers } = await connection.fetch(url.href, {
        signal: AbortSignal.timeout(REQUEST_SECONDS_MAX * 1000),
      });
      return { status, error: /[?&#]error=(\w+)/.exec(headers.get('location')!)?.[1] ?? null };
    });
  }

  /** Returns the scopes that discovery lists, if it has a list. @throws ProviderError */
  listedScopes(): Promise<readonly string[] | undefined> {
    return this.#use(async ({ metadata }) => metadata.scopes_supported);
  }

  /** Returns the way of sending the secret that discovery suggests. @throws ProviderError */
  usualAuthMethod(): Promise<AuthMethod> {
    return this.#use(async ({ metadata }) => usualAuthMethodOf(metadata));
  }

  /** Returns the claims of userinfo, which are none if the provider has no such endpoint, or the failure. */
  async #userinfo(
    { client, metadata }: Connection,
    config: Configuration,
    accessToken: string,
    subject: string,
  ): Promise<Claims | ProviderError> {
    if (metadata.userinfo_endpoint === undefined) return {};
    const { issuer } = this.settings;
    return client
      .fetchUserInfo(config, accessToken, subject)
      .catch((error) => explainFailure(error, { issuer, step: 'userinfo' }));
  }

  async #use<T>(request: (connection: Connection) => Promise<T>): Promise<T> {
    const nowMs = performance.now();
    if (!this.#discovery || nowMs - this.#discovery.atMs > DISCOVERY_TTL_MS)
      this.#discovery = { atMs: nowMs, connection: this.#discover() };

    const connection = await this.#discovery.connection.catch((error: unknown) => {
      this.#discovery = null;
      return this.#explain('discovery')(error);
    });
    return request(connection).catch(this.#explain('grant'));
  }

  /** Returns a `catch` handler that throws the error as a ProviderError. */
  #explain(step: FailedRequest['step'], refusal?: string): (error: unknown) => never {
    return (error) => {
      throw explainFailure(error, { issuer: this.settings.issuer, step, refusal });
    };
  }

  async #discover(): Promise<Connection> {
    const { issuer, client_id, secret, auth_method, scopes } = this.settings;
    const client = await import('openid-client');
    this.#fetch ??= fetchFor(this.settings);
    const fetch = this.#fetch;
    // Given the document's own address, the library leaves the comparison of issuers to us. Its own would accept
    // Entra's shared issuers.
    const document = new URL(`${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`);
    const options = {
      [client.customFetch]: fetch as CustomFetch,
      execute: [client.allowInsecureRequests], // our fetch allows HTTP only on loopback
      timeout: REQUEST_SECONDS_MAX,
    };
    const metadata = (await client.discovery(document, client_id, undefined, undefined, options)).serverMetadata();
    if (URL.parse(metadata.issuer)?.href !== new URL(issuer).href) {
      const actual = printable(metadata.issuer);
      throw new ProviderError('unavailable', `The issuer is wrong: the provider calls itself ${actual}`);
    }

    const takesPost = (auth_method ?? usualAuthMethodOf(metadata)) === 'client_secret_post';
    const authentication = takesPost ? client.ClientSecretPost(secret) : secretBasic(secret);
    const configure = ({ toleranceMs, timeout }: { toleranceMs: number; timeout: number }): Configuration => {
      const config = new client.Configuration(
        metadata,
        client_id,
        { [client.clockTolerance]: toleranceMs / 1000 },
        authentication,
      );
      client.allowInsecureRequests(config);
      return Object.assign(config, { timeout, [client.customFetch]: fetch });
    };
    const listed = FORMER_SCOPES.filter((name) => metadata.scopes_supported?.includes(name));
    const formerScope = ['openid', ...listed.filter((name) => name !== this.vendor.refusedScope)].join(' ');
    return {
      client,
      fetch,
      metadata,
      config: configure({ toleranceMs: CLOCK_TOLERANCE_MINUTES * MINUTE_MS, timeout: REQUEST_SECONDS_MAX }),
      // A refresh that fails over our clock would lose the rotated token, and the next one would lapse its account.
      checkConfig: configure({ toleranceMs: 36_500 * DAY_MS, timeout: CHECK_SECONDS_MAX }),
      scope: scopes?.join(' ') ?? formerScope,
      formerScope,
    };
  }
}

/**
 * Uses a refresh token with the scopes that count as granted. If the provider denies that they were, it is asked again
 * without those that discovery does not list: Authentik drops an unknown scope at a sign-on, and does not say so.
 */
async function refresh({ client, checkConfig, metadata }: Connection, token: string, scope: string) {
  try {
    return await client.refreshTokenGrant(checkConfig, token, { scope });
  } catch (error) {
    const isKnown = (name: string) => name === 'openid' || metadata.scopes_supported?.includes(name);
    const known = scope.split(' ').filter(isKnown).join(' ');
    if ((error as { error?: unknown }).error !== 'invalid_scope' || known === scope) throw error;
    return await client.refreshTokenGrant(checkConfig, token, { scope: known });
  }
}

/** Returns why the claims do not admit a person, or null. Userinfo's failure counts only for a missing claim. */
function judgeClaims(
  requirements: readonly Requirement[],
  idToken: Claims,
  userinfo: Claims | ProviderError,
): ProviderError | null {
  if (!(userinfo instanceof ProviderError)) return whyNotAdmitted(requirements, [idToken, userinfo]);
  const refusals = requirements.flatMap((requirement) => whyNotAdmitted([requirement], [idToken]) ?? []);
  if (refusals.length === 0) return null;
  return refusals.find(({ kind }) => kind !== 'claim_missing') ?? userinfo;
}

/**
 * Reports whether the provider responds `invalid_request` to an unknown refresh token, although it works. LemonLDAP::NG
 * does, and it deletes a leaver's token at the first refusal.
 */
async function refusesAsInvalidRequest({ client, checkConfig }: Connection): Promise<boolean> {
  const errorOf = (type: string, parameters: Record<string, string>) =>
    client.genericGrantRequest(checkConfig, type, parameters).then(
      () => null,
      ({ error }: { error?: unknown }) => error,
    );
  if ((await errorOf('refresh_token', { refresh_token: randomToken() })) !== 'invalid_request') return false;
  return (await errorOf('authorization_code', { code: randomToken() })) === 'invalid_grant';
}

/** Sends the secret by HTTP Basic. The library's method also escapes "-", "_" and ".", which not all providers undo. */
function secretBasic(secret: string): ClientAuth {
  return (_server, { client_id }, _body, headers) =>
    headers.set('authorization', `Basic ${btoa(`${encodeURIComponent(client_id)}:${encodeURIComponent(secret)}`)}`);
}

function usualAuthMethodOf({ token_endpoint_auth_methods_supported: listed }: ServerMetadata): AuthMethod {
  return listed?.includes('client_secret_post') ? 'client_secret_post' : 'client_secret_basic';
}

async function authorizationUrl({ client, config, scope }: Connection, attempt: Attempt, more: object): Promise<URL> {
  const url = client.buildAuthorizationUrl(config, {
    redirect_uri: attempt.redirect,
    scope,
    state: attempt.state,
    nonce: attempt.nonce,
    code_challenge: await client.calculatePKCECodeChallenge(attempt.verifier),
    code_challenge_method: 'S256',
    ...more,
  });
  return requireSecure(url);
}
