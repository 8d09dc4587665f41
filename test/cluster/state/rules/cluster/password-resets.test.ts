// What an operator's password reset ends, and how long a drawn password is known as one.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { toHex } from '../../../../../cluster/state/base/bytes.ts';
import { requireLink } from '../../../../../cluster/state/queries/link-queries.ts';
import { orNull } from '../../../../../codec/or-null.ts';
import { HOUR_MS } from '../../../../../codec/time.ts';
import type { LinkMode } from '../../../../../codec/tracker/link-api.ts';
import { safety } from '../../../../harness/safety.ts';
import { TestFolder } from '../../folder.ts';
import { fingerprintOf, hashHex, ok, passwordOf, refused, StateWorld, secretHashOf } from '../../world.ts';

const test = suite('cluster/state password resets');
const MODES: readonly LinkMode[] = ['fixed', 'newest', 'upload'];
const idOf = (secret: string) => toHex(secretHashOf(secret)).slice(0, 12);

/** Ann and bob have each made a link of every mode, and an invitation. Ann has also invited into her group. */
function team(version?: number): StateWorld {
  const world = StateWorld.ofToday(version).people('ann', 'bob').group('g', 'ann', 'bob');
  ok(world.run('ann', 'allow_edits', { group_id: 'g', everyone: true }));
  ok(world.runCluster('set_gateway_url', { url: 'https://files.example.org' }));
  const folder = new TestFolder(world, 'ann');
  folder.commit([folder.put('pub/a')]);
  const invite = (user: string, secret: string, group_id: string | null) => {
    const terms = { group_id, uses: 3, life_ms: HOUR_MS };
    ok(world.run(user, 'invite', { ...terms, invitation_id: idOf(secret), secret_hash: secretHashOf(secret) }));
  };
  invite('ann', 'into g', 'g');
  for (const user of ['ann', 'bob']) {
    invite(user, user, null);
    for (const mode of MODES) {
      const terms = { path: 'pub', mode, life_ms: HOUR_MS, files_max: 3, bytes_max: 1e6, password: null };
      const keys = { secret_hash: secretHashOf(`${user} ${mode}`), fingerprint: fingerprintOf(`${user} ${mode}`) };
      ok(world.run(user, 'create_link', { group_id: 'g', ...terms, ...keys }));
    }
  }
  return world;
}

const reset = (world: StateWorld, more: { is_drawn?: true } = {}) =>
  world.runCluster('reset_password', { user_id: 'ann', password: passwordOf('new'), ...more });

const openLinksOf = ({ state }: StateWorld, user: string) =>
  MODES.filter((mode) => orNull(() => requireLink(state, toHex(secretHashOf(`${user} ${mode}`)), state.elapsed)));

test("it ends the account's invitations, and suspends its links that are not fixed", () => {
  const world = team();
  assert.equal(reset(world).reply, { ok: true, result: { ended_invitations: 2, suspended_links: 2 } });
  world.restart();
  safety.equal(openLinksOf(world, 'ann'), ['fixed']);
  for (const secret of ['ann', 'into g']) refused(world.join('eve', 'eve', idOf(secret), secret), 'INVALID_INVITATION');

  assert.equal(openLinksOf(world, 'bob'), MODES);
  ok(world.join('cat', 'cat', idOf('bob'), 'bob'));

  ok(world.login('ann'));
  const entry = new TestFolder(world, 'ann').at('pub')!.id;
  ok(world.run('ann', 'resume_link', { group_id: 'g', link_id: idOf('ann newest'), entry }));
  assert.equal(openLinksOf(world, 'ann'), ['fixed', 'newest']);
});

test('under rules 6, a password reset leaves links and invitations open, as in release 0.6.0', () => {
  const world = team(6);
  assert.equal(reset(world).reply, { ok: true, result: {} });
  assert.equal(openLinksOf(world, 'ann'), MODES);
  ok(world.join('eve', 'eve', idOf('ann'), 'ann'));
});

test('a drawn password is marked until the next one is set', () => {
  const world = StateWorld.ofToday();
  const isGenerated = (): boolean => {
    const hash = hashHex(world.state);
    world.restart();
    assert.is(hashHex(world.state), hash);
    return world.state.users.get('ann')!.hasGeneratedPassword;
  };
  ok(world.runCluster('add_user', { user_id: 'ann', password: passwordOf('first'), is_drawn: true }));
  assert.ok(isGenerated());
  ok(reset(world));
  assert.not.ok(isGenerated());
  ok(reset(world, { is_drawn: true }));
  ok(world.login('ann'));
  assert.ok(isGenerated());
  const password_version = world.state.users.get('ann')!.password.version;
  ok(world.run('ann', 'change_password', { password_version, password: passwordOf('own') }));
  assert.not.ok(isGenerated());
});

test.run();
