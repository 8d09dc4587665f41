import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { inLab } from '../../harness/lab.ts';
import { until } from '../../harness/until.ts';
import type { Daemon } from '../../harness/world.ts';

const FILES = 6;
/** The lease of a daemon that is gone, and the minute in which it may only be restarting. */
const LOSS_MS_MAX = 180_000;

interface Kept {
  files: number;
  state: string;
}
async function kept(daemon: Daemon): Promise<Kept> {
  return (await daemon.ok<{ kept: [Kept] }>('show_kept')).kept[0];
}

const test = suite('a keeper that is lost');

test(
  'three keepers, two copies of each file: one is killed for good, and the copies are back by themselves',
  inLab(['bob', 'cem', 'dan'], async ({ bob, cem, dan }) => {
    for (let i = 0; i < FILES; i++) await bob.ok('upload_file', bob.file(`f${i}`, 200_000).path, 'lab');
    for (const keeper of [bob, cem]) await keeper.ok('keep', 'lab', keeper.path('kept'));
    for (const keeper of [bob, cem]) await until('it has all', async () => (await kept(keeper)).files === FILES);
    await dan.ok('keep', 'lab', dan.path('kept'), '--copies', '2');
    await until('two are enough', async () => (await kept(dan)).state === 'complete');
    assert.is((await kept(dan)).files, 0);
    await bob.program.kill();
    const isBack = async () => (await kept(dan)).files === FILES;
    await until('the third has them', isBack, { timeoutMs: LOSS_MS_MAX, everyMs: 1_000 });
  }),
);

test.run();
