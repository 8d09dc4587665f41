// Passwords with real programs: one that is typed as a name, weak ones at a prompt, and one that an operator has drawn.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { RunningMt, whyNoTerminal } from '../../cli/run-mt.ts';
import { BINS } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, World } from '../../harness/world.ts';

const test = suite('passwords');
const world = new World({ trackerCount: 1 });
let ann: Daemon;

test.before(async () => {
  await world.startTrackers();
  ann = await world.person('annabelle');
});
test.after(() => world.close());

async function operate(...words: string[]): Promise<string> {
  const program = world.spawn('operator', BINS.trackerd, [...words, '--json']);
  assert.is((await program.exit()).code, 0, program.stderr);
  return program.stdout;
}

/** @param dialogue each text that is awaited, and what is typed then. */
async function converse(words: string[], ...dialogue: [shown: string, typed: string][]) {
  const running = new RunningMt(words, { socket: ann.socket, terminal: true });
  for (const [shown, typed] of dialogue) {
    await running.shows(shown);
    running.type(typed);
  }
  return await running.done;
}

test('six machines that join under one new name at once all get in', async () => {
  await ann.ok('create_group', 'jobs');
  const { code } = await ann.ok<{ code: string }>('invite', 'jobs');
  const machines = await Promise.all([1, 2, 3, 4, 5, 6].map((number) => world.daemon(`node${number}`).start()));
  await Promise.all(machines.map((machine) => machine.ok('join', code, 'node', 'of all nodes')));
  assert.is((await machines[0]!.ok<{ computers: unknown[] }>('computers')).computers.length, 6);
});

test('a password that is typed as the name is stored nowhere, and its guesses are still throttled', async () => {
  const SECRET = 'Tr0ub4dor-and-3';
  const stranger = await world.daemon('stranger').start();
  await stranger.fails('BAD_CREDENTIALS', 'login', 'annabelle', 'wrong');
  await stranger.fails('BAD_CREDENTIALS', 'login', 'somebody', 'wrong');
  await until('the name has to wait', async () =>
    (await stranger.mt('login', SECRET, 'annabelle', '--json')).stdout.includes('TOO_MANY_ATTEMPTS'),
  );
  const files = readdirSync(world.dir, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const dataDir = files.find(({ name }) => name === 'tracker.sqlite')?.parentPath;
  const names = await until('the events are known to be decided', async () => {
    const events = (await operate('events', '--data-dir', dataDir!)).trim().split('\n');
    const failed = events.map((line) => JSON.parse(line)).filter(({ type }) => type === 'login_failed');
    return failed.length > 3 && failed.map(({ user_id }) => user_id as string);
  });
  assert.match([...new Set(names)].join(), /^annabelle(,unknown-[0-9a-f]{8}){2}$/);
  const holders = files.filter(({ parentPath, name }) => readFileSync(join(parentPath, name)).includes(SECRET));
  safety.equal(holders, []);
  safety.not.match(world.logs(), SECRET);
});

testOrSkip(
  test,
  'a prompt refuses a common password and the name, and a script may set them',
  whyNoTerminal,
  async () => {
    const common = await converse(
      ['create_user', 'bob'],
      ['new user bob: ', 'Password1\r'],
      ['.\r\nPassword for', '\x03'],
    );
    assert.equal(
      { exit: common.exit, saysTooCommon: common.stdout.includes('too common') },
      { exit: 130, saysTooCommon: true },
    );
    const named = await converse(
      ['change_password'],
      ['Present password: ', 'pw-annabelle\r'],
      ['New password: ', 'Annabelle\r'],
      ['.\r\nNew password: ', '\x03'],
    );
    assert.equal(
      { exit: named.exit, saysUserName: named.stdout.includes('your user name') },
      { exit: 130, saysUserName: true },
    );
    await ann.ok('create_user', 'bob', 'Password1');
  },
);

testOrSkip(test, 'a generated password is replaced at the next login at a prompt', whyNoTerminal, async () => {
  await ann.ok('invite');
  const reset = JSON.parse(await operate('users', 'reset_password', 'annabelle', '--tracker-info', world.trackerInfo));
  assert.is(reset.ended_invitations, 1);
  const logIn = (password: string, ...more: [string, string][]) =>
    converse(['login', 'annabelle'], ['Password of annabelle: ', `${password}\r`], ...more);

  await ann.ok('login', 'annabelle', reset.password);
  assert.is((await logIn(reset.password, ['New password: ', '\x03'])).exit, 130);
  const { exit, stdout } = await logIn(
    'mistyped',
    ['is wrong.\r\nPassword of annabelle: ', `${reset.password}\r`],
    ['New password: ', 'iloveyou\r'],
    ['be guessed.\r\nNew password: ', `${reset.password}\r`],
    ['Repeat the password: ', `${reset.password}\r`],
    ['were given.\r\nNew password: ', 'one of her own\r'],
    ['were given.\r\nNew password: \r\nRepeat the password: ', 'one of her own\r'],
  );
  assert.is(exit, 0, stdout);
  await ann.fails('BAD_CREDENTIALS', 'login', 'annabelle', reset.password);
  assert.is((await logIn('one of her own')).exit, 0);
});

test.run();
