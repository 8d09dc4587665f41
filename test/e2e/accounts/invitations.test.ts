// One code brings a person in: on a computer that has nothing, once and again, through a leader's death; and nobody
// else's code does.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { decodeInvitation, encodeInvitation } from '../../../codec/auth/invitation.ts';
import { formatAddress } from '../../../codec/ids.ts';
import { describe, type MtResult, parseError } from '../../harness/mt.ts';
import { BINS } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { type Daemon, inWorld, World } from '../../harness/world.ts';

const test = suite('invitations');

interface Invited {
  code: string;
  invitation_id: string;
}

/** A computer on which mini-torrent never ran: commands as its user types them. */
class Computer {
  readonly #world: World;
  readonly #dir: string;
  readonly #env: NodeJS.ProcessEnv;

  constructor(world: World, name: string) {
    this.#world = world;
    this.#dir = join(world.dir, name);
    mkdirSync(join(this.#dir, 'run'), { recursive: true, mode: 0o700 });
    this.#env = {
      HOME: this.#dir,
      XDG_STATE_HOME: join(this.#dir, 'state'),
      XDG_RUNTIME_DIR: join(this.#dir, 'run'),
      // Not everywhere: tests stay on loopback, and leave the usual port to each other.
      MT_PEERD_ADDRESS: formatAddress(world.daemon(name).address),
    };
  }

  /** A tracker was started here without arguments, and is gone. */
  ranTracker(): this {
    const folder = join(this.#dir, 'state', 'mini-torrent');
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'trackers.txt'), `127.0.0.1:9\nkey ${'ab'.repeat(32)}\n`);
    return this;
  }

  /** The next daemon that starts here has another port. */
  changePort(): void {
    this.#env.MT_PEERD_ADDRESS = this.#env.MT_PEERD_ADDRESS!.replace(/\d+$/, '18001');
  }

  mt(args: string[], input?: string): Promise<MtResult> {
    return this.#world.mt('', args, this.#dir, this.#env, input);
  }

  async ok<T>(args: string[], input?: string): Promise<T> {
    const result = await this.mt([...args, '--json'], input);
    safety.is(result.code, 0, `${args[0]}: ${describe(result)}`);
    return JSON.parse(result.stdout) as T;
  }
}

async function refuses(who: Daemon, code: string, name = who.name): Promise<void> {
  await who.fails('INVALID_INVITATION', 'join', code, name, `pw-${name}`);
}

const usesLeft = async (owner: Daemon, id: string) =>
  (await owner.ok<{ invitations: { invitation_id: string; uses_left: number }[] }>('invitations')).invitations.find(
    ({ invitation_id }) => invitation_id === id,
  )?.uses_left ?? 0;

test(
  'mt join makes a new computer a member, can be repeated, and its login survives a restart',
  inWorld(async (world) => {
    await world.startTrackers();
    const { alice } = await world.people('alice');
    await alice.ok('create_group', 'lab');
    const { code } = await alice.ok<Invited>('invite', 'lab');
    const fresh = new Computer(world, 'fresh');
    try {
      const mistyped = await fresh.mt(['join', `${code.slice(0, -1)}`, 'bob', 'pw-bob', '--json']);
      safety.is(parseError(mistyped.stdout)?.code, 'INVALID_INVITATION');
      safety.is((await fresh.mt(['whoami'])).code, 3, 'a mistyped code started no daemon');
      safety.is((await fresh.mt(['join', code])).code, 2, 'a script is asked nothing');

      const joined = await fresh.ok(['join', '-', 'bob', '--password-stdin'], `${code}\npw-bob\n`);
      safety.equal(joined, { user_id: 'bob', group_id: 'lab', group_ids: ['lab'] });
      safety.equal(await fresh.ok(['list_files', 'lab']), { files: [] });
      safety.equal(await fresh.ok(['join', code]), joined, 'the same again');
      safety.equal(await fresh.ok(['join', code, 'bob', 'whatever']), joined);

      await fresh.ok(['daemon', 'stop']);
      await fresh.ok(['daemon', 'start']);
      safety.equal(await fresh.ok(['whoami']), { user_id: 'bob' });
      await fresh.ok(['daemon', 'stop']);
      safety.equal(await fresh.ok(['join', code]), joined, 'with its daemon stopped');
      const { requests } = await alice.ok<{ requests: number }>('status');
      safety.is(requests, 0);
    } finally {
      await fresh.mt(['daemon', 'stop']);
    }
  }, 1),
);

test(
  'mt join works on a computer with earlier cluster state, or suggests a command that does',
  inWorld(async (world) => {
    const club = new World({ trackerCount: 1 });
    const used = new Computer(world, 'used').ranTracker();
    const own = new Computer(world, 'own').ranTracker();
    const moved = new Computer(world, 'moved');
    const second: string[] = [];
    try {
      await Promise.all([world.startTrackers(), club.startTrackers()]);
      const { alice } = await world.people('alice');
      const { zoe } = await club.people('zoe');
      await alice.ok('create_group', 'lab');
      await zoe.ok('create_group', 'club');
      const { code } = await alice.ok<Invited>('invite', 'lab', '--uses', '9');
      const { code: clubCode } = await zoe.ok<Invited>('invite', 'club');
      const bob = ['bob', 'pw-bob'];
      const inLab = { user_id: 'bob', group_id: 'lab', group_ids: ['lab'] };

      safety.equal(await own.ok(['join', code, ...bob]), inLab, 'beside a tracker of its own');

      const unwritable = new Computer(world, 'unwritable');
      writeFileSync(join(world.dir, 'unwritable', 'state'), 'a file in place of the state directory');
      const failed = await unwritable.mt(['join', code, ...bob, '--json']);
      safety.is(parseError(failed.stdout)?.code, 'PERMISSION', describe(failed));

      const deadEnd = encodeInvitation({ ...decodeInvitation(code), trackers: [{ host: '127.0.0.1', port: 9 }] });
      safety.is((await moved.mt(['join', deadEnd, ...bob, '--timeout', '1'])).code, 7);
      safety.equal(await moved.ok(['join', code, ...bob]), inLab, 'the trackers have other addresses now');

      await used.ok(['daemon', 'start']);
      safety.equal(
        await used.ok(['join', clubCode, ...bob]),
        { user_id: 'bob', group_id: 'club', group_ids: ['club'] },
        'nobody used it',
      );
      await used.ok(['daemon', 'stop']);
      const refused = await used.mt(['join', code, ...bob, '--json']);
      const error = parseError(refused.stdout);
      safety.is(error?.code, 'UNTRUSTED_CLUSTER', describe(refused));
      second.push(...error!.suggestion!.split('mt join <code> ')[1]!.split(' '));
      used.changePort();
      safety.equal(await used.ok(['join', code, ...bob, ...second]), inLab, 'as the answer said');
      safety.equal(await used.ok(['list_files', 'club']), { files: [] }, 'the first daemon stays where it is');
    } finally {
      for (const computer of [used, own, moved]) await computer.mt(['daemon', 'stop']);
      if (second.length > 0) await used.mt(['daemon', 'stop', ...second.slice(2)]);
      await club.close();
    }
  }, 1),
);

test(
  'a two-use invitation admits two across a failover; forged, expired and revoked codes admit nobody',
  inWorld(async (world) => {
    await world.startTrackers();
    const { alice, bob } = await world.people('alice', 'bob');
    await alice.ok('create_group', 'lab');
    const newcomers = await Promise.all(['c1', 'c2', 'c3', 'c4'].map((name) => world.daemon(name).start()));
    const [carl] = newcomers as [Daemon, ...Daemon[]];

    const { code, invitation_id } = await alice.ok<Invited>('invite', 'lab', '--uses', '2');
    const guessed = { ...decodeInvitation(code), secret: new Uint8Array(16) };
    await refuses(carl, encodeInvitation(guessed));
    await refuses(carl, encodeInvitation({ ...decodeInvitation(code), id: '000000000000' }));
    await carl.fails('BAD_CREDENTIALS', 'join', code, 'bob', 'not the password of bob');
    safety.is(await usesLeft(alice, invitation_id), 2, 'nothing was used up');

    const leader = await world.leader(alice);
    const joining = newcomers.map((who) =>
      who.mt('join', code, who.name, `pw-${who.name}`, '--json', '--timeout', '60'),
    );
    await world.trackers.get(leader)!.kill();
    const results = await Promise.all(joining);
    const codes = results.map(({ stdout }) => parseError(stdout)?.code ?? 'in').sort();
    safety.equal(codes, ['INVALID_INVITATION', 'INVALID_INVITATION', 'in', 'in'], results.map(describe).join('\n'));
    const { members } = await alice.ok<{ members: unknown[] }>('list_members', 'lab');
    safety.is(members.length, 3);
    safety.is(await usesLeft(alice, invitation_id), 0);

    const out = newcomers[codes.indexOf('in') === -1 ? 0 : results.findIndex(({ code: exit }) => exit !== 0)]!;
    const brief = await alice.ok<Invited>('invite', 'lab', '--days', '0.0000001');
    await refuses(out, brief.code);
    const revoked = await alice.ok<Invited>('invite', 'lab');
    assert.match((await bob.fails('INVALID_INVITATION', 'join', 'bob')).suggestion!, 'put it after the code');
    await bob.fails('INVALID_INVITATION', 'revoke_invitation', revoked.invitation_id);
    await alice.ok('revoke_invitation', revoked.invitation_id);
    await refuses(out, revoked.code);
    await bob.fails('NOT_OWNER', 'invite', 'lab');
    const passedOn = await alice.ok<Invited>('invite', 'lab');
    await bob.ok('join', (await alice.ok<Invited>('invite', 'lab')).code);
    await alice.ok('transfer_ownership', 'lab', 'bob');
    await refuses(out, passedOn.code);
  }),
);

test(
  'an operator can require invitations, reset a password, and remove a user and a group',
  inWorld(async (world) => {
    await world.startTrackers();
    const { alice, bob } = await world.people('alice', 'bob');
    await world.group('lab', alice, bob);
    const operate = async (...args: string[]) => {
      const program = world.spawn('operator', BINS.trackerd, [...args, '--tracker-info', world.trackerInfo, '--json']);
      safety.is((await program.exit()).code, 0, program.stderr);
      return JSON.parse(program.stdout) as Record<string, unknown>;
    };
    const nobody = ['users', 'remove', 'nobody', '--tracker-info', world.trackerInfo, '--json'];
    const refused = world.spawn('operator', BINS.trackerd, nobody);
    safety.equal([(await refused.exit()).code, parseError(refused.stdout)?.code], [6, 'NO_SUCH_MEMBER']);
    const { path } = alice.file('f', 100_000);
    await alice.ok('upload_file', path, 'lab');
    const { code } = await alice.ok<Invited>('invite', 'lab');
    const limits = await operate(
      'limits',
      '--registration',
      'invited',
      '--metadata-per-user',
      '64K',
      '--groups-per-user',
      '1',
    );
    safety.equal(
      {
        registration: limits.registration,
        metadata_per_user: limits.metadata_per_user,
        groups_per_user: limits.groups_per_user,
      },
      { registration: 'invited', metadata_per_user: 65_536, groups_per_user: 1 },
    );
    await alice.fails('FORBIDDEN', 'create_user', 'eve', 'x');
    await alice.fails('FORBIDDEN', 'create_group', 'more');

    const { password } = (await operate('users', 'reset_password', 'bob')) as { password: string };
    await bob.fails('BAD_CREDENTIALS', 'login', 'bob', 'pw-bob');
    await bob.ok('login', 'bob', password);

    await operate('users', 'remove', 'alice');
    await alice.fails('NOT_LOGGED_IN', 'list_files', 'lab');
    await alice.fails('BAD_CREDENTIALS', 'login', 'alice', 'pw-alice');
    await alice.fails('INVALID_INVITATION', 'join', code, 'alice', 'x');
    safety.equal(await operate('groups', 'list'), {
      groups: [{ group_id: 'lab', owner: 'bob', members: 1, files: 0 }],
    });
    const { users } = (await operate('users', 'list')) as { users: { user_id: string; groups: number }[] };
    safety.equal(
      users.map(({ user_id, groups }) => [user_id, groups]),
      [['bob', 1]],
    );

    // Each command would end the group, and nobody is there to agree.
    for (const line of ['users remove bob', 'groups remove lab']) {
      const words = [...line.split(' '), '--tracker-info', world.trackerInfo, '--json'];
      const unasked = world.spawn('operator', BINS.trackerd, words);
      safety.equal([(await unasked.exit()).code, parseError(unasked.stdout)?.command], [9, '--yes']);
    }
    await operate('groups', 'remove', 'lab', '--yes');
    safety.equal(await bob.ok('list_groups'), { groups: [] });
  }),
);

test.run();
