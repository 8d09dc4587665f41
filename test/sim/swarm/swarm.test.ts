import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Transfer } from '../../../daemon/pieces/transfer.ts';
import { swarmCases } from './cases.ts';
import { PullPolicy } from './pull.ts';
import { type PolicyMaker, Swarm, type SwarmResult } from './swarm.ts';

const test = suite('swarm-sim');
const policyR: PolicyMaker = (options) => new Transfer(options);
const pull: PolicyMaker = (options) => new PullPolicy(options, { uploadsAtOnce: 8 });

function run(name: string, seed: number, policy = policyR): SwarmResult {
  const swarmCase = swarmCases.find((candidate) => candidate.name === name)!;
  return new Swarm(swarmCase.make(seed), seed, policy).run();
}

for (const { name, ratioMax } of swarmCases) {
  test(`${name}: ${ratioMax === null ? 'everybody completes' : `at most ${ratioMax} × the fluid bound`}`, () => {
    for (const seed of ratioMax === null ? [1] : [1, 2]) {
      const { isDone, ratio, useless, bans } = run(name, seed);
      const replay = `node test/sim/swarm/main.ts --case ${name} --seed ${seed}`;
      assert.ok(isDone, `everybody completes: ${replay}`);
      assert.ok(ratio <= (ratioMax ?? Number.POSITIVE_INFINITY), `${ratio} × the bound: ${replay}`);
      // Sixteen pieces for four: each that comes twice is 1.6 %, and lost packets make a source look dead (7 % in the
      // median of seven seeds).
      assert.ok(useless < (name.startsWith('thin') ? 0.15 : 0.03), `${useless} of the bytes were useless: ${replay}`);
      const isAsItShouldBe = name === 'corrupt' ? bans.length > 0 : name === 'stalling' || bans.length === 0;
      assert.ok(isAsItShouldBe, `banned: ${bans.join('; ') || 'nobody'}: ${replay}`);
    }
  });
}

test('the swarm finishes sooner than with rarest-first pull', () => {
  for (const name of ['base', 'x10', 'free-riders', 'wan']) {
    const ours = run(name, 1).timeMs;
    const theirs = run(name, 1, pull).timeMs;
    assert.ok(ours < theirs, `${name}, seed 1: ${ours} ms against ${theirs} ms`);
  }
});

test('on a thin line the seeder sends hardly anything twice', () => {
  const copies = [1, 2, 3, 4, 5].map((seed) => run('thin-quiet', seed).seederCopies).sort((a, b) => a - b);
  const told = `${copies.join(', ')} × the file: node test/sim/swarm/main.ts --case thin-quiet --cases`;
  assert.ok(copies[2]! <= 1.1 && copies[4]! <= 1.15, told);
});

test('a piece costs each leecher of a crowd few messages, near and far', () => {
  for (const name of ['base', 'far-200']) {
    const { messagesPerPiece } = run(name, 1);
    assert.ok(messagesPerPiece < 7, `${name}, seed 1: ${messagesPerPiece}`);
  }
});

test('CPU-bound leechers need far fewer messages', () => {
  const [bound, free] = ['cpu-base', 'base'].map((name) => run(name, 1).messagesPerPiece);
  assert.ok(bound! < 0.6 * free!, `seed 1: ${bound} against ${free}`);
});

test('the same seed gives the same run', () => {
  assert.equal(run('churn', 3), run('churn', 3));
});

test('corrupt pieces have one culprit, and it is banned by each that it cheated', () => {
  for (const ban of run('corrupt', 1).bans) assert.match(ban, /bans 1: corrupt/);
});

test.run();
