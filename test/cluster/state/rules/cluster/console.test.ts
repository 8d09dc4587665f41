// The operator's role: who may call what, and what a suspension, a theft and a removal do.

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Leases } from '../../../../../cluster/node/presence/leases.ts';
import { operatorHandlers } from '../../../../../cluster/node/server/console.ts';
import { requireOperatorRole } from '../../../../../cluster/state/access/operator.ts';
import { toHex } from '../../../../../cluster/state/base/bytes.ts';
import { COMMAND_TYPES } from '../../../../../cluster/state/log/commands.ts';
import type { Actor, Applied, CommandType, Payloads } from '../../../../../cluster/state/log/types.ts';
import { listLinks } from '../../../../../cluster/state/queries/link-listing.ts';
import { findLink } from '../../../../../cluster/state/queries/link-queries.ts';
import { NO_VIEWER, planComputerRetirement } from '../../../../../cluster/state/queries/offboarding.ts';
import { delegateOf } from '../../../../../cluster/state/rules/accounts/browser-sessions.ts';
import { isMtError } from '../../../../../codec/errors.ts';
import type { TrackerApi } from '../../../../../codec/tracker/tracker-rpc.ts';
import type { Result } from '../../../../../codec/wire/rpc.ts';
import { safety } from '../../../../harness/safety.ts';
import { TestFolder } from '../../folder.ts';
import {
  fingerprintOf,
  hashHex,
  ok,
  passwordOf,
  REMOTE,
  refused,
  StateWorld,
  secretHashOf,
  tokenOf,
} from '../../world.ts';

const test = suite('cluster/state console');
const G = { group_id: 'g' };
const BOB = { user_id: 'bob' };
const address = { host: '127.0.0.1', port: 18_000 };

const codeOf = (name: string) => ({ id: tokenOf(name).slice(0, 12), secret_hash: secretHashOf(name) });
const linkIdOf = (secret: string): string => toHex(secretHashOf(secret)).slice(0, 12);
const outcomeOf = ({ reply }: Applied): string => (reply.ok ? 'OK' : reply.error.code);
const invitationOf = (name: string) => ({
  invitation_id: codeOf(name).id,
  secret_hash: secretHashOf(name),
  uses: 5,
  life_ms: 1e8,
});

/**
 * `ops` is an operator with a fresh code, and in no group. `bob` owns `g`, has its only copies, and has made two links.
 */
class Firm extends StateWorld {
  readonly bobs: TestFolder;
  #step = 1;

  constructor() {
    super();
    this.runCluster('upgrade', { version: StateWorld.ofToday().state.version });
    this.people('ops', 'bob', 'cat', 'dan').group('g', 'bob', 'cat');
    ok(this.run('bob', 'allow_edits', { ...G, everyone: true }));
    ok(this.runCluster('set_gateway_url', { url: 'https://files.example.org' }));
    this.bobs = new TestFolder(this, 'bob');
    this.bobs.commit(['secret/plan', 'secret/pay'].map((path) => this.bobs.put(path)));
    this.link('bob', 'plain', 'fixed');
    this.link('bob', 'newest', 'newest');
    ok(this.turnOn('ops'));
    ok(this.runCluster('set_operator', { user_id: 'ops', on: true }));
  }

  user(id: string) {
    return this.state.users.get(id)!;
  }

  /** A right code of the user's app. */
  code(id: string) {
    const version = this.state.factors.authenticatorOf(this.user(id))?.version;
    return version === undefined ? {} : { code: { kind: 'app', version, match: ++this.#step } as const };
  }

  turnOn(id: string, daemon = id, session = this.session(daemon)): Applied {
    const recovery_hashes = Array.from({ length: 10 }, (_, at) => secretHashOf(`recovery ${at}`));
    const app = { secret: secretHashOf(`app ${this.index}`), step: 1, recovery_hashes, ...this.code(id) };
    return this.as({ fingerprint: fingerprintOf(daemon), session }, 'second_factor_on', {
      password_version: this.user(id).password.version,
      ...app,
    });
  }

  /** @returns the actor of the new session. */
  logInWith(id: string, daemon: string, proof: Partial<Payloads['login']>): Actor {
    const session = tokenOf(`session ${this.index}`);
    const login = { user_id: id, password_version: this.user(id).password.version, address, remote: REMOTE, session };
    ok(this.run(daemon, 'login', { ...login, ...proof }));
    return { fingerprint: proof.browser?.fingerprint ?? fingerprintOf(daemon), session };
  }

  link(daemon: string, secret: string, mode: 'fixed' | 'newest'): void {
    const limits = { life_ms: 1e9, files_max: 0, bytes_max: 0, password: null };
    const key = { secret_hash: secretHashOf(secret), fingerprint: fingerprintOf(secret) };
    ok(this.run(daemon, 'create_link', { ...G, path: 'secret', mode, ...limits, ...key }));
  }

  isOpen(secret: string): boolean {
    return findLink(this.state, toHex(secretHashOf(secret)), this.state.elapsed) !== null;
  }

  as<T extends CommandType>(actor: Actor, type: T, payload: Payloads[T]): Applied {
    const clientId = tokenOf(`client ${this.index}`);
    const envelope = { seq: 0, acked: 0, actor, at: this.at };
    this.commit({
      ...envelope,
      actor: { ...actor, session: null },
      type: 'register_client',
      clientId: null,
      payload: { client_id: clientId },
    });
    return this.commit({ ...envelope, seq: 1, type, clientId, payload } as never);
  }

  /** A read, through the tracker's handler. */
  read<M extends keyof typeof operatorHandlers>(
    method: M,
    params: object,
    actor = this.actor('ops'),
  ): Promise<Result<TrackerApi, M>> {
    const context = {
      engine: { readBarrier: async () => {}, chainAt: () => new Uint8Array(32) },
      state: () => this.state,
      medianClock: { nowMs: () => this.at },
      leases: new Leases(),
      reaches: { of: (session: string) => ({ is_server: session === this.session('dan') }) },
      server: {},
    };
    const handler = operatorHandlers[method] as (...all: unknown[]) => Promise<Result<TrackerApi, M>>;
    return handler(context, actor, { session: actor.session, after: null, limit: 1_000, ...params }, {});
  }

  /** Goes on with the stored state, which must be the same. */
  reload(): void {
    const hash = hashHex(this.state);
    this.restart();
    assert.is(hashHex(this.state), hash);
  }
}

/** Each command, and whether it needs a code from the last ten minutes. */
const COMMANDS: { readonly [T in CommandType]?: readonly [payload: Payloads[T], needsCode: boolean] } = {
  operator_confirm: [{}, true],
  operator_suspend: [BOB, false],
  operator_forget: [{ ...BOB, fingerprint: fingerprintOf('bob'), stolen: true }, false],
  operator_logo: [{ logo: '/9j/4AAQ' }, false],
  operator_revoke_link: [{ link_id: linkIdOf('plain') }, false],
  operator_remove_member: [{ ...G, user_id: 'cat', yes: false }, false],
  operator_add_member: [{ ...G, user_id: 'dan', role: 'owner' }, true],
  operator_add_members: [{ ...G, user_ids: ['dan', 'ops'], role: 'member' }, true],
  operator_keep_member: [{ ...G, user_id: 'cat', role: 'member' }, true],
  operator_follow_group: [{ ...G, from: 'sales', role: 'member', except: [] }, true],
  operator_unfollow_group: [{ ...G, from: 'sales', stay: true }, true],
  operator_invite: [{ ...G, ...invitationOf('any') }, true],
  operator_invite_guest: [{ ...G, ...invitationOf('guest') }, true],
  operator_guest: [{ ...BOB, on: false }, true],
  operator_store: [G, true],
  operator_archive_group: [{ ...G, on: true, force: true }, true],
  operator_resume: [{ ...BOB, login_code: codeOf('a') }, true],
  operator_remove: [{ ...BOB, successor: null, yes: true }, true],
  operator_reset_password: [{ ...BOB, password: passwordOf('new'), login_code: codeOf('b') }, true],
  operator_login_code: [{ ...BOB, login_code: codeOf('d') }, true],
  operator_reset_second_factor: [{ ...BOB, login_code: codeOf('c') }, true],
};
const READS = {
  operator_people: {},
  operator_groups: {},
  operator_usage: {},
  operator_changes: { since: 0 },
  operator_access: { user_id: null, group_id: null },
  operator_computers: { user_id: null },
  operator_links: { user_id: null },
  operator_audit: { since: null, user_id: null, group_id: null },
  plan_suspension: BOB,
  plan_forgetting: { ...BOB, fingerprint: fingerprintOf('bob'), stolen: false },
  plan_leaving: { ...G, user_id: 'cat' },
  plan_removal: { ...BOB, successor: null },
  plan_guest: { user_id: 'cat' },
};
const entriesOf = <T extends object>(table: T) => Object.entries(table) as [keyof T, NonNullable<T[keyof T]>][];

const STRANGERS: Record<string, (firm: Firm) => Actor> = {
  'the owner of the group, with an app': (firm) => ok(firm.turnOn('bob')) && firm.actor('bob'),
  "a gateway's own key": () => ({ fingerprint: fingerprintOf('gateway'), session: tokenOf('none') }),
  "a link's or an app password's key, with the operator's session id": (firm) => ({
    fingerprint: fingerprintOf('plain'),
    session: firm.session('ops'),
  }),
  'the store': (firm) => {
    const { id: invitation_id, secret_hash } = codeOf('store');
    ok(firm.runCluster('store_code', { invitation_id, secret_hash, life_ms: 1_000 }));
    ok(firm.run('store', 'store_login', { invitation_id, secret_hash, session: tokenOf('store'), address }));
    refused(firm.runCluster('set_operator', { user_id: 'server', on: true }), 'FORBIDDEN');
    return { fingerprint: fingerprintOf('store'), session: tokenOf('store') };
  },
  'a former operator': (firm) =>
    ok(firm.runCluster('set_operator', { user_id: 'ops', on: false })) && firm.actor('ops'),
  'an operator without an app': (firm) =>
    ok(firm.runCluster('set_operator', { user_id: 'dan', on: true })) && firm.actor('dan'),
  "whoever has such an operator's password, and sets up an app": (firm) => {
    ok(firm.runCluster('set_operator', { user_id: 'dan', on: true }));
    ok(firm.run('dan', 'create_login_code', codeOf('own')));
    const actor = firm.logInWith('dan', 'thief', { login_code: codeOf('own') });
    ok(firm.turnOn('dan', 'thief', actor.session!));
    ok(firm.turnOn('dan', 'thief', actor.session!));
    ok(firm.runCluster('set_operator', { user_id: 'dan', on: true }));
    return actor;
  },
  'an operator whose app was set up after a reset by another operator': (firm) => {
    ok(firm.run('ops', 'operator_reset_second_factor', { user_id: 'dan', login_code: codeOf('console') }));
    ok(firm.runCluster('set_operator', { user_id: 'dan', on: true }));
    const actor = firm.logInWith('dan', 'desk', { login_code: codeOf('console') });
    return ok(firm.turnOn('dan', 'desk', actor.session!)) && actor;
  },
  'a suspended operator': (firm) => ok(firm.runCluster('suspend_user', { user_id: 'ops' })) && firm.actor('ops'),
};

for (const [name, actorIn] of Object.entries(STRANGERS)) {
  test(`every method refuses ${name}`, async () => {
    const firm = new Firm();
    const actor = actorIn(firm);
    for (const [type, [payload]] of entriesOf(COMMANDS)) {
      safety.match(outcomeOf(firm.as(actor, type, payload)), /^(FORBIDDEN|NOT_LOGGED_IN)$/, type);
    }
    for (const [method, params] of entriesOf(READS)) {
      const refusal = await firm.read(method, params, actor).catch((error: unknown) => error);
      safety.ok(isMtError(refusal, 'FORBIDDEN', 'NOT_LOGGED_IN'), method);
    }
    const naming = firm.as(actor, 'set_display_name', { of: { kind: 'server' }, display_name: 'Mine' });
    safety.is(naming.reply.ok, false);
  });
}

test('the logo survives a restart, until it is removed', () => {
  const firm = new Firm();
  ok(firm.run('ops', 'operator_logo', { logo: '/9j/4AAQ' }));
  firm.restart();
  assert.is(firm.state.gateway.logo?.base64, '/9j/4AAQ');
  ok(firm.run('ops', 'operator_logo', { logo: null }));
  firm.restart();
  assert.is(firm.state.gateway.logo, null);
});

test("the table has every command, and an operator's link or app password has no role", () => {
  assert.equal(Object.keys(COMMANDS).sort(), COMMAND_TYPES.filter((type) => type.startsWith('operator_')).sort());
  const firm = new Firm();
  const actor = delegateOf(firm.user('ops'), fingerprintOf('ops'));
  safety.throws(
    () => requireOperatorRole(firm.state, actor),
    (error: unknown) => isMtError(error, 'FORBIDDEN'),
  );
});

test('giving access and destroying need a code from that session and the last ten minutes', () => {
  for (const [type, [payload, needsCode]] of entriesOf(COMMANDS)) {
    const firm = new Firm();
    ok(firm.runCluster('issue_login_code', { user_id: 'ops', login_code: codeOf('key') }));
    const byLoginCode = firm.logInWith('ops', 'desk', { login_code: codeOf('key') });
    safety.is(outcomeOf(firm.as(byLoginCode, type, payload)), needsCode ? 'SECOND_FACTOR_NEEDED' : 'OK', type);
  }
  const firm = new Firm();
  const resume = (actor: Actor) => outcomeOf(firm.as(actor, 'operator_resume', { ...BOB, login_code: codeOf('a') }));
  const desk = firm.logInWith('ops', 'desk', firm.code('ops'));
  firm.reload();
  firm.at += 599_999;
  assert.is(resume(desk), 'OK');
  firm.at += 1;
  safety.is(resume(desk), 'SECOND_FACTOR_NEEDED');
  const code = firm.code('ops');
  ok(firm.as(desk, 'operator_confirm', code));
  refused(firm.run('ops', 'operator_confirm', code), 'SECOND_FACTOR_NEEDED');
  safety.equal([resume(desk), resume(firm.actor('ops'))], ['OK', 'SECOND_FACTOR_NEEDED']);
  ok(firm.turnOn('ops'));
  safety.equal([resume(desk), resume(firm.actor('ops'))], ['SECOND_FACTOR_NEEDED', 'OK']);
});

test("an app counts in a browser from the key's login code, also after a change of the password", async () => {
  const firm = new Firm();
  ok(firm.runCluster('set_operator', { user_id: 'dan', on: true }));
  ok(firm.runCluster('issue_login_code', { user_id: 'dan', login_code: codeOf('key') }));
  const browser = (key: string) =>
    ({ kind: 'browser', name: 'x', visitor: '::1', fingerprint: fingerprintOf(key) }) as const;
  const first = firm.logInWith('dan', 'gateway', { login_code: codeOf('key'), browser: browser('first') });
  const password = { password_version: firm.user('dan').password.version, password: passwordOf('own') };
  ok(firm.as(first, 'change_password', { ...password, login_code: codeOf('renewal') }));
  firm.reload();
  const second = firm.logInWith('dan', 'gateway', { login_code: codeOf('renewal'), browser: browser('second') });
  const adviceTo = (actor: Actor) =>
    firm.read('operator_people', {}, actor).catch((error: { command: string }) => error.command);
  assert.is(await adviceTo(firm.actor('dan')), 'mt trackerd users operator dan');
  assert.is(await adviceTo(second), 'mt second_factor on');
  ok(firm.turnOn('dan', 'second', second.session!));
  assert.equal(await firm.read('operator_role', {}, second), { operator: true, app: true });
});

test("only the cluster key changes an operator's account", () => {
  const firm = new Firm();
  ok(firm.runCluster('set_operator', { ...BOB, on: true }));
  for (const [type, [payload]] of entriesOf(COMMANDS)) {
    if (!('user_id' in payload) || 'group_id' in payload) continue;
    safety.is(outcomeOf(firm.run('ops', type, payload)), 'FORBIDDEN', type);
  }
  refused(firm.run('ops', 'operator_suspend', { user_id: 'ops' }), 'FORBIDDEN');
  refused(firm.run('ops', 'operator_suspend', { user_id: 'nobody' }), 'NO_SUCH_MEMBER');
});

test("the role shows no path until the operator joins the group, which the group's history shows", async () => {
  const firm = new Firm();
  const app = { ...G, path: 'secret', write: false, name: 'phone', life_ms: null };
  ok(
    firm.run('bob', 'create_app_password', {
      ...app,
      secret_hash: secretHashOf('app'),
      fingerprint: fingerprintOf('app'),
    }),
  );
  const withPaths = async () => {
    const answers = await Promise.all(
      entriesOf(READS).map(async ([method, params]) => [method, await firm.read(method, params)]),
    );
    return answers.filter((answer) => JSON.stringify(answer).includes('secret')).map(([method]) => method);
  };
  safety.equal(await withPaths(), []);
  safety.throws(
    () => firm.files('ops', 'g'),
    (error: unknown) => isMtError(error, 'NOT_MEMBER'),
  );
  for (const role of ['reader', 'admin'] as const)
    ok(firm.run('ops', 'operator_add_member', { ...G, user_id: 'ops', role }));
  assert.equal(await withPaths(), [
    'operator_computers',
    'operator_links',
    'operator_audit',
    'plan_forgetting',
    'plan_removal',
  ]);
  const history = [...firm.state.events.after(firm.state.groups.get('g')!, { log_index: 0, position: 0 })];
  safety.equal(
    history.filter(({ user }) => user === 'ops').map(({ type }) => type),
    ['joined', 'role_changed'],
  );
});

test('a suspension stops everything of the account in one entry, deletes no file, and is undone by resuming', async () => {
  const firm = new Firm();
  const app = { ...G, path: '', write: false, name: 'phone', life_ms: null };
  // The computer that made the app password is forgotten, as after a reset.
  ok(firm.login('bob', 'gone'));
  ok(
    firm.run('gone', 'create_app_password', {
      ...app,
      secret_hash: secretHashOf('app'),
      fingerprint: fingerprintOf('app'),
    }),
  );
  ok(firm.run('gone', 'logout', {}));
  firm.state.change({} as never, () =>
    firm.state.removeDevice(firm.user('bob').daemons.get(fingerprintOf('gone'))!.device!),
  );
  ok(firm.run('bob', 'invite', { ...G, ...invitationOf('his') }));
  ok(firm.run('bob', 'lock', { ...G, path: 'secret/plan', life_ms: 3_600_000, automatic: false }));
  ok(firm.runCluster('issue_login_code', { ...BOB, login_code: codeOf('key') }));
  const counts = {
    computers: 1,
    suspended_links: 2,
    only_copies: 2,
    owned_groups: 1,
    app_passwords: 1,
    invitations: 1,
  };
  assert.equal(await firm.read('plan_suspension', BOB), { ...BOB, ...counts, logs_out_server: false });
  ok(firm.run('ops', 'operator_suspend', BOB));
  firm.finishJobs();
  firm.reload();
  const { sessions, appPasswords, invitations, locks, factors } = firm.state;
  safety.not.ok([...sessions.values()].some(({ daemon }) => daemon.user.id === 'bob'));
  safety.equal(
    { appPasswords: appPasswords.of('bob').length, invitations: invitations.size, locks: locks.size },
    { appPasswords: 0, invitations: 0, locks: 0 },
  );
  safety.equal(
    {
      isPlainOpen: firm.isOpen('plain'),
      isNewestOpen: firm.isOpen('newest'),
      isCodeSpent: factors.code(codeOf('key').id)!.isSpent,
    },
    { isPlainOpen: false, isNewestOpen: false, isCodeSpent: true },
  );
  const { links } = listLinks(firm.state, firm.actor('cat'), { ...G, from: null, check: true });
  assert.equal(
    links.map(({ state }) => state),
    ['suspended', 'suspended'],
  );
  safety.is(firm.files('cat', 'g').files.length, 2);
  safety.is(outcomeOf(firm.login('bob')), 'FORBIDDEN');
  ok(firm.run('cat', 'invite', { group_id: null, ...invitationOf('hers') }));
  safety.is(outcomeOf(firm.join('bob', 'bob', codeOf('hers').id, 'hers')), 'FORBIDDEN');
  assert.equal(ok(firm.run('ops', 'operator_suspend', BOB)).events, []);
  assert.is((await firm.read('plan_suspension', BOB)).only_copies, 2);

  const cats = new TestFolder(firm, 'cat');
  cats.commit([cats.put('secret/later')]);
  refused(firm.run('ops', 'operator_login_code', { ...BOB, login_code: codeOf('d') }), 'FORBIDDEN');
  ok(firm.run('ops', 'operator_resume', { ...BOB, login_code: codeOf('a') }));
  ok(firm.login('bob'));
  const link = firm.state.gateway.links.get(linkIdOf('plain'))!;
  const { revision } = link.terms;
  ok(firm.run('bob', 'resume_link', { ...G, link_id: link.terms.id, entry: 0 }));
  safety.equal([firm.isOpen('plain'), link.terms.revision], [true, revision], 'a plain link shows nothing later');
});

test("an operator adds several people or nobody, and changes no member's role", () => {
  const firm = new Firm();
  ok(firm.runCluster('set_guest', { user_id: 'dan', on: true }));
  const add = (role: 'admin' | 'reader', ...user_ids: string[]) =>
    firm.run('ops', 'operator_add_members', { ...G, user_ids, role });
  const roles = () => ['cat', 'dan', 'ops'].map((id) => firm.state.groups.get('g')!.members.get(id)?.role);
  refused(add('reader', 'ops', 'nobody'), 'NO_SUCH_MEMBER');
  refused(add('admin', 'ops', 'dan'), 'FORBIDDEN');
  safety.equal(roles(), ['member', undefined, undefined]);
  ok(add('reader', 'ops', 'cat', 'dan', 'dan'));
  safety.equal(roles(), ['member', 'reader', 'reader']);
});

test("whoever resumes a suspended person's link becomes its maker, and that person inherits last", () => {
  const firm = new Firm();
  firm.link('cat', 'hers', 'fixed');
  ok(firm.run('ops', 'operator_add_member', { ...G, user_id: 'dan', role: 'reader' }));
  ok(firm.run('ops', 'operator_suspend', { user_id: 'cat' }));
  ok(firm.run('bob', 'resume_link', { ...G, link_id: linkIdOf('hers'), entry: 0 }));
  firm.reload();
  safety.is(firm.state.gateway.links.get(linkIdOf('hers'))!.terms.maker.id, 'bob');
  refused(firm.run('bob', 'leave_group', G), 'NEEDS_ATTENTION');
  ok(firm.run('bob', 'change_role', { ...G, user_id: 'dan', role: 'member' }));
  ok(firm.run('bob', 'leave_group', G));
  safety.is(firm.state.groups.get('g')!.owner.id, 'dan');
});

test('a removal names what a suspended account alone had, and passes its groups and links on', async () => {
  const firm = new Firm();
  firm.group('own', 'bob');
  ok(firm.run('ops', 'operator_add_member', { ...G, user_id: 'ops', role: null }));
  ok(firm.run('ops', 'operator_suspend', BOB));
  const cats = new TestFolder(firm, 'cat');
  cats.commit([cats.put('secret/pay', 'written again')]);
  firm.reload();
  const ofG = { ...G, ends: false, only_copies: [{ ...G, path: 'secret/plan', version: 1 }], links: 2 };
  const ofOwn = { group_id: 'own', only_copies: [], links: 0 };
  assert.equal((await firm.read('plan_removal', { ...BOB, successor: null })).groups, [
    { ...ofG, new_owner: 'cat' },
    { ...ofOwn, new_owner: null, ends: true },
  ]);
  assert.equal((await firm.read('plan_removal', { ...BOB, successor: 'dan' })).groups, [
    { ...ofG, new_owner: 'dan' },
    { ...ofOwn, new_owner: 'dan', ends: false },
  ]);
  safety.is(outcomeOf(firm.run('ops', 'operator_remove', { ...BOB, successor: 'dan', yes: false })), 'NEEDS_ATTENTION');
  refused(firm.run('ops', 'operator_remove', { ...BOB, successor: 'bob', yes: true }), 'INVALID_ARGUMENT');
  ok(firm.run('ops', 'operator_remove', { ...BOB, successor: 'dan', yes: true }));
  firm.finishJobs();
  firm.reload();
  assert.equal(
    [...firm.state.groups.values()].map(({ owner }) => owner.id),
    ['dan', 'dan'],
  );
  const links = [...firm.state.gateway.links.values()].map(
    ({ terms, suspension }) => `${terms.maker.id} ${suspension}`,
  );
  safety.equal(links, ['dan retired', 'dan retired']);
  firm.people('bob');
});

test("the key's removal suspends an active account's links, and one that ends a group needs a yes", () => {
  const firm = new Firm();
  firm.group('hers', 'dan');
  safety.is(
    outcomeOf(firm.run('ops', 'operator_remove', { user_id: 'dan', successor: null, yes: false })),
    'NEEDS_ATTENTION',
  );
  ok(firm.runCluster('remove_user', BOB));
  safety.equal(
    { isPlainOpen: firm.isOpen('plain'), links: firm.state.gateway.linkCountOf(firm.user('cat')) },
    { isPlainOpen: false, links: 2 },
  );
});

test("removing a member who has the only copies needs a code and a yes, and members' answers say what stays", async () => {
  const firm = new Firm();
  firm.group('other', 'bob', 'cat');
  firm.link('cat', 'hers', 'fixed');
  const retired = firm.run('bob', 'retire_computer', { ...G, user_id: 'cat', fingerprint: fingerprintOf('cat') });
  assert.equal(retired.reply, { ok: true, result: { still_in: ['other'] } });
  assert.equal(firm.run('bob', 'remove_member', { ...G, user_id: 'cat' }).reply, {
    ok: true,
    result: { still_in: ['other'], ended_links: 1 },
  });
  const remove = (yes: boolean) => outcomeOf(firm.run('ops', 'operator_remove_member', { ...G, ...BOB, yes }));
  assert.is(remove(true), 'INVALID_ARGUMENT');
  ok(firm.run('ops', 'operator_add_member', { ...G, user_id: 'dan', role: 'owner' }));
  assert.equal(await firm.read('plan_leaving', { ...G, ...BOB }), {
    only_copies: [],
    unnamed: 2,
    ended_links: 2,
    still_in: ['other'],
  });
  safety.is(remove(false), 'NEEDS_ATTENTION');
  firm.at += 600_000;
  safety.is(remove(true), 'SECOND_FACTOR_NEEDED');
  ok(firm.run('ops', 'operator_confirm', firm.code('ops')));
  assert.is(remove(true), 'OK');
});

test('only a stolen computer takes plain links, browsers and invitations along', () => {
  for (const stolen of [false, true]) {
    const firm = new Firm();
    ok(firm.run('bob', 'invite', { ...G, ...invitationOf('his') }));
    const browser = { kind: 'browser', name: 'x', visitor: '::1', fingerprint: fingerprintOf('phone') } as const;
    const { session } = firm.logInWith('bob', 'gateway', { browser });
    ok(firm.run('ops', 'operator_forget', { ...BOB, fingerprint: fingerprintOf('bob'), stolen }));
    const { sessions, invitations } = firm.state;
    safety.equal(
      { hasSession: sessions.has(firm.session('bob')), isNewestOpen: firm.isOpen('newest') },
      { hasSession: false, isNewestOpen: false },
    );
    safety.equal([firm.isOpen('plain'), sessions.has(session!), invitations.size === 1], Array(3).fill(!stolen));
  }
});

test('a theft also ends what a browser has made, even a logged-out one, but not what another computer has', () => {
  const firm = new Firm();
  const limits = { life_ms: 1e9, files_max: 0, bytes_max: 0, password: null };
  const makers = ['open', 'closed', 'desk'];
  for (const name of makers) {
    const browser = { kind: 'browser', name, visitor: '::1', fingerprint: fingerprintOf(name) } as const;
    const actor = name === 'desk' ? firm.logInWith('bob', name, {}) : firm.logInWith('bob', 'gateway', { browser });
    const keyOf = (secret: string) => ({
      secret_hash: secretHashOf(secret),
      fingerprint: fingerprintOf(`of ${secret}`),
    });
    ok(firm.as(actor, 'create_link', { ...G, path: 'secret', mode: 'fixed', ...limits, ...keyOf(name) }));
    ok(
      firm.as(actor, 'create_app_password', {
        write: false,
        life_ms: null,
        ...G,
        path: 'secret',
        name,
        ...keyOf(`app ${name}`),
      }),
    );
    if (name === 'closed') ok(firm.as(actor, 'logout', {}));
  }
  const laptop = { ...BOB, fingerprint: fingerprintOf('bob'), stolen: true };
  const plan = planComputerRetirement(firm.state, firm.user('bob'), laptop, NO_VIEWER);
  assert.equal(
    { suspendedLinks: plan.suspended_links, endedAppPasswords: plan.ended_app_passwords },
    { suspendedLinks: 4, endedAppPasswords: 2 },
  );
  ok(firm.run('ops', 'operator_forget', laptop));
  safety.equal(
    makers.map((name) => firm.isOpen(name)),
    [false, false, true],
  );
  safety.equal(
    firm.state.appPasswords.of('bob').map(({ terms }) => terms.name),
    ['desk'],
  );
});

test("a new owner is not suspended, and an operator's invitation outlives the change", () => {
  const firm = new Firm();
  firm.group('hers', 'ops');
  ok(firm.run('ops', 'operator_invite', { group_id: 'hers', ...invitationOf('hers') }));
  ok(firm.run('ops', 'operator_suspend', BOB));
  const giveTo = (user_id: string) =>
    firm.run('ops', 'operator_add_member', { group_id: 'hers', user_id, role: 'owner' });
  safety.equal(
    ['bob', 'cat'].map((id) => outcomeOf(giveTo(id))),
    ['INVALID_ARGUMENT', 'OK'],
  );
  assert.is(firm.state.invitations.size, 1);
});

test("an operator's invitation does not readmit a removed member, and ends with the role or the group", () => {
  const firm = new Firm();
  firm.group('brief', 'dan');
  ok(firm.run('ops', 'operator_invite', { ...G, ...invitationOf('into g') }));
  ok(firm.run('ops', 'operator_invite', { group_id: 'brief', ...invitationOf('into brief') }));
  ok(firm.run('ops', 'operator_invite', { ...G, ...invitationOf('used') }));
  ok(firm.join('eve', 'eve', codeOf('used').id, 'used'));
  ok(firm.run('bob', 'remove_member', { ...G, user_id: 'eve' }));
  safety.is(outcomeOf(firm.join('eve', 'eve', codeOf('into g').id, 'into g')), 'INVALID_INVITATION');
  ok(firm.run('dan', 'leave_group', { group_id: 'brief' }));
  firm.reload();
  assert.is(firm.state.invitations.size, 1);
  ok(firm.runCluster('set_operator', { user_id: 'ops', on: false }));
  safety.is(firm.state.invitations.size, 0);
});

test('listings come in pages that miss and repeat no row, and say what the server has', async () => {
  const firm = new Firm();
  firm.people('bo', 'bob.b', 'bob-a').group('g-2', 'dan').group('g.1', 'dan', 'bob');
  ok(firm.login('bob', 'desk'));
  ok(firm.share('dan', 'g.1', 'there'));
  ok(firm.share('dan', 'g-2', 'there'));
  ok(firm.share('bob', 'g.1', 'elsewhere'));
  for (const method of ['operator_people', 'operator_groups', 'operator_computers', 'operator_links'] as const) {
    const rowsIn = ({ next: _, ...page }: { next: unknown }) => Object.values(page)[0] as unknown[];
    const rows: unknown[] = [];
    for (let after: string | null = null, isFirst = true; isFirst || after !== null; isFirst = false) {
      const page: { next: string | null } = await firm.read(method, { user_id: null, after, limit: 1 });
      rows.push(...rowsIn(page));
      after = page.next;
    }
    assert.ok(rows.length > 1);
    assert.equal(rows, rowsIn(await firm.read(method, { user_id: null })), method);
  }
  const { groups } = await firm.read('operator_groups', {});
  assert.equal(
    groups.map(({ files, on_server }) => `${files} ${on_server}`),
    ['2 none', '1 all', '2 part'],
  );
  assert.equal(
    (await firm.read('operator_people', { part: 'B.' })).people.map(({ user_id }) => user_id),
    ['bob.b'],
  );
});

test.run();
