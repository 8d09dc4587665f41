// What an idle daemon with a folder does, and what it still notices without an event.
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { areChangesReported, followAddressChanges } from '../../../../codec/system/network/interfaces.ts';
import { HOUR_MS } from '../../../../codec/time.ts';
import { IDLE_TICK_MS, resumeChecks, speedUpSchedules, timerDelayMs } from '../../../../daemon/base/system/ticks.ts';
import { Maintenance } from '../../../../daemon/folder/engine/round/maintenance.ts';
import { markerPath } from '../../../../daemon/folder/rules/ignore.ts';
import { privateRecordPath } from '../../../../daemon/folder/rules/private-record.ts';
import type { Folder } from '../../../../daemon/folder/service/folder.ts';
import '../../../harness/cheap-scrypt.cjs';
import { testOrSkip } from '../../../harness/skip.ts';
import { until } from '../../../harness/until.ts';
import { type LocalMember, LocalTeam } from '../../local-team.ts';

speedUpSchedules(10);
followAddressChanges(resumeChecks);
const test = suite('a quiet folder');

let team: LocalTeam;
let ann: LocalMember;
let folder: Folder;

function untilQuiet(): Promise<unknown> {
  return until('the folder is quiet', () => folder.quietRoot.confirm());
}

/** Waits for this many of the folder's ticks. */
async function passTicks(count: number): Promise<void> {
  const ticks = mock.method(folder.engine, 'onTick');
  await until('the folder has ticked', () => ticks.mock.callCount() >= count);
  ticks.mock.restore();
}

test.before(async () => {
  team = await LocalTeam.start();
  ann = await team.member('ann');
  await ann.call('create_group', { group_id: 'lab', team: true });
  mkdirSync(ann.path('top/lab'), { recursive: true });
  await ann.call('sync', { group_id: 'lab', path: ann.path('top/lab') });
  folder = ann.daemon.context.folders.of('lab')[0]!;
});
test.after.each(() => mock.restoreAll());
test.after(() => team.close());

test("neither its ticks nor the icon's polls run a round", async () => {
  await untilQuiet();
  // Later polls rely on the query of this one.
  await ann.call('list_folders', {});
  await untilQuiet();
  const wakes = mock.method(folder.engine, 'wake');
  await passTicks(3);
  const { folders } = await ann.call('relist_folders', {});
  assert.equal({ status: folders[0]!.status, rounds: wakes.mock.callCount() }, { status: 'up_to_date', rounds: 0 });
});

const whyNoReports = areChangesReported() ? null : 'this system reports no changes of its addresses';
testOrSkip(test, "all of its daemon's periodic checks share the heartbeat's timer", whyNoReports, async () => {
  // The clock's last reading and a tick's delay add up to the time of that tick.
  const readings = mock.method(performance, 'now');
  const setTimer = globalThis.setTimeout;
  let dueTimesMs: number[] = [];
  mock.method(globalThis, 'setTimeout', (run: () => void, delayMs: number, ...rest: []) => {
    if (run.name === 'runAll') dueTimesMs.push(Math.floor(readings.mock.calls.at(-1)!.result! + delayMs + 1e-6));
    return setTimer(run, delayMs, ...rest);
  });

  // Three ticks outlast the interval of each frequent check, and the first attempts see those checks slow down.
  await until('no other timer is set', async () => {
    dueTimesMs = [];
    await passTicks(3);
    return dueTimesMs.length > 0 && dueTimesMs.every((dueMs) => dueMs % timerDelayMs(IDLE_TICK_MS) === 0);
  });
});

test('a changed marker or record of private paths ends the quiet until a round has read it', async () => {
  const marker = ann.path(`top/lab/${markerPath('lab', folder.record.id)}`);
  const record = ann.path(`top/lab/${privateRecordPath('lab')}`);
  const changes = [
    () => writeFileSync(marker, readFileSync(marker)),
    () => writeFileSync(record, JSON.stringify({ folder: folder.record.id, directories: [] })),
  ];
  for (const change of changes) {
    await untilQuiet();
    change();
    assert.equal([folder.quietRoot.confirm(), folder.quietRoot.confirm()], [false, false]);
  }
});

test('the quiet ends shortly before the safety scan, so that the slower ticks do not delay it', async () => {
  await untilQuiet();
  const scans = mock.getter(Maintenance.prototype, 'isScanNear');
  folder.quietRoot.confirm();
  const maintenance = scans.mock.calls[0]!.this as Maintenance;
  assert.is(folder.engine.isQuiet, true);

  // Other periodic work must not explain the result.
  mock.getter(Maintenance.prototype, 'hasWorkSoon', () => false);
  let nowMs = performance.now();
  const clock = mock.method(performance, 'now', () => nowMs);
  const endMs = nowMs + timerDelayMs(2 * HOUR_MS);
  while (folder.engine.isQuiet && nowMs < endMs) nowMs += timerDelayMs(3 * IDLE_TICK_MS);
  const outcome = { isQuiet: folder.engine.isQuiet, isScanNear: maintenance.isScanNear };
  clock.mock.restore();
  assert.equal(outcome, { isQuiet: false, isScanNear: true });
});

test('a root that disappears without an event is noticed, and so is its return', async () => {
  await untilQuiet();
  renameSync(ann.path('top'), ann.path('away'));
  await until('the folder has failed', () => folder.view.failure);
  assert.is(folder.quietRoot.confirm(), false);
  renameSync(ann.path('away'), ann.path('top'));
  await untilQuiet();
});

test('a folder whose record of private paths cannot be written keeps its rounds', async () => {
  await untilQuiet();
  // The record's temporary file cannot replace a directory.
  mkdirSync(ann.path(`top/lab/${privateRecordPath('lab')}-new`));
  ann.write('top/lab/secret.txt', 'secret');
  await ann.call('ignore', { group_id: 'lab', add: ['secret.txt'], remove: [], local: true });
  const rounds = mock.method(folder.engine, 'onRound');
  await until('rounds go on', () => rounds.mock.callCount() > 0 && folder.engine.status(0).status === 'up_to_date');
  await passTicks(2);
  await until('no round runs', () => !folder.engine.isBusy);
  assert.is(folder.engine.isQuiet, false);
});

test.run();
