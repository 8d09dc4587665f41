// npm run pictures: types the tour at real programs, and draws what the terminals showed, for docs/start/tour.md. It
// runs in a network namespace of its own.
//
//   npm run pictures                into docs/pictures/
//   npm run pictures -- /some/dir   elsewhere
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { makeFile } from '../harness/files.ts';
import { BINS, PROJECT } from '../harness/program.ts';
import { type Computer, withComputers } from '../harness/server.ts';
import { inWorld, type World } from '../harness/world.ts';
import { enterOwnNetwork } from './own-network.ts';
import { Screen } from './screen.ts';
import { toSvg } from './svg.ts';
import { COLUMNS, Terminal } from './terminal.ts';

/** Somebody at a computer. */
interface UserShell {
  readonly name: string;
  readonly hostName: string;
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
}
type Answer = readonly [question: RegExp, answer: string];

const NOT_AT_LOGIN: Answer = [/\[Y\/n\]/, 'n'];
const FILES = { 'Report.pdf': 1_240_000, 'Budget.xlsx': 49_500, 'Data/July.csv': 3_800_000 };
const folder = process.argv[2] ?? join(PROJECT, 'docs', 'pictures');

/** One picture: prompts, what was typed, what came. */
class Picture {
  readonly #screen = new Screen(COLUMNS);
  readonly #title: string;

  constructor(title: string) {
    this.#title = title;
  }

  remark(text: string): void {
    this.#screen.write(`\x1b[2m# ${text}\x1b[22m\r\n`);
  }

  begin(user: UserShell, line: string): Terminal {
    this.#screen.write(`\x1b[1m\x1b[32m${user.name}$\x1b[39m ${line}\x1b[22m\r\n`);
    return new Terminal(line, user);
  }

  /** Output, with the home directories where a reader has them. */
  show(user: UserShell, output: string): void {
    this.#screen.write(output.replaceAll(dirname(user.cwd), '/home'));
  }

  /** @returns all that the line showed. */
  async run(user: UserShell, line: string, answers: readonly Answer[] = []): Promise<string> {
    const terminal = this.begin(user, line);
    for (const [question, answer] of answers) {
      await terminal.shows(question);
      terminal.type(`${answer}\r`);
    }
    await terminal.ended();
    this.show(user, terminal.output);
    return terminal.output;
  }

  save(name: string): void {
    writeFileSync(join(folder, `${name}.svg`), toSvg(this.#screen, this.#title));
    console.log(`${name}.svg`);
  }
}

function shellAt(world: World, name: string, hostName: string, own: NodeJS.ProcessEnv): UserShell {
  const bin = join(world.dir, `bin-${name}`);
  mkdirSync(bin);
  symlinkSync(BINS.mt, join(bin, 'mt'));
  const PATH = [bin, dirname(process.execPath), world.env.PATH].join(':');
  return { name, hostName, cwd: join(world.dir, name), env: { ...world.env, ...own, PATH } };
}

function newAccount({ name }: UserShell): Answer[] {
  return [
    [/Your name here/, name],
    [/assword[^\n]*: $/, 'correct horse'],
    [/Repeat[^\n]*: $/, 'correct horse'],
  ];
}

async function drawFolder(server: UserShell, ann: UserShell, bob: UserShell, laptop: Computer): Promise<void> {
  mkdirSync(laptop.path('Team', 'Data'), { recursive: true });
  for (const [path, size] of Object.entries(FILES)) makeFile(laptop.path('Team', path), size, path);
  writeFileSync(laptop.path('Team', 'plan.txt'), 'We leave on Monday.\n');

  const start = new Picture('the server');
  await start.run(server, 'mt server start --registration invited', [NOT_AT_LOGIN]);
  await start.run(server, 'mt join', newAccount(ann));
  start.save('server');

  const group = new Picture('a folder');
  await group.run(server, 'mt create_group lab --team');
  const code = /mt1\w+/.exec(await group.run(server, 'mt invite lab --uses 10'))![0];
  group.remark('Ann logs in on her laptop with mt join and that code');
  await laptop.ok('join', code, 'ann', 'correct horse');
  await group.run(ann, 'mt sync lab ~/Team --yes');
  await laptop.ok('wait', 'lab', '--everyone');
  group.save('folder');

  const second = new Picture('a second person');
  await second.run(bob, `mt join ${code}`, [...newAccount(bob), NOT_AT_LOGIN]);
  await second.run(bob, 'mt sync lab ~/Team', [NOT_AT_LOGIN]);
  await second.run(bob, 'mt wait lab');
  await second.run(bob, 'mt ls lab');
  second.save('join');

  const undo = new Picture('undo');
  await undo.run(bob, 'echo Oops > ~/Team/plan.txt');
  await undo.run(bob, 'mt wait lab --everyone');
  await undo.run(ann, 'mt list_versions lab plan.txt');
  await undo.run(ann, 'mt restore_file lab plan.txt');
  await undo.run(bob, 'mt wait lab && cat ~/Team/plan.txt');
  undo.save('undo');

  const link = new Picture('a link');
  await link.run(ann, 'mt link lab Report.pdf');
  await link.run(ann, 'mt link lab');
  link.save('link');
}

async function drawSingleFile(ann: UserShell, bob: UserShell, laptop: Computer, eve: Computer): Promise<void> {
  const picture = new Picture('a single file');
  makeFile(laptop.path('talk.mp4'), 96_000_000, 'talk');
  await laptop.ok('create_group', 'talks');
  await new Terminal('mt join_group talks', bob).ended();
  await laptop.ok('accept_request', 'talks', 'bob');
  const { code } = await laptop.ok<{ code: string }>('invite', 'talks');
  await eve.ok('join', code, 'eve', 'correct horse');
  await picture.run(ann, 'mt upload_file talk.mp4 talks');
  await eve.ok('download_file', 'talks', 'talk.mp4', eve.home);
  picture.remark('Eve downloads it first');
  await laptop.ok('limits', '--up', '9M');
  await eve.ok('limits', '--up', '6M');
  const download = picture.begin(bob, 'mt download_file talks talk.mp4');
  await download.shows(/ [5-7]\d%.* left.*2 peers[\s\S]*MB\/s\r?\n/);
  picture.show(bob, download.output);
  picture.save('download');
  await download.ended();
  await laptop.ok('limits', '--up', '0');
}

async function drawHelp(ann: UserShell, bob: UserShell): Promise<void> {
  const doctor = new Picture('mt doctor');
  await doctor.run(ann, 'mt doctor');
  doctor.save('doctor');

  const errors = new Picture('mistakes');
  await errors.run(bob, 'mt snyc lab');
  await errors.run(bob, 'mt invite lab');
  await errors.run(bob, 'mt help NOT_OWNER');
  errors.save('errors');

  const shell = new Picture('mt shell');
  const terminal = shell.begin(ann, 'mt shell');
  await terminal.shows(/ann> /);
  await terminal.keys('list_v\t');
  await terminal.shows(/list_versions /);
  await terminal.keys('l\t');
  await terminal.shows(/lab /);
  // The candidates share no prefix, so a second Tab lists them.
  await terminal.keys('\t');
  await terminal.shows(/plan\.txt/);
  await terminal.keys('p\t');
  await terminal.shows(/lab \S*plan\.txt $/);
  await terminal.keys('\r');
  await terminal.shows(/bob[\s\S]*ann> /);
  terminal.type('quit\r');
  await terminal.ended();
  shell.show(ann, terminal.output);
  shell.save('shell');
}

const drawTeam = withComputers(async (add, world) => {
  const laptop = add('ann');
  const server = shellAt(world, 'server', 'office', add('server').env);
  const ann = shellAt(world, 'ann', 'anns-laptop', laptop.env);
  const bob = shellAt(world, 'bob', 'bobs-laptop', add('bob').env);
  await drawFolder(server, ann, bob, laptop);
  await drawSingleFile(ann, bob, laptop, add('eve'));
  await drawHelp(ann, bob);
});

const drawFailover = inWorld(
  async (world) => {
    const { ann } = await (await world.startTrackers()).people('ann');
    const user = shellAt(world, 'ann', 'office', { MT_SOCKET: ann.socket });
    const picture = new Picture('a tracker dies');
    await picture.run(user, 'mt tracker_status');
    picture.remark(`tracker ${await world.killLeader(ann)}, the leader, is killed with kill -9`);
    await picture.run(user, 'mt create_group reading');
    await picture.run(user, 'mt tracker_status');
    picture.save('trackers');
  },
  { addresses: [5353, 5354, 5355, 18_000].map((port) => ({ host: '127.0.0.1', port })) },
);

const refusal = enterOwnNetwork();
if (refusal !== null) throw new Error(refusal);
mkdirSync(folder, { recursive: true });
await drawTeam();
await drawFailover();
