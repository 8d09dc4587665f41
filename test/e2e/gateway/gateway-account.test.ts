// Accounts, members and invitations through the real gateway, as the page asks for them.
import { appendFileSync } from 'node:fs';
import { renderUnicodeCompact } from 'uqr';
import * as assert from 'uvu/assert';
import { decodeInvitation, encodeInvitation } from '../../../codec/auth/invitation.ts';
import type { ControlApi } from '../../../codec/control/control-api.ts';
import type { Result } from '../../../codec/wire/rpc.ts';
import { RunningMt, whyNoTerminal } from '../../cli/run-mt.ts';
import { manyFiles, runSideBySide, settle } from '../../harness/folders.ts';
import { basic, Gateway, hostIn, linkTo, type Visitor } from '../../harness/gateway.ts';
import { BINS } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';

type Method = keyof ControlApi & string;

const WEEK = { uses: 1, life_ms: 7 * 24 * 3_600_000 };

async function ok<M extends Method>(visitor: Visitor, method: M, params: object): Promise<Result<ControlApi, M>> {
  const { result, error } = await visitor.ask<Result<ControlApi, M>>(method, params);
  assert.equal(error, undefined, method);
  return result!;
}

async function errorOf(visitor: Visitor, method: Method, params: object): Promise<string | undefined> {
  return (await visitor.ask(method, params)).error?.code;
}

/** Keeps the cookie of the answer, as a browser does. @returns the error's code. */
async function submit(visitor: Visitor, path: string, body: object): Promise<string | undefined> {
  const { headers, text } = await visitor.post(path, body);
  visitor.cookie = headers['set-cookie']?.[0]?.split(';')[0] ?? visitor.cookie;
  return JSON.parse(text).error?.code;
}

async function userOf(visitor: Visitor): Promise<string | null> {
  return JSON.parse((await visitor.send('/api/session')).text).result.user_id;
}

runSideBySide('the account at the gateway', [
  {
    name: 'on a shared computer, a login ends the session that it replaces, and a short one stays short',
    async run(scene) {
      const [gateway, { name }] = await Promise.all([Gateway.of(scene.world), scene.member('sam')]);
      const shared = await gateway.browserOf(scene.bob);
      const copy = gateway.visitor();
      copy.cookie = shared.cookie;
      const login = { user_id: name, password: `pw-${name}` };
      assert.is(await submit(shared, '/api/login', { ...login, password: 'wrong' }), 'BAD_CREDENTIALS');
      await ok(copy, 'list_computers', { group_id: null });
      await submit(shared, '/api/login', { ...login, stay_logged_in: false });
      safety.is(await errorOf(copy, 'list_computers', { group_id: null }), 'NOT_LOGGED_IN');
      // A script that makes no choice stays logged in, and an ended session is no obstacle.
      assert.match((await copy.post('/api/login', login)).headers['set-cookie']![0]!, 'Max-Age=2592000');
      const change = { old_password: login.password, new_password: 'another one' };
      safety.not.match((await shared.post('/api/ask/change_password', change)).headers['set-cookie']![0]!, 'Max-Age');
    },
  },
  {
    name: "reporting one's own laptop as stolen ends the invitation that it used, its links and the other browsers",
    async run(scene) {
      const { world, ann, group } = scene;
      const gateway = await Gateway.of(world);
      await scene.pair({ 'plan.txt': 'plan' });
      const { code } = await ann.ok<{ code: string }>('invite', group, '--uses', '5');
      const laptop = await world.daemon('tess').start();
      await laptop.ok('join', code, 'tess', 'pw-tess');
      const { url } = await laptop.ok<{ url: string }>('link', group, 'plan.txt');
      const { computer_id } = (await laptop.ok<Result<ControlApi, 'list_computers'>>('computers')).computers[0]!;
      const thiefsBrowser = await gateway.browserOf(laptop);
      const desk = await world.daemon('tess-desk').start();
      await desk.ok('login', 'tess', 'pw-tess');

      await ann.fails('FORBIDDEN', 'computers', group, '--forget', computer_id, '--stolen');
      if (!whyNoTerminal) {
        const plain = new RunningMt(['computers', '--forget', computer_id], {
          socket: desk.socket,
          env: world.env,
          terminal: true,
        });
        await plain.shows('Retire it?');
        plain.type('n\r');
        assert.match((await plain.done).stdout, '--stolen');
      }
      const { stdout } = await desk.mt('computers', '--forget', computer_id, '--stolen');
      assert.match(stdout, /plan\.txt.*logged out: 1.*ended: 1.*Now change your password.*mt change_password/s, stdout);
      await laptop.fails('INVALID_INVITATION', 'join', code, 'thief', 'pw-thief');
      safety.is(await errorOf(thiefsBrowser, 'list_groups', {}), 'NOT_LOGGED_IN');
      safety.is(await gateway.visitor().status(new URL(url).pathname), 404);
      const late = await desk.mt('computers', '--forget', computer_id, '--stolen');
      assert.match(late.stderr, /already retired.*mt computers --stolen/, late.stderr);
      await desk.fails('USAGE', 'computers', 'laptop', '--stolen');
      await gateway.browserOf(laptop);
      const { ended_browsers, still_logged_in } = await desk.ok('computers', '--stolen');
      assert.equal({ ended_browsers, still_logged_in }, { ended_browsers: 1, still_logged_in: [] });

      // The browser that reports a theft stays logged in.
      const { computers } = await desk.ok<Result<ControlApi, 'list_computers'>>('computers');
      const stolen = { computer_id: computers.find(({ this_computer }) => this_computer)!.computer_id };
      const phone = await gateway.browserOf(laptop);
      safety.is(await errorOf(await gateway.browserOf(ann), 'forget_stolen_computer', stolen), 'NO_SUCH_COMPUTER');
      await ok(phone, 'forget_stolen_computer', stolen);
      await ok(phone, 'list_groups', {});
      await desk.fails('NOT_LOGGED_IN', 'list_members', group);
    },
  },
  {
    name: 'a lost laptop is retired and the password changed, with only a browser',
    async run(scene) {
      const [gateway, laptop] = await Promise.all([Gateway.of(scene.world), scene.member('lena')]);
      const [a] = await scene.join({ members: [laptop, scene.bob] });
      a.write(manyFiles('only', 103));
      await settle(await a.sync());
      const { name, group } = { ...laptop, group: a.group };
      const link = await linkTo(a, 'only', '--live');
      const phone = await gateway.browserOf(laptop);
      const stolen = await gateway.browserOf(laptop);
      const dav = (password: string) =>
        stolen.status(`/dav/${group}/`, { method: 'PROPFIND', headers: { depth: '0', ...basic(name, password) } });
      safety.is(await dav(`pw-${name}`), 207);

      const { computer_id } = (await laptop.ok<Result<ControlApi, 'list_computers'>>('computers')).computers.find(
        ({ this_computer }) => this_computer,
      )!;
      const { computers } = await ok(phone, 'list_computers', { group_id: null });
      assert.equal(computers.map((one) => one.this_computer).sort(), [false, false, false, true]);
      const lost = { group_id: null, computer_id };
      const bob = await gateway.browserOf(scene.bob);
      safety.is(await errorOf(bob, 'forget_computer', lost), 'NO_SUCH_COMPUTER');
      safety.is(await errorOf(bob, 'forget_computer', { ...lost, group_id: group }), 'NOT_OWNER');
      const { only_copies, unnamed } = await ok(phone, 'list_only_copies', lost);
      assert.equal({ named: only_copies.length, unnamed }, { named: 100, unnamed: 3 });
      safety.equal(await ok(phone, 'forget_computer', lost), {
        logged_out: true,
        only_copies,
        unnamed,
        suspended_links: [{ group_id: group, link_id: link.id, path: 'only' }],
      });
      await laptop.fails('NOT_LOGGED_IN', 'list_members', group);
      safety.is(await gateway.visitor().status(link.page), 404);

      // The finder's guesses at the trackers do not keep the owner from changing the password.
      for (let n = 0; n < 6; n++) await laptop.ok('login', name, 'a guess').catch(() => {});
      const change = (old_password: string) =>
        submit(phone, '/api/ask/change_password', { old_password, new_password: 'the new password' });
      safety.is(await change('a guess'), 'BAD_CREDENTIALS');
      const copied = Object.assign(gateway.visitor(), { cookie: phone.cookie });
      safety.is(await change(`pw-${name}`), undefined);
      safety.equal(
        { oldPassword: await dav(`pw-${name}`), newPassword: await dav('the new password') },
        { oldPassword: 401, newPassword: 207 },
      );
      for (const ended of [stolen, copied]) safety.is(await errorOf(ended, 'list_groups', {}), 'NOT_LOGGED_IN');
      safety.is((await ok(phone, 'list_members', { group_id: group })).members.length, 2);
      safety.is(await submit(stolen, '/api/login', { user_id: name, password: `pw-${name}` }), 'BAD_CREDENTIALS');
      safety.not.match(gateway.program.stderr, /a guess|the new password/);
    },
  },
  {
    name: "guesses at the old password are throttled, and delay no computer's login",
    async run(scene) {
      const { world } = scene;
      const [gateway, mia, second] = await Promise.all([
        ...([Gateway.of(world), scene.member('mia'), world.daemon(`second-${scene.group}`).start()] as const),
      ]);
      const browser = await gateway.browserOf(mia);
      const guess = () => errorOf(browser, 'change_password', { old_password: 'wrong', new_password: 'mine' });
      let count = 0;
      while ((await guess()) === 'BAD_CREDENTIALS') assert.ok(++count < 12);
      assert.ok(count >= 5);
      await second.ok('login', mia.name, `pw-${mia.name}`);
      assert.is(await userOf(browser), mia.name);
    },
  },
  {
    name: 'owners and admins manage members, and nobody else does',
    async run(scene) {
      const [gateway, carl, dora] = await Promise.all([
        Gateway.of(scene.world),
        scene.member('carl'),
        scene.member('dora'),
      ]);
      const [{ group: group_id }, b] = await scene.join();
      b.write({ 'draft.txt': 'only here' });
      await settle(await b.sync());
      const [owner, member, admin] = (await Promise.all(
        [scene.ann, scene.bob, carl].map((one) => gateway.browserOf(one)),
      )) as [Visitor, Visitor, Visitor];
      const of = ({ name }: { name: string }) => ({ group_id, user_id: name });
      for (const one of [carl, dora]) await one.ok('join_group', group_id);
      assert.is((await ok(owner, 'list_requests', { group_id })).requests.length, 2);
      await ok(owner, 'accept_request', of(carl));
      await ok(owner, 'make_admin', of(carl));
      const { invitation_id, code } = await ok(admin, 'invite', { group_id, ...WEEK });

      const managing: [Method, object][] = [
        ['invite', { group_id, ...WEEK }],
        ['list_invitations', { group_id }],
        ['revoke_invitation', { invitation_id }],
        ['list_requests', { group_id }],
        ['accept_request', of(dora)],
        ['reject_request', of(dora)],
        ['make_admin', of(scene.bob)],
        ['change_role', { ...of(carl), role: 'reader' }],
        ['transfer_ownership', of(scene.bob)],
        ['allow_edits', { group_id, everyone: false }],
        ['remove_member', of(carl)],
      ];
      const refusalsOf = async (visitor: Visitor) => {
        for (const [method, params] of managing)
          assert.match(
            (await errorOf(visitor, method, params)) ?? method,
            /^(NOT_OWNER|NOT_MEMBER|INVALID_INVITATION)$/,
          );
      };
      await refusalsOf(member);
      assert.ok(await errorOf(admin, 'remove_member', of(scene.ann)));
      const own: Method[] = ['change_password', 'join', 'leave_group', 'list_last_copies'];
      own.push(
        'join_group',
        'purge',
        'preview_purge',
        'purge_versions',
        'preview_purge_versions',
        'extend_link',
        'set_link_hidden',
        'delete_leftover',
        'ignore',
        'explain_ignore',
        'lock',
        'unlock',
      );
      own.push(
        'list_computers',
        'list_only_copies',
        'forget_computer',
        'forget_stolen_computer',
        'create_app_password',
      );
      for (const [method, params] of [...managing, ...own.map((method) => [method, {}] as const)]) {
        safety.is((await gateway.visitor().post(`/api/ask/${method}`, params)).status, 401, method);
        safety.is((await owner.post(`/api/ask/${method}`, params, { origin: 'https://other.example' })).status, 403);
      }
      for (const method of ['list_sessions', 'revoke_session', 'create_user', 'unsync'])
        assert.is((await owner.post(`/api/ask/${method}`, {})).status, 405, method);

      const only_copies = [{ group_id, path: 'draft.txt', version: 1 }];
      assert.equal(await ok(admin, 'list_last_copies', of(scene.bob)), { only_copies });
      assert.equal((await ok(admin, 'remove_member', of(scene.bob))).only_copies, only_copies);
      await refusalsOf(member);
      safety.is(await errorOf(member, 'list_computers', { group_id }), 'NOT_MEMBER');
      safety.is(await errorOf(member, 'join', { code, user: null }), 'INVALID_INVITATION');
      const open = async () =>
        (await ok(owner, 'list_invitations', { group_id })).invitations.map((one) => one.invitation_id);
      assert.equal(await open(), [invitation_id]);
      await ok(owner, 'revoke_invitation', { invitation_id });
      await ok(admin, 'reject_request', of(dora));
      await ok(admin, 'leave_group', { group_id });
      const { members } = await ok(owner, 'list_members', { group_id });
      assert.equal(
        { members: members.length, invitations: await open(), pending: await ok(owner, 'list_requests', { group_id }) },
        { members: 1, invitations: [], pending: { requests: [] } },
      );
    },
  },
  {
    name: 'a web address brings in a browser and a computer, also where accounts need an invitation',
    hasOwnCluster: true,
    async run({ world, ann, bob, group }) {
      await ann.ok('create_group', group);
      assert.is((await ann.ok('invite', group)).url, null);
      await world
        .spawn('limits', BINS.trackerd, ['limits', '--registration', 'invited', '--tracker-info', world.trackerInfo])
        .exit();
      const newcomer = await world.daemon('newcomer').start();
      await newcomer.fails('FORBIDDEN', 'create_user', 'nina', 'a password');
      // The gateway's file also has an address that is no tracker of the cluster.
      appendFileSync(world.trackerInfo, `${hostIn(world, 9)}\n5353\n`);
      const gateway = await Gateway.of(world);

      const plain = await ann.mt('invite', group, '--uses', '2');
      const drawn = await ann.mt('invite', '--qr');
      const code = plain.stdout.trim();
      assert.match(plain.stdout, /^mt1\w+\n$/);
      assert.match(plain.stderr, `\n${gateway.url}/#join=${code}\n`);
      const [forAccount, ...picture] = drawn.stdout.trimEnd().split('\n');
      assert.is(
        picture.join('\n'),
        renderUnicodeCompact(`${gateway.url}/#join=${forAccount}`, { border: 2 }).trimEnd(),
      );

      const phone = gateway.visitor();
      assert.equal(await ok(phone, 'open_invitation', { code }), { group_id: group, user_id: 'ann', is_over: false });
      safety.is(
        (await phone.post('/api/ask/open_invitation', { code }, { origin: 'https://other.example' })).status,
        403,
      );
      assert.is(await submit(phone, '/api/login', { user_id: 'paul', password: 'a password', code }), undefined);
      assert.equal(await ok(await gateway.browserOf(bob), 'join', { code, user: null }), {
        user_id: 'bob',
        group_id: group,
      });
      safety.is((await ok(phone, 'list_members', { group_id: group })).members.length, 3);
      safety.is(
        await submit(gateway.visitor(), '/api/login', { user_id: 'late', password: 'a password', code }),
        'INVALID_INVITATION',
      );

      const made = await ok(await gateway.browserOf(ann), 'invite', { group_id: group, ...WEEK });
      const invitation = decodeInvitation(made.url!);
      assert.equal(invitation.trackers, [world.trackerAddress(1)]);
      const guesser = gateway.visitor();
      const wrong = encodeInvitation({ ...invitation, secret: new Uint8Array(16) });
      for (let n = 0; n < 25; n++) await ok(guesser, 'open_invitation', { code: made.code });
      const guesses = [
        () => errorOf(guesser, 'open_invitation', { code: wrong }),
        () => submit(guesser, '/api/login', { user_id: 'eve', password: 'a password', code: wrong }),
      ];
      for (const guess of guesses) safety.is(await guess(), 'INVALID_INVITATION');
      let count = 2;
      while ((await guesses[count % 2]!()) === 'INVALID_INVITATION') assert.ok(++count < 30);
      assert.ok(count >= 20);
      assert.is(await errorOf(guesser, 'open_invitation', { code: made.code }), 'TOO_MANY_ATTEMPTS');
      await ok(phone, 'open_invitation', { code: made.code });

      assert.equal(await newcomer.ok('join', made.url!, 'nina', 'a password'), {
        user_id: 'nina',
        group_id: group,
        group_ids: [group],
      });
      for (const secret of [code, made.code]) safety.not.match(world.logs(), secret);
    },
  },
]);
