// A differential test: the released programs replay random logs, and must find the same outcomes and the same state as
// this code.
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { BINS } from '../../harness/program.ts';
import { RELEASES, unpackRelease } from '../../harness/release.ts';
import { SEED } from '../../harness/seed.ts';
import { batchesOf } from '../publisher.ts';
import { TestFolder } from '../state/folder.ts';
import { RandomLog } from '../state/random-log.ts';
import { releasedHashOf } from '../state/released-form.ts';
import { closeState, StateWorld } from '../state/world.ts';
import { storeLog } from './stored-log.ts';

const SEEDS = Number(process.env.SEEDS ?? 2);
/** Beyond 8,192, rules 3 forget events. Beyond 100,000 they forget versions, and beyond 500,000 spans: SAVES=520000. */
const SAVES = Number(process.env.SAVES ?? 9_000);
const dir = mkdtempSync(join(tmpdir(), 'mt-replay-'));
const programs = RELEASES.map((version) => unpackRelease(version, dir).trackerd);
const test = suite(`released programs replay the same (SEED=${SEED})`);
test.after(() => rmSync(dir, { recursive: true }));

async function output(bin: string, ...args: string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [bin, ...args, '--json'], { maxBuffer: 1 << 30 })).stdout;
}

async function eventsBy(bin: string, dataDir: string): Promise<object[]> {
  const lines = (await output(bin, 'events', '--data-dir', dataDir)).trim().split('\n');
  return lines.map((line) => JSON.parse(line));
}

/** With the latest release that has this form of the hash, since the hash covers the wording of stored refusals. */
async function compareStates(world: StateWorld, dataDir: string): Promise<void> {
  const replayBy = async (bin: string) => JSON.parse(await output(bin, 'replay', '--data-dir', dataDir));
  const isOldForm = world.state.version <= 3;
  const { index, state_hash } = await replayBy(isOldForm ? programs[2]! : programs.at(-1)!);
  const ours = isOldForm ? releasedHashOf(world.state) : (await replayBy(BINS.trackerd)).state_hash;
  assert.equal([index, state_hash], [world.index, ours], dataDir);
  closeState(world.state);
}

for (const [position, version] of RELEASES.entries()) {
  const trackerd = programs[position]!;
  const newest = position + 1;

  test(`${version} and this build replay random commands to the same events and state`, async () => {
    for (let seed = SEED * 1_000; seed < SEED * 1_000 + SEEDS; seed++) {
      const log = new RandomLog(seed);
      for (let rules = 1; rules <= newest; rules++) {
        if (rules > 1) log.world.runCluster('upgrade', { version: rules });
        for (let left = rules === newest ? 600 : log.random.int(0, 60); left > 0; left--) log.step();
      }
      const dataDir = storeLog(log.world.log, join(dir, `${version} seed ${seed}`));
      const [theirs, ours] = await Promise.all([eventsBy(trackerd, dataDir), eventsBy(BINS.trackerd, dataDir)]);
      assert.is(ours.length, theirs.length, dataDir);
      // Later releases have added fields.
      for (const [at, event] of theirs.entries()) assert.equal(ours[at], { ...ours[at], ...event }, dataDir);
      await compareStates(log.world, dataDir);
    }
  });

  if (newest !== 3) continue;
  test(`${version} and this build reach the same state at the limits by count`, async () => {
    const world = StateWorld.ofToday(newest).people('ann').group('g', 'ann');
    const ann = new TestFolder(world, 'ann');
    const fileCount = Math.ceil(SAVES / 3_000) * 100;
    for (const batch of batchesOf(0, SAVES, Math.min(fileCount, 1_000))) {
      ann.pull();
      world.at += 60_000;
      ann.commit(batch.map((save) => ann.putAsPulled(`d${save % 10}/f${save % fileCount}`, String(save))));
    }
    await compareStates(world, storeLog(world.log, join(dir, 'limits')));
  });
}

test.run();
