// Updates under kill -9 of either side, and two replacements at once while the leader dies.
import { appendFileSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import { makeFile, sha1Of } from '../../harness/files.ts';
import { inWiredLab, type WiredLab } from '../../harness/lab.ts';
import { parseError } from '../../harness/mt.ts';
import { metricsPort, type Program } from '../../harness/program.ts';
import { trackerBehindWire } from '../../harness/relay.ts';
import { safety } from '../../harness/safety.ts';
import { makeTree, pictureOf } from '../../harness/trees.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';

const MIB = 1024 * 1024;
/** Of each update. */
const NEW_BYTES = 6 * MIB;
const test = suite('version crashes');

/**
 * Who is killed, when which part of the new bytes is on the wire. After all of them, the new version is about to take
 * its name.
 */
const KILLS = [
  ['bob', 0.1],
  ['alice', 0.3],
  ['bob', 0.8],
  ['alice', 0.9],
  ['bob', 1],
  ['bob', 1],
  ['bob', 1],
] as const;

/** @param edit changes NEW_BYTES of what alice has. @param look tells contents apart; null: nothing has the name. */
async function killDuringUpdates(
  lab: WiredLab,
  name: string,
  edit: (round: number) => void,
  look: (path: string) => string | null,
): Promise<void> {
  const { alice, bob, wire } = lab;
  await alice.ok('upload_file', name, 'lab');
  await bob.ok('download_file', 'lab', name);
  for (const [round, [victim, part]] of KILLS.entries()) {
    const old = look(bob.path(name));
    edit(round);
    await alice.ok('upload_file', name, 'lab', '--replace');
    const next = look(alice.path(name));
    const killAt = wire.bytes + part * NEW_BYTES;
    if (part < 1) wire.stallsAt = killAt;
    await bob.ok('download_file', 'lab', name, '--detach');
    await until(`${part} of it is on the wire`, () => wire.bytes >= killAt);
    // The last steps cannot be held up from outside: chance finds them.
    const pauseMs = part < 1 ? 0 : Math.random() * 100;
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
    await lab[victim].program.kill();
    wire.cut();
    const allowed = part < 1 ? [old] : [old, next, null];
    safety.ok(allowed.includes(look(bob.path(name))), `${victim} was killed ${pauseMs} ms after ${part} of it`);
    wire.restore();
    await lab.start(lab[victim]);
    const isNew = () => {
      try {
        return look(bob.path(name)) === next;
      } catch {
        return false; // the new one took its name while the old one was read
      }
    };
    await until('the new version is there', isNew, { everyMs: 200 });
  }
  await until('nothing is left over', () => !readdirSync(bob.dir).some((name) => /part|^\.mt-/.test(name)));
}

test(
  'killed in the middle of an update, either side leaves the whole old or the whole new file',
  inWiredLab(async (lab) => {
    const { path } = lab.alice.file('data.bin', 24 * MIB);
    const edit = (round: number) => {
      const fresh = readFileSync(lab.alice.file('fresh', NEW_BYTES, `round ${round}`).path);
      writeFileSync(path, readFileSync(path).fill(fresh, 4 * MIB, 4 * MIB + NEW_BYTES));
    };
    await killDuringUpdates(lab, 'data.bin', edit, sha1Of);
  }),
);

test(
  "a kill during a directory's update leaves the whole old or the whole new directory",
  inWiredLab(async (lab) => {
    const plan = Object.fromEntries(Array.from({ length: 300 }, (_, i) => [`d${i % 7}/f${i}`, 2_000 + i * 100]));
    const path = lab.alice.path('tree');
    makeTree(path, { ...plan, large: NEW_BYTES });
    const edit = (round: number) => {
      for (const file of ['d1/f1', 'd6/f48']) appendFileSync(join(path, file), `round ${round}`);
      makeFile(join(path, 'large'), NEW_BYTES, `round ${round}`);
    };
    // For some microseconds nothing has its name: the next start puts the old one back.
    await killDuringUpdates(lab, 'tree', edit, (at) => (existsSync(at) ? pictureOf(at).join() : null));
  }),
);

async function gaugeOf(tracker: Program, name: string): Promise<number> {
  const answer = await fetch(`http://127.0.0.1:${await metricsPort(tracker)}/metrics`);
  return Number(new RegExp(`^mt_tracker_${name} (\\d+)`, 'm').exec(await answer.text())![1]);
}

for (const moment of ['before', 'after'] as const) {
  test(
    `of two replacements at once one wins, though the leader dies with both in its log, ${moment} they are decided`,
    inWorld(async (world) => {
      const wires = await Promise.all(
        [1, 2, 3].map((number) => trackerBehindWire(world, number, '--metrics-port', '0')),
      );
      const { alice, bob } = await world.people('alice', 'bob');
      await world.group('lab', alice, bob);
      writeFileSync(bob.path('plan'), 'first');
      await bob.ok('upload_file', 'plan', 'lab');
      await alice.ok('download_file', 'lab', 'plan');
      // Their lists of pieces are large requests, which wait on the wire until both are there.
      for (const who of [alice, bob]) who.file('plan', 16 * MIB, who.name);
      const leader = world.trackers.get(await world.leader(alice))!;
      const held: (() => void)[] = [];
      for (const { relay } of wires) relay.holds((passOn) => held.push(passOn));
      const both = Promise.all(
        [alice, bob].map((who) => who.mt('upload_file', 'plan', 'lab', '--replace', '--json', '--timeout', '60')),
      );
      await until('both are on their way', () => held.length >= 2);
      const last = await gaugeOf(leader, 'last_index');
      const followers = [...world.trackers.values()].filter((tracker) => tracker !== leader);
      if (moment === 'before') for (const follower of followers) follower.freeze();
      for (const { relay } of wires) relay.restore();
      for (const passOn of held) passOn();
      const hasBoth = async () =>
        (await gaugeOf(leader, moment === 'before' ? 'last_index' : 'commit_index')) >= last + 2;
      // On a machine that stands still, it may step down first.
      await until('the leader has both', async () => (await hasBoth()) || (await gaugeOf(leader, 'has_leader')) === 0);
      await leader.kill();
      for (const follower of followers) follower.thaw();
      const results = await both;
      const outcomes = results.map(({ code, stdout }) => (code === 0 ? 'ok' : parseError(stdout)?.code));
      safety.equal(outcomes.toSorted(), ['VERSION_CONFLICT', 'ok'], JSON.stringify(results));
      const winner = outcomes[0] === 'ok' ? alice : bob;
      const { versions } = await alice.ok<{ versions: { version: number; user_id: string }[] }>(
        'list_versions',
        'lab',
        'plan',
      );
      safety.equal(
        versions.map(({ version, user_id }) => `${version} ${user_id}`),
        [`2 ${winner.name}`, '1 bob'],
      );
      const loser = winner === alice ? bob : alice;
      await loser.ok('download_file', 'lab', 'plan', '--force');
      safety.is(sha1Of(loser.path('plan')), sha1Of(winner.path('plan')));
    }),
  );
}

test.run();
