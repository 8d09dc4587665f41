// Sources that the trackers named and that are worth nothing: they claim every piece and choke, stall, trickle or have
// none; they announce pieces by the billion. A download with one honest source ends in the time that this one takes.
import { readFileSync, writeFileSync } from 'node:fs';
import { suite } from 'uvu';
import { encodePeerFrame } from '../../../codec/peer/peer-messages.ts';
import { encodeCbor } from '../../../codec/wire/cbor.ts';
import { encodeFrame } from '../../../codec/wire/frames.ts';
import { budget } from '../../harness/budget.ts';
import { manifestOf } from '../../harness/files.ts';
import { HostilePeer, type Lie } from '../../harness/hostile-peer.ts';
import { inLab } from '../../harness/lab.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';

const MiB = 1 << 20;
const SIZE = 6 * MiB;
/** Alone, the honest source takes 2 s at this rate. */
const HONEST_RATE = '3M';
/** Stalls are noticed within seconds. */
const DOWNLOAD_MS_MAX = 20_000;
const test = suite('hostile seeders');

const billion = (type: string, payload: unknown) => encodeFrame(type, encodeCbor(payload));
const LIES: Record<string, Pick<Lie, 'behaviour' | 'says'>> = {
  'chokes for ever': { behaviour: 'choke' },
  'offers and stalls': { behaviour: 'stall' },
  'has nothing of what its bitfield says': { behaviour: 'withdraw' },
  'sends a byte now and then': { behaviour: 'trickle' },
  'sends a zstd bomb': { behaviour: 'bomb' },
  'keeps withdrawing compressed content': { behaviour: 'churn' },
  'announces piece 10^9': {
    says: [encodePeerFrame('bitfield', [new Uint8Array(12)]), billion('have', [1_000_000_000])],
  },
  'announces 10^9 pieces in one bitfield': {
    says: [Buffer.concat([billion('bitfield', []).subarray(0, 12), Buffer.from([0x07, 0x73, 0x59, 0x40])])],
  },
  'claims 10^9 items in a list': {
    says: [
      encodePeerFrame('bitfield', [new Uint8Array(12)]),
      encodeFrame('have', Uint8Array.of(0x9a, 0x3b, 0x9a, 0xca, 0)),
    ],
  },
  'repeats its claims without end': {
    says: [
      encodePeerFrame('bitfield', [new Uint8Array(12).fill(0xff)]),
      ...Array.from({ length: 20_000 }, () =>
        encodePeerFrame(
          'have',
          Array.from({ length: 90 }, (_, i) => i),
        ),
      ),
    ],
  },
};

test(
  'peers that lie about what they have do not keep an honest download from finishing',
  inLab(['alice', 'bob'], async ({ alice, bob }, world) => {
    await alice.ok('limits', '--up', HONEST_RATE);
    const listen = world.daemon('mallory').address;
    const mallory = await HostilePeer.join({ tracker: world.trackerAddress(1), listen, user: 'mallory', isNew: true });
    try {
      await mallory.joinGroup('lab');
      await alice.ok('accept_request', 'lab', 'mallory');
      for (const [what, lie] of Object.entries(LIES)) {
        const name = what.replaceAll(/\W/g, '-');
        const { path, sha1 } = alice.file(name, SIZE);
        const content = readFileSync(path);
        await alice.ok('upload_file', path, 'lab');
        await mallory.share('lab', name, { manifest: manifestOf(content), content, alter: (block) => block, ...lie });
        const links = mallory.linksTaken;
        const startedAt = performance.now();
        const download = bob.ok('download_file', 'lab', name, '.');
        download.catch(() => {}); // heard of below
        await until(`${what}: it was dialled`, () => mallory.linksTaken > links);
        safety.is((await download).sha1, sha1, what);
        budget(`a download beside a peer that ${what}`, performance.now() - startedAt, DOWNLOAD_MS_MAX);
      }
      safety.is((await bob.ok<{ user_id: string }>('whoami')).user_id, 'bob');
    } finally {
      await mallory.close();
    }
  }),
);

test(
  'an update finishes although a peer offers a delta and then trickles bytes',
  inLab(['alice', 'bob'], async ({ alice, bob }, world) => {
    const listen = world.daemon('mallory').address;
    const mallory = await HostilePeer.join({ tracker: world.trackerAddress(1), listen, user: 'mallory', isNew: true });
    try {
      await mallory.joinGroup('lab');
      await alice.ok('accept_request', 'lab', 'mallory');
      const { path } = alice.file('report', SIZE);
      await alice.ok('upload_file', path, 'lab');
      await bob.ok('download_file', 'lab', 'report', '.');
      const content = readFileSync(path);
      content.write('edited', SIZE / 2);
      writeFileSync(path, content);
      await alice.ok('upload_file', path, 'lab', '--replace');
      await alice.program.stop(); // so that mallory is asked first
      const lie = { content, alter: (block: Buffer) => block, behaviour: 'trickle', describes: true } as const;
      await mallory.share('lab', 'report', { manifest: manifestOf(content), ...lie });
      const links = mallory.linksTaken;
      const download = bob.ok('download_file', 'lab', 'report', '.');
      download.catch(() => {}); // heard of below
      await until('it was dialled', () => mallory.linksTaken > links);
      await alice.start();
      await download;
      safety.ok(readFileSync(bob.path('report')).equals(content));
    } finally {
      await mallory.close();
    }
  }),
);

test(
  'a wrong piece: its sender is banned for that file alone, and reported to the trackers; a reporter who lies bans nobody',
  inWorld(async (world) => {
    const tracker = await world.startTracker(1);
    const { alice, bob } = await world.people('alice', 'bob');
    await world.group('lab', alice, bob);
    const listen = world.daemon('mallory').address;
    const mallory = await HostilePeer.join({ tracker: world.trackerAddress(1), listen, user: 'mallory', isNew: true });
    const flip = (block: Buffer) => {
      block[0]! ^= 1;
      return block;
    };
    const reports = () =>
      tracker.stderr.split('\n').flatMap((line) => {
        if (!line.includes('reports it')) return [];
        const { user, group, file, reporter, reason, source } = JSON.parse(line) as Record<string, unknown>;
        return [{ user, group, file, reporter, reason, source }];
      });
    try {
      await mallory.joinGroup('lab');
      await alice.ok('accept_request', 'lab', 'mallory');
      const made = ['wrong', 'right'].map((name) => ({ name, ...alice.file(name, 3 * MiB) }));
      for (const { name, path } of made) {
        const content = readFileSync(path);
        await alice.ok('upload_file', path, 'lab');
        const alter = name === 'wrong' ? flip : (block: Buffer) => block;
        await mallory.share('lab', name, { manifest: manifestOf(content), content, alter });
        const served = mallory.blocksServed;
        await alice.ok('limits', '--up', '64K'); // alone, it would be done before mallory has a turn
        const download = bob.ok('download_file', 'lab', name, '.');
        download.catch(() => {}); // heard of below
        await until(`${name}: it is asked: the ban is of one file`, () => mallory.blocksServed > served);
        await alice.ok('limits', '--up', HONEST_RATE);
        safety.is((await download).sha1, made.find((file) => file.name === name)!.sha1);
      }
      await until('it is reported', () => reports().length > 0);
      const report = { user: 'mallory', group: 'lab', file: 'wrong', reporter: 'bob', reason: 'corrupt', source: true };
      safety.equal(reports(), [report]);

      // mallory says the same of alice, again and again, and of everything.
      const { session } = mallory.member;
      const { peers } = await mallory.member.locate('lab', 'right');
      const { fingerprint } = peers.find(({ user_id }) => user_id === 'alice')!;
      const lie = (group_id: string, file_name: string, about = fingerprint) =>
        mallory.member.rpc
          .call('report_peer', {
            session,
            group_id,
            file_name,
            user_id: 'alice',
            fingerprint: about,
            reason: 'corrupt',
          })
          .then(
            () => 'heard',
            (error: { code: string }) => error.code,
          );
      safety.is(await lie('lab', 'right'), 'heard');
      safety.is(await lie('lab', 'no-such-file'), 'NO_SUCH_FILE');
      safety.is(await lie('other', 'right'), 'NO_SUCH_GROUP');
      for (let i = 0; i < 20; i++) safety.is(await lie('lab', 'right'), 'heard', 'the same again: heard, not written');
      const answers = await Promise.all(
        Array.from({ length: 100 }, (_, i) => lie('lab', 'right', i.toString(16).padStart(64, '0'))),
      );
      safety.ok(answers.includes('OVERLOADED'), 'one reporter can write so much and no more');
      safety.ok(reports().length < 40, `${reports().length} lines`);
      safety.not.ok(
        reports().some(({ source }, at) => source && at > 1),
        'made-up sources are told from real ones',
      );
      const { seeders } = await bob.ok<{ seeders: { user_id: string }[] }>('list_seeders', 'lab', 'right');
      safety.ok(seeders.some(({ user_id }) => user_id === 'alice'));
      const carol = await (await world.daemon('carol').start()).enter();
      await carol.ok('join_group', 'lab');
      await alice.ok('accept_request', 'lab', 'carol');
      await carol.ok('download_file', 'lab', 'right', '.', '--peer', 'alice');
    } finally {
      await mallory.close();
    }
  }, 1),
);

test.run();
