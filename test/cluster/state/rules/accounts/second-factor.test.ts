// The rules of the second factor that the random histories (test/sim/accounts) do not reach.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { changesAccess } from '../../../../../cluster/process/access-events.ts';
import { isLoginCodeUsable } from '../../../../../cluster/state/access/second-factor.ts';
import { LOGIN_CODES_PER_USER_MAX } from '../../../../../cluster/state/base/limits.ts';
import type { Payloads } from '../../../../../cluster/state/log/types.ts';
import { safety } from '../../../../harness/safety.ts';
import { fingerprintOf, ok, REMOTE, refused, StateWorld, secretHashOf, tokenOf } from '../../world.ts';

const test = suite('cluster/state second factor');
const address = { host: '127.0.0.1', port: 18_000 };

const codeOf = (name: string) => ({ id: tokenOf(name).slice(0, 12), secret_hash: secretHashOf(name) });
const versionOf = (world: StateWorld, user: string): number => world.state.users.get(user)!.password.version;

function turnOn(world: StateWorld, user: string) {
  const recovery_hashes = Array.from({ length: 10 }, (_, at) => secretHashOf(`recovery ${at}`));
  const app = { secret: secretHashOf('app'), step: 1, recovery_hashes };
  return ok(world.run(user, 'second_factor_on', { password_version: versionOf(world, user), ...app }));
}

function logIn(world: StateWorld, user_id: string, daemon: string, proof: Partial<Payloads['login']>) {
  const login = { user_id, password_version: versionOf(world, user_id), address, remote: REMOTE };
  return world.run(daemon, 'login', { ...login, session: tokenOf(`${world.index}`), ...proof });
}

test('a computer that a group has retired needs a proof for the login that lifts the bar', () => {
  const world = StateWorld.ofToday().people('ann', 'bob').group('lab', 'ann', 'bob');
  turnOn(world, 'bob');
  ok(world.login('bob'));
  ok(world.run('bob', 'create_login_code', codeOf('before')));
  ok(world.run('ann', 'retire_computer', { group_id: 'lab', user_id: 'bob', fingerprint: fingerprintOf('bob') }));
  refused(world.run('bob', 'create_login_code', codeOf('after')), 'FORBIDDEN');
  refused(logIn(world, 'bob', 'bob', { login_code: codeOf('before') }), 'INVALID_INVITATION');
  safety.is(world.login('bob').reply.ok, false);
});

test("an operator's command that is applied twice brings no used code back, and logs nobody out again", () => {
  for (const type of ['issue_login_code', 'reset_second_factor'] as const) {
    const world = StateWorld.ofToday().people('ann');
    const login_code = codeOf('once');
    ok(world.runCluster(type, { user_id: 'ann', login_code }));
    ok(logIn(world, 'ann', 'desk', { login_code }));
    safety.equal(ok(world.runCluster(type, { user_id: 'ann', login_code })).events, []);
    refused(logIn(world, 'ann', 'other', { login_code }), 'INVALID_INVITATION');
  }
});

test('replacing or removing the app revokes the app passwords with a recovery code, and keeps them with its own code', () => {
  for (const type of ['second_factor_on', 'second_factor_off'] as const) {
    for (const kind of ['app', 'recovery'] as const) {
      const world = StateWorld.ofToday().people('ann').group('lab', 'ann');
      ok(world.runCluster('set_gateway_url', { url: 'https://files.example.org' }));
      const key = { secret_hash: secretHashOf('phone'), fingerprint: fingerprintOf('phone') };
      const terms = { group_id: 'lab', path: '', write: false, name: 'phone', life_ms: null };
      ok(world.run('ann', 'create_app_password', { ...terms, ...key }));
      const { index: version } = turnOn(world, 'ann');

      const proof = { password_version: versionOf(world, 'ann'), code: { kind, version, match: 2 } };
      const recovery_hashes = Array.from({ length: 10 }, (_, at) => secretHashOf(`next ${at}`));
      const app = { secret: secretHashOf('next'), step: 3, recovery_hashes };
      ok(world.run('ann', type, type === 'second_factor_on' ? { ...proof, ...app } : proof));
      safety.is(world.state.appPasswords.of('ann').length, kind === 'app' ? 1 : 0, `${type} with ${kind}`);
    }
  }
});

test("an operator's code lasts for a day, also while the trackers are off", () => {
  const world = StateWorld.ofToday().people('ann');
  const login_code = codeOf('day');
  ok(world.runCluster('issue_login_code', { user_id: 'ann', login_code }));
  const code = world.state.factors.code(login_code.id)!;
  safety.is(isLoginCodeUsable(world.state, code, world.state.elapsed, world.at + 24 * 3_600_000), false);
  world.passHours(23);
  assert.ok(isLoginCodeUsable(world.state, code, world.state.elapsed, world.at));
  world.passHours(1);
  refused(logIn(world, 'ann', 'desk', { login_code }), 'INVALID_INVITATION');
});

test('login codes are bounded, and one that is over makes room first', () => {
  const world = StateWorld.ofToday().people('ann');
  const make = (at: number) => ok(world.run('ann', 'create_login_code', codeOf(`${at}`)));
  for (let at = 0; at < LOGIN_CODES_PER_USER_MAX; at++) make(at);
  ok(logIn(world, 'ann', 'desk', { login_code: codeOf('5') }));
  world.restart();
  make(100);
  assert.ok(world.state.factors.code(codeOf('0').id));
  make(101);
  assert.is(world.state.factors.code(codeOf('0').id), undefined);
  assert.is(world.state.factors.allCodes().length, LOGIN_CODES_PER_USER_MAX);
});

test("a stranger's guesses do not make the bearer of a login code wait", () => {
  const world = StateWorld.ofToday().people('ann');
  for (let count = 0; count < 8; count++) world.run('thief', 'login_failed', { user_id: 'ann', remote: REMOTE });
  refused(world.login('ann', 'desk'), 'TOO_MANY_ATTEMPTS');
  ok(world.run('ann', 'create_login_code', codeOf('own')));
  ok(logIn(world, 'ann', 'desk', { login_code: codeOf('own') }));
});

test('a new app and a used recovery code are followed by a backup', () => {
  const world = StateWorld.ofToday().people('ann');
  const { events, index: version } = turnOn(world, 'ann');
  assert.ok(events.some(changesAccess));
  assert.ok(
    ok(logIn(world, 'ann', 'desk', { code: { kind: 'recovery', version, match: 0 } })).events.some(changesAccess),
  );
});

test("neither an operator nor the store itself makes a person's login code for the store", () => {
  const world = StateWorld.ofToday();
  const { id: invitation_id, secret_hash } = codeOf('store');
  ok(world.runCluster('store_code', { invitation_id, secret_hash, life_ms: 1_000 }));
  const session = tokenOf('store');
  ok(world.run('store', 'store_login', { invitation_id, secret_hash, session, address }));
  const own = world.next('store', 'create_login_code', codeOf('own'));
  refused(world.commit({ ...own, actor: { ...own.actor, session } }), 'FORBIDDEN');
  for (const type of ['issue_login_code', 'reset_second_factor'] as const)
    refused(world.runCluster(type, { user_id: 'server', login_code: codeOf(type) }), 'FORBIDDEN');
});

test.run();
