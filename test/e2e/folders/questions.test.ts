// Which questions a real terminal gets with --json. One that was added to a released command would stop the scripts of
// that release.
import { stripVTControlCharacters } from 'node:util';
import * as assert from 'uvu/assert';
import { RunningMt } from '../../cli/run-mt.ts';
import { type Folder, runSideBySide, type Scene } from '../../harness/folders.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';

/** Runs the line at a terminal, and answers n. @returns its first question, or null if it has ended without one. */
async function questionOf({ world }: Scene, { member }: Folder, words: readonly string[]): Promise<string | null> {
  const mt = new RunningMt(words, { socket: member.socket, terminal: true, env: world.env });
  await until('a question or the end', () => mt.stdout.includes('(y/n)') || mt.child.exitCode !== null);
  mt.type('n\r');
  const { exit, stdout } = await mt.done;
  const question = /(\w.*?\?) \(y\/n\)/.exec(stripVTControlCharacters(stdout))?.[1] ?? null;
  assert.is(exit, question === null ? 0 : 130, stdout);
  return question;
}

runSideBySide('questions with --json', [
  {
    name: '--json skips the confirmations that were added to existing commands, but purge and rewind still ask',
    async run(scene) {
      const [a, b] = await scene.join();
      const { group } = a;
      const isLeftOut = async (question: string, folder: Folder, ...words: string[]): Promise<void> => {
        assert.is(await questionOf(scene, folder, words), question);
        assert.is(await questionOf(scene, folder, [...words, '--json']), null);
      };
      a.write({ plan: 'one', old: 'old' });
      await isLeftOut('Sync it?', a, 'sync', group, a.root);
      await a.ok('ignore', '*.tmp');
      await isLeftOut('Change the rules?', a, 'ignore', group, '*.tmp', '--remove');
      await isLeftOut('Change the rules?', a, 'ignore', group, '!keep.log');

      await a.ok('ignore', '--gitignore', 'on');
      await (await b.sync()).ok('wait');
      a.write({ '.gitignore': '.env' });
      await b.untilHas('.gitignore', '.env');
      b.write({ '.env': 'of bob' });
      await b.ok('wait');
      await a.ok('ignore', '--gitignore', 'off');
      await until('.env waits', async () => (await b.status()).waiting?.length === 1);
      await isLeftOut('Publish?', b, 'sync', group, '--confirm');
      await a.untilHas('.env', 'of bob');

      await a.ok('snapshot', 'before');
      a.write({ plan: 'two', draft: 'draft' });
      await a.ok('wait');
      a.remove('draft');
      await a.ok('wait');
      safety.is(await questionOf(scene, a, ['purge', group, 'draft', '--json']), 'Purge it?');
      safety.is(await questionOf(scene, a, ['rewind', group, '--to', 'before', '--json']), 'Rewind for every member?');
      assert.is(await questionOf(scene, a, ['sync', group, '--archive-limit', '0']), 'Set this limit?');

      await b.ok('unsync', '--yes');
      a.write({ only: 'only here' });
      await a.ok('wait');
      assert.ok(await questionOf(scene, a, ['unsync', group]));
      assert.is(await questionOf(scene, a, ['unsync', group, '--json']), null);
    },
  },
]);
