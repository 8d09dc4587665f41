// Stories and a few seeds of the bucket's simulation, whose oracles judge each run. `npm run sim -- bucket` runs more.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { MINUTE_MS } from '../../../codec/time.ts';
import { safety } from '../../harness/safety.ts';
import { killAtEveryStep } from './kills.ts';
import { type Action, Simulation, type Step } from './simulation.ts';

const test = suite('bucket simulation');

/** Runs steps on one path, without random faults. Each takes a second, unless it names its pause. */
function story(...steps: Step[]): Promise<Simulation> {
  const script = ['wait' as const, ...steps].map((step): Step => (typeof step === 'string' ? [step, 1_000] : step));
  return new Simulation(1, { failureRate: 0, omissionRate: 0, latencyMsMax: 5, paths: ['a'], script }).run();
}

const thenWait = (action: Action, minutes: number): Step => [action, minutes * MINUTE_MS];
const atEviction = (...actions: Action[]): Step => [
  (run) => {
    run.atEviction = () => {
      for (const action of actions) run.actions[action]();
    };
  },
  0,
];
const stored = ({ files, provider }: Simulation): string[] =>
  [...files.values()].filter((file) => provider.hasAny(file)).map(({ name }) => name);

test('a content is claimed only after the bucket has acknowledged it', async () => {
  assert.equal(stored(await story('toggleOutage', 'save', 'toggleOutage')), ['c0']);
});

test('a content that the bucket has lost is not confirmed, and is stored again', async () => {
  const run = await story('save', 'loseObject', 'free');
  assert.equal({ confirmations: run.counts.confirmations, stored: stored(run) }, { confirmations: 0, stored: ['c0'] });
});

test('an outage releases nothing and confirms nothing', async () => {
  assert.is((await story('save', 'toggleOutage', 'free')).counts.confirmations, 0);
});

test('an earlier version expires, unless a snapshot needs it', async () => {
  assert.equal(stored(await story('save', 'snapshot', 'save', 'save', 'skipMonth')), ['c0', 'c2']);
});

test('a version that the trackers have thinned expires, and a purge of its path deletes it at once', async () => {
  assert.equal(stored(await story('save', 'save', 'thin')), ['c1']);
  const { timeline } = await story('save', 'save', 'thin', 'purge');
  const deletedAt = timeline.findIndex((line) => line.includes('DELETE c0'));
  assert.ok(deletedAt > 0 && deletedAt < timeline.findIndex((line) => line.includes('the faults end')));
});

test('contents that a restore has lost never expire, and the operator can forget them', async () => {
  const lost = ['backUp', 'save', 'save', 'restore', 'skipMonth'] as const;
  assert.equal(stored(await story(...lost)), ['c0', 'c1']);
  assert.equal(stored(await story(...lost, 'forget')), []);
});

test('a content that a restore puts back into the Trash expires only once it is forgotten or deleted again', async () => {
  const revived = ['save', 'remove', 'backUp', 'saveAgain', 'free', 'restoreUntil', 'skipMonth'] as const;
  assert.equal(stored(await story(...revived)), ['c0']);
  assert.equal(stored(await story(...revived, 'forget')), []);
  assert.equal(stored(await story(...revived, 'saveAgain', 'remove')), []);
});

test('a content that is published again after an unanswered DELETE stays in the bucket', async () => {
  assert.equal(stored(await story('save', 'delayDeletion', 'purge', thenWait('saveAgain', 25))), ['c0']);
});

test('a content that is published again during its eviction stays in the bucket', async () => {
  const run = await story('save', 'remove', atEviction('saveAgain'), 'skipMonth');
  assert.equal({ evictions: run.counts.evictions, stored: stored(run) }, { evictions: 0, stored: ['c0'] });
});

test('a content that is published and deleted again during its eviction gets a new undo period', async () => {
  const expectStored = (run: Simulation): void => safety.equal(stored(run), ['c0']);
  const run = await story('save', 'remove', atEviction('saveAgain', 'remove'), thenWait('skipMonth', 1), expectStored);
  assert.equal(stored(run), []);
});

test('a store stops writing once a copy of its disk has started', async () => {
  const { timeline } = await story(thenWait('clone', 2), 'save');
  const writtenAt = timeline.findIndex((line) => line.includes('PUT c0'));
  const endedAt = timeline.findIndex((line) => line.includes('the faults end'));
  assert.ok(endedAt > 0 && writtenAt > endedAt);
});

test('a store that has taken the bucket confirms only after 21 minutes', async () => {
  const early = await story('save', 'rehearse', 'delayDeletion', 'purge', thenWait('take', 2), 'free');
  assert.is(early.counts.confirmations, 0);
  assert.is((await story('save', 'rehearse', thenWait('take', 22), 'free')).counts.confirmations, 1);
});

test('a purge deletes an upload that a power cut has interrupted', async () => {
  assert.equal(stored(await story('kill', 'save', ['powerCut', 0], 'purge')), []);
});

test('a server that is lost just after a free is restored with the freed file', async () => {
  const { counts } = await story(['save', 300], ['free', 100], 'loseServer');
  assert.equal(counts, { evictions: 0, confirmations: 1, lostServers: 1, stoppedSweeps: 0 });
});

test('a lost server loses at most the last 5 seconds', async () => {
  assert.is((await story('save', thenWait('wait', 2), ['snapshot', 5_100], 'loseServer')).counts.lostServers, 1);
});

test('while the bucket takes no segment, only the files from before are confirmed', async () => {
  assert.is((await story('save', 'toggleSegments', 'free')).counts.confirmations, 1);
  assert.is((await story('toggleSegments', 'save', 'free')).counts.confirmations, 0);
  const unnoticed = ['withholdEvents', thenWait('remove', 1), 'toggleSegments', 'saveAgain'] as const;
  assert.is((await story('save', ...unnoticed, 'free')).counts.confirmations, 0);
});

test('nothing is confirmed without an off-site copy', async () => {
  assert.is((await story('withholdCopies', 'save', 'free')).counts.confirmations, 0);
});

test('a server that has gone back to a disk image confirms, deletes and archives nothing', async () => {
  const image = ['save', 'save', 'backUp', 'save', 'save', 'save', 'startImage'] as const;
  const { counts, timeline } = await story(...image, 'free', 'purge');
  assert.is(counts.confirmations, 0);
  assert.ok(timeline.some((line) => line.includes('is opened')));
});

test('a counted content that a first listing omits is not released', async () => {
  const { timeline } = await new Simulation(212).run();
  assert.ok(timeline.some((line) => line.includes('the power is cut')));
});

test('an earlier version of which a listing finds only the marker does not hold up the report', async () => {
  const { timeline } = await new Simulation(766).run();
  assert.ok(timeline.some((line) => line.includes('+ -ABBD')));
});

test('retries of earlier versions that nobody has cause no report and no request', async () => {
  const saves = Array<Step>(5).fill('save');
  assert.equal(stored(await story('toggleMember', ...saves, 'dropVersions')), ['c4']);
});

test('the oracles hold after a kill or a power cut at a sample of the steps of a story', async () => {
  assert.ok((await killAtEveryStep(41)) >= 6);
});

test('the oracles hold in random runs, which evict and confirm', async () => {
  const runs: Simulation[] = [];
  for (let seed = 31; seed < 34; seed++) runs.push(await new Simulation(seed).run());
  assert.ok(runs.some(({ counts }) => counts.evictions > 0));
  assert.ok(runs.some(({ counts }) => counts.confirmations > 0));
});

test.run();
