// Debian's LemonLDAP::NG, a third OpenID Connect provider, on loopback, with its demonstration users.

import { type ChildProcess, spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from './free-ports.ts';
import { PROVIDERS_ROOT as ROOT } from './unpacked-providers.ts';
import { until } from './until.ts';

/**
 * Serves the portal. The users who are named in a file are missing from its directory during a request.
 * Another file may replace its groups.
 */
const SERVER = `
  use HTTP::Server::PSGI;
  use Lemonldap::NG::Portal::Main;
  use JSON;
  my ($port, $missing, $groups) = @ARGV;
  my $portal = Lemonldap::NG::Portal::Main->run({});
  HTTP::Server::PSGI->new(host => '127.0.0.1', port => $port)->run(sub {
    open my $file, '<', $missing or die $!;
    delete local @Lemonldap::NG::Portal::UserDB::Demo::demoAccounts{ split ' ', join '', <$file> };
    open my $json, '<', $groups or die $!;
    my $replaced = decode_json(join '', <$json>);
    %Lemonldap::NG::Portal::UserDB::Demo::demoGroups = %$replaced if %$replaced;
    return $portal->(@_);
  });`;

/**
 * Its users are dwho, in the group `timelords`, and rtyler and msmith, in `earthlings`. Its claims are only in
 * userinfo, and its discovery lists neither `offline_access` nor `groups`.
 */
export class LemonLdap {
  readonly clientId = 'mini-torrent';
  readonly secret = 'client-secret-of-lemonldap';
  readonly issuer: string;
  readonly #dir = mkdtempSync(join(tmpdir(), 'mt-lemonldap-'));
  readonly #child: ChildProcess;

  static async start(redirect: string): Promise<LemonLdap> {
    const provider = new LemonLdap((await freePorts(1))[0]!, redirect);
    const discovery = `${provider.issuer}/.well-known/openid-configuration`;
    await until('LemonLDAP::NG responds', () => fetch(discovery).catch(() => null));
    return provider;
  }

  private constructor(port: number, redirect: string) {
    const dir = this.#dir;
    this.issuer = `http://127.0.0.1:${port}`;
    for (const name of ['conf', 'sessions/lock', 'psessions/lock']) mkdirSync(join(dir, name), { recursive: true });
    writeFileSync(join(dir, 'conf/lmConf-1.json'), JSON.stringify(this.#configuration(redirect)));
    const ini = [
      '[all]\nlogLevel=error\nlogger=Lemonldap::NG::Common::Logger::Std',
      `[configuration]\ntype=File\ndirName=${dir}/conf`,
      `[portal]\nstaticPrefix=/static\nlanguages=en\ntemplateDir=${ROOT}/usr/share/lemonldap-ng/portal/templates\n`,
    ];
    writeFileSync(join(dir, 'll.ini'), ini.join('\n'));
    this.setMissingUsers([]);
    this.setGroups({});

    const env = {
      LLNG_DEFAULTCONFFILE: join(dir, 'll.ini'),
      PERL5LIB: [`${ROOT}/usr/share/perl5`, ...globSync(`${ROOT}/usr/lib/*-linux-gnu/perl5/*`)].join(':'),
      LD_LIBRARY_PATH: globSync(`${ROOT}/usr/lib/*-linux-gnu`).join(':'),
    };
    const stdio = process.env.MT_TEST_LOG ? 'inherit' : 'ignore';
    this.#child = spawn('/usr/bin/perl', ['-e', SERVER, `${port}`, join(dir, 'missing'), join(dir, 'groups')], {
      env,
      stdio,
    });
  }

  /** Removes these users from its directory, and puts the others back. */
  setMissingUsers(names: readonly string[]): void {
    writeFileSync(join(this.#dir, 'missing'), names.join(' '));
  }

  /** Replaces its groups, each with the names of its members. */
  setGroups(groups: Readonly<Record<string, readonly string[]>>): void {
    writeFileSync(join(this.#dir, 'groups'), JSON.stringify(groups));
  }

  /** Posts its login form. Returns the address to which the browser is sent back. */
  async signOn(address: string, login: string): Promise<URL> {
    const body = new URLSearchParams({ user: login, password: login });
    const response = await fetch(address, {
      method: 'POST',
      body,
      redirect: 'manual',
      headers: { accept: 'text/html' },
    });
    const location = response.headers.get('location');
    if (location === null) throw new Error(`LemonLDAP::NG responded ${response.status}: ${await response.text()}`);
    return new URL(location);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.kill()) await once(this.#child, 'exit');
    rmSync(this.#dir, { recursive: true });
  }

  /** Returns the package's first configuration, with the provider turned on and one client. */
  #configuration(redirect: string): object {
    const packaged = readFileSync(`${ROOT}/var/lib/lemonldap-ng/conf/lmConf-1.json`, 'utf8');
    const keys = generateKeyPairSync('rsa', { modulusLength: 2048 });
    const client = {
      oidcRPMetaDataOptionsClientID: this.clientId,
      oidcRPMetaDataOptionsClientSecret: this.secret,
      oidcRPMetaDataOptionsRedirectUris: redirect,
      oidcRPMetaDataOptionsIDTokenSignAlg: 'RS256',
      oidcRPMetaDataOptionsBypassConsent: 1,
      oidcRPMetaDataOptionsAllowOffline: 1,
    };
    return {
      ...JSON.parse(packaged.replaceAll('/var/lib/lemonldap-ng', this.#dir)),
      portal: `${this.issuer}/`,
      domain: '127.0.0.1',
      key: 'key-of-the-test',
      notification: 0,
      registerDB: 'Null',
      passwordDB: 'Null',
      requireToken: 0,
      issuerDBOpenIDConnectActivation: 1,
      oidcServiceIgnoreScopeForClaims: 0,
      oidcServiceMetaDataIssuer: this.issuer,
      oidcServicePrivateKeySig: keys.privateKey.export({ type: 'pkcs1', format: 'pem' }),
      oidcServicePublicKeySig: keys.publicKey.export({ type: 'spki', format: 'pem' }),
      oidcServiceKeyIdSig: 'test',
      oidcRPMetaDataOptions: { files: client },
      oidcRPMetaDataExportedVars: { files: { name: 'cn', email: 'mail', preferred_username: 'uid', groups: 'groups' } },
      oidcRPMetaDataOptionsExtraClaims: { files: { groups: 'groups' } },
    };
  }
}
