// All trackers are lost, and their operator founds them again from a backup of yesterday. What people did since is in
// their folders, and stays.
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { inLab } from '../../harness/lab.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import type { Daemon, World } from '../../harness/world.ts';

const WAIT = { timeoutMs: 60_000, everyMs: 100 };
const test = suite('founded anew');

const at = (one: Daemon, path: string) => one.path('Team', path);

function contentOf(one: Daemon): Record<string, string> {
  const names = readdirSync(at(one, '')).filter((name) => !name.startsWith('.'));
  return Object.fromEntries(names.sort().map((name) => [name, readFileSync(at(one, name), 'utf8')]));
}

function trackerd(world: World, ...args: string[]): void {
  const { status, stderr } = spawnSync(process.execPath, [world.bins.trackerd, ...args], { env: world.env });
  assert.is(status, 0, stderr.toString());
}

test(
  'versions and files that the trackers have lost are published again; what was removed before the backup stays so',
  inLab(['alice', 'bob', 'carol'], async ({ alice, bob, carol }, world) => {
    await alice.ok('allow_edits', 'lab', 'everyone');
    for (const one of [alice, bob, carol]) await one.ok('sync', 'lab', 'Team');
    for (const name of ['plan', 'report']) writeFileSync(at(alice, name), 'one');
    writeFileSync(at(carol, 'draft'), 'old');
    const haveAll = (people: Daemon[], content: Record<string, string>) =>
      until(
        `all have ${JSON.stringify(content)}`,
        () => people.every((one) => JSON.stringify(contentOf(one)) === JSON.stringify(content)),
        WAIT,
      );
    await haveAll([alice, bob, carol], { draft: 'old', plan: 'one', report: 'one' });
    await carol.program.kill();
    rmSync(at(alice, 'draft'));
    await haveAll([alice, bob], { plan: 'one', report: 'one' });

    const dataDir = join(world.dir, 'state/mini-torrent/tracker-1');
    const backup = join(world.dir, 'backup');
    trackerd(world, 'backup', backup, '--data-dir', dataDir);
    writeFileSync(at(bob, 'plan'), 'two');
    writeFileSync(at(alice, 'new'), 'new');
    await haveAll([alice, bob], { new: 'new', plan: 'two', report: 'one' });
    await world.trackers.get(1)!.kill();
    // They do not remember it either.
    await alice.program.kill();
    rmSync(dataDir, { recursive: true });
    mkdirSync(dataDir, { mode: 0o700 });
    copyFileSync(backup, join(dataDir, 'tracker.sqlite'));
    trackerd(world, 'recover', world.trackerInfo, '1', '--data-dir', dataDir, '--yes');
    await world.startTracker(1);

    await Promise.all([alice.start(), carol.start()]);
    const now = { new: 'new', plan: 'two', report: 'one' };
    await haveAll([alice, bob, carol], now);
    const { files } = await carol.ok<{ files: { file_name: string; version: number }[] }>('list_files', 'lab');
    assert.equal(
      files.map(({ file_name, version }) => `${file_name} ${version}`),
      ['new 1', 'plan 2', 'report 1'],
    );
    safety.not(existsSync(at(carol, 'draft')));
  }),
);

test.run();
