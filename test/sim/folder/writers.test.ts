// Scripted cases of files that a program is still writing.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { MINUTE_MS } from '../../../codec/time.ts';
import { GITIGNORE_DIRECTIVE } from '../../../codec/tracker/tree-rpc.ts';
import { syncFile } from '../../../daemon/folder/locks/sync-file.ts';
import { waitForFolders } from '../../../daemon/folder/service/wait.ts';
import { type Script, scripted } from './script.ts';
import { sh } from './shell.ts';

const test = suite('files that are being written');
const CONTENT = { results: 'the old text', other: 'another text' };

function play(name: string, body: (script: Script) => Promise<void>): void {
  test(name, scripted(CONTENT, body));
}

/** A program opens Ann's file, and writes this text. */
function open({ ann }: Script, path: string, text: string): void {
  ann.write({ [path]: text });
  ann.computer.fs.handle = ann.computer.fs.find(path)!;
}

async function close({ sim, ann }: Script): Promise<void> {
  ann.computer.fs.handle = null;
  await sim.pass(4_000);
}

/** Appends to Ann's file after each pause. */
async function append({ sim, ann }: Script, path: string, { count, pauseMs }: Record<'count' | 'pauseMs', number>) {
  for (let index = 0; index < count; index++) {
    await sim.pass(pauseMs);
    ann.write({ [path]: `${ann.content()[path]}.` });
  }
}

function expectPending({ ann }: Script, path: string): void {
  const { status, pending, troubles, notes } = ann.status();
  assert.equal({ status, pending, troubles }, { status: 'syncing', pending: 1, troubles: [] });
  assert.match(notes.join(), `${path} is pending`);
}

play('an emptied file waits for its writer for any time, also across a restart', async (script) => {
  const { sim, ann, bob } = script;
  open(script, 'results', '');
  await sim.pass(5_000);
  expectPending(script, 'results');
  ann.computer.kill();
  sim.nowMs += 10 * MINUTE_MS;
  ann.computer.start();
  await sim.pass(6 * MINUTE_MS);
  expectPending(script, 'results');
  ann.write({ results: 'new' });
  await close(script);
  assert.equal(
    { results: bob.content().results, archived: bob.archived(), notes: ann.status().notes },
    { results: 'new', archived: [CONTENT.results], notes: [] },
  );
});

play('a file that is emptied and closed is published', async (script) => {
  open(script, 'results', '');
  await script.sim.pass(5_000);
  await close(script);
  assert.is(script.bob.content().results, '');
});

for (const pauseMs of [500, 8_000]) {
  play(`a recording that writes every ${pauseMs} ms for 40 s is one version, and never a problem`, async (script) => {
    const { sim, ann, bob } = script;
    const statuses = new Set<string>();
    sim.onStep.add(() => statuses.add(ann.status().status));
    open(script, 'film', 'frames');
    await append(script, 'film', { count: 40_000 / pauseMs, pauseMs });
    await sim.pass(200);
    expectPending(script, 'film');
    await append(script, 'film', { count: 1, pauseMs: 1_000 });
    await close(script);
    assert.equal(
      { content: bob.content(), archived: bob.archived(), neededAttention: statuses.has('attention') },
      { content: ann.content(), archived: [], neededAttention: false },
    );
  });
}

play('a log is published after 30 quiet seconds, or five minutes after its first change', async (script) => {
  const { sim, bob } = script;
  open(script, 'log', 'line');
  await sim.pass(28_000);
  assert.is(bob.content().log, undefined);
  await sim.pass(4_000);
  assert.is(bob.content().log, 'line');
  await append(script, 'log', { count: 30, pauseMs: 10_000 });
  assert.is(bob.content().log, 'line');
  await append(script, 'log', { count: 2, pauseMs: 10_000 });
  assert.match(bob.content().log!, /^line\.{30}/);
});

play('a large log is published although it is hashed in the background', async (script) => {
  const { sim, bob } = script;
  bob.computer.kill();
  open(script, 'log', 'x'.repeat(2 ** 20 + 1));
  await append(script, 'log', { count: 16, pauseMs: 20_000 });
  assert.ok(sim.trackers.entryAt('log'));
});

play("no stage of rsync's temporary file is published, however slow it is", async (script) => {
  const { ann, bob } = script;
  open(script, '.results.k3Xa9Q', 'stage');
  await append(script, '.results.k3Xa9Q', { count: 8, pauseMs: 45_000 });
  sh(ann, 'mv .results.k3Xa9Q results');
  await close(script);
  assert.equal([bob.content(), bob.archived()], [ann.content(), [CONTENT.results]]);
});

play("where handles are hidden, only rsync's temporary file waits longer", async (script) => {
  const { sim, ann, bob } = script;
  ann.computer.fs.hidesHandles = true;
  ann.write({ '.scan.k3Xa9Q': 'stage', '.env.sample': 'sample' });
  await sim.pass(20_000);
  assert.equal(bob.content(), { ...CONTENT, '.env.sample': 'sample' });
  await sim.pass(15_000);
  assert.equal(bob.content(), ann.content());
});

for (const ending of ['part', 'crdownload']) {
  play(`an empty file waits while its .${ending} exists`, async ({ sim, ann, bob }) => {
    ann.computer.fs.hidesHandles = true;
    ann.write({ paper: '', [`paper.${ending}`]: 'pages', empty: '' });
    await sim.pass(6 * MINUTE_MS);
    assert.equal(bob.content(), { ...CONTENT, empty: '' });
    sh(ann, `mv paper.${ending} paper`);
    await sim.pass(4_000);
    assert.equal([bob.content().paper, bob.archived()], ['pages', []]);
  });
}

play('a database and an office document do not wait for their programs', async (script) => {
  const { sim, ann, bob } = script;
  for (const [path, text] of Object.entries({ db: 'SQLite format 3\0'.padEnd(512), 'new.odt': 'text' })) {
    sh(ann, 'put .~lock.new.odt#');
    open(script, path, text);
    await sim.pass(2_500);
    assert.is(bob.content()[path], text);
  }
});

play('a save of another file is as fast as without a writer', async (script) => {
  const { sim, ann, bob } = script;
  open(script, 'log', 'line');
  await sim.pass(5_000);
  ann.write({ other: 'another edit' });
  await sim.pass(250);
  assert.is(bob.content().other, 'another edit');
});

play('a log that is renamed while it is written never leaves the group', async (script) => {
  const { sim, ann, bob } = script;
  open(script, 'results', 'more text');
  sh(ann, 'mv results results.1');
  await append(script, 'results.1', { count: 6, pauseMs: 10_000 });
  assert.equal(bob.content(), CONTENT);
  await close(script);
  await sim.rest();
  assert.equal(bob.content(), ann.content());
});

play('a .gitignore that its writer has emptied releases nothing', async (script) => {
  const { sim, ann, bob } = script;
  sim.trackers.setRules([GITIGNORE_DIRECTIVE], []);
  ann.write({ '.gitignore': 'secret' });
  await sim.rest();
  ann.write({ secret: 'secret' });
  await sim.rest();
  open(script, '.gitignore', '');
  await sim.pass(MINUTE_MS);
  ann.write({ '.gitignore': 'secret\nlog' });
  await close(script);
  assert.not.ok(sim.trackers.entryAt('secret'));
  assert.equal([bob.content()['.gitignore'], ann.status().status], ['secret\nlog', 'up_to_date']);
});

const COMMANDS = {
  'mt wait': ({ sim, ann }: Script, signal: AbortSignal) => {
    const listDevices = async () => sim.trackers.devices('ann');
    const request = { userId: null, everyone: false, timeoutMs: undefined, signal, listDevices };
    return waitForFolders([ann.computer.engine!], request);
  },
  'mt unlock': ({ ann }: Script, signal: AbortSignal) => syncFile(ann.computer.engine!, 'results', 'published', signal),
};
for (const [name, command] of Object.entries(COMMANDS)) {
  play(`${name} publishes an open file, and later writes wait again`, async (script) => {
    const { sim, ann, bob } = script;
    open(script, 'results', '');
    await sim.pass(MINUTE_MS);
    let hasReturned = false;
    void command(script, new AbortController().signal).then(() => {
      hasReturned = true;
    });
    await sim.pass(3_000);
    assert.equal([hasReturned, bob.content().results], [true, '']);
    ann.write({ results: 'line' });
    await sim.pass(5_000);
    expectPending(script, 'results');
  });
}

play("the off-site copy's wait publishes the other changes, and returns without an open file", async (script) => {
  const { sim, ann, bob } = script;
  open(script, 'results', '');
  ann.write({ other: 'edited' });
  const engine = ann.computer.engine!;
  const listDevices = async () => sim.trackers.devices('ann');
  const request = { userId: null, everyone: false, timeoutMs: undefined, signal: new AbortController().signal };
  let reached: number | undefined;
  void waitForFolders([engine], { ...request, listDevices, leavesOpenFiles: true }).then((revision) => {
    reached = revision;
  });
  await sim.pass(10_000);
  assert.equal([reached, engine.view.openFiles], [sim.trackers.revision, ['results']]);
  assert.equal(bob.content(), { ...CONTENT, other: 'edited' });
});

for (const [partial, name] of Object.entries({
  'paper.x1Yz.pdf.part': 'paper.pdf',
  'data.a-B_9xyz.tar.gz.part': 'data.tar.gz',
  'paper.pdf.k3x9q1z.partial': 'paper.pdf',
  'paper.pdf.opdownload': 'paper.pdf',
  'paper.pdf.wkdownload': 'paper.pdf',
  'paper.pdf.crswap': 'paper.pdf',
})) {
  play(`a download by way of ${partial} is one version`, async ({ sim, ann, bob }) => {
    ann.write({ [name]: '', [partial]: 'pages', 'empty.pdf': '' });
    await sim.pass(MINUTE_MS);
    assert.equal(bob.content(), { ...CONTENT, 'empty.pdf': '' });
    sh(ann, `mv ${partial} ${name}`);
    await sim.pass(4_000);
    assert.equal([bob.content()[name], bob.archived()], ['pages', []]);
  });
}

play("another user's file waits for 30 quiet seconds, also if it was emptied", async (script) => {
  const { sim, ann, bob } = script;
  ann.computer.fs.hidesWriters = true;
  ann.write({ 'scan.pdf': 'page' });
  await append(script, 'scan.pdf', { count: 3, pauseMs: 20_000 });
  assert.equal(bob.content(), CONTENT);
  ann.write({ results: '' });
  await sim.pass(35_000);
  assert.equal([bob.content(), bob.archived()], [ann.content(), [CONTENT.results]]);
});

for (const [lockFile, document] of Object.entries({
  'plan.dwl': 'plan.DWG',
  'plan.dwl2': 'plan.dwg',
  'stock.laccdb': 'stock.accdb',
  'film.prlock': 'film.prproj',
  '~flyer~0kjyv(.idlk': 'Flyer.indd',
  'chair.3dm.rhl': 'chair.3dm',
  'house.pln.lck': 'house.pln',
  '~board.kicad_pcb.lck': 'board.kicad_pcb',
  'logo.afdesign~lock~': 'logo.afdesign',
})) {
  test(
    `${lockFile} stays on its computer, and holds back updates of ${document}`,
    scripted({ [document]: 'one' }, async ({ sim, ann, bob }) => {
      bob.write({ [lockFile]: 'bob' });
      ann.write({ [document]: 'two' });
      await sim.pass(10_000);
      assert.equal([ann.content(), bob.content()[document]], [{ [document]: 'two' }, 'one']);
      bob.computer.fs.remove(lockFile);
      await sim.pass(MINUTE_MS);
      assert.equal(bob.content(), ann.content());
    }),
  );
}

play('a file that the group had before its default rule keeps syncing', async ({ sim, ann, bob }) => {
  sim.trackers.setRules(['!*.dwl'], []);
  await sim.rest();
  ann.write({ 'map.dwl': 'one' });
  await sim.rest();
  sim.trackers.setRules([], ['!*.dwl']);
  await sim.rest();
  ann.write({ 'map.dwl': 'two', 'new.dwl': 'new' });
  await sim.rest();
  assert.equal(bob.content(), { ...CONTENT, 'map.dwl': 'two' });
});

play("a project's DataWeave scripts are not taken for AutoCAD's lock files", async ({ sim, ann, bob }) => {
  const scripts = { 'src/main/a.dwl': 'a', 'src/main/dw/b.dwl': 'b', 'src/test/c.dwl': 'c' };
  ann.write({ 'src/plan.dwl': 'ann', ...scripts });
  await sim.rest();
  const arrived = Object.keys(bob.content()).filter((path) => path.endsWith('.dwl'));
  assert.equal(arrived.sort(), Object.keys(scripts));
});

test.run();
