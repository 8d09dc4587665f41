// Scripted cases for the facts on which an archived file is deleted, or confirmed to a computer that then deletes its
// own.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { errno, type Node } from './file-system.ts';
import { hashOf } from './ledger.ts';
import { removePath } from './people.ts';
import { type Desk, type Script, scripted } from './script.ts';

const test = suite('destroyer');

/** Ann has replaced the text `old` of `f`, which is `node` in Bob's archive. */
function play(name: string, body: (script: Script & { node: Node }) => Promise<void>): void {
  const run = scripted({ f: 'old', g: 'other' }, async (script) => {
    await write(script, { f: 'new' });
    await body({ ...script, node: script.bob.archivedNodes()[0]! });
  });
  test(name, run);
}

async function write({ sim, ann }: Script, content: Record<string, string>): Promise<void> {
  ann.write(content);
  await sim.rest();
}

/** Acts once, after the first line of the trace that matches. */
function after({ sim }: Script, pattern: RegExp, act: () => void): void {
  const { trace } = sim;
  sim.trace = (line) => {
    trace.call(sim, line);
    if (!pattern.test(line)) return;
    sim.trace = trace;
    act();
  };
}

function confirms({ computer }: Desk, text: string): boolean {
  return computer.engine!.confirm([{ hash: hashOf(text), path: null }])[0] === true;
}

function restart({ computer }: Desk): void {
  computer.kill();
  computer.start();
}

play('a file that a program opens while the log is asked stays', async (script) => {
  const { bob, node, daysPass } = script;
  after(script, /bob commits .* evicts 1/, () => {
    bob.computer.fs.handle = node;
  });
  await daysPass(31);
  assert.equal(bob.archived(), ['old']);
});

play('a file that cannot be deleted is tried again', async ({ bob, daysPass }) => {
  const { disk } = bob.computer.running!;
  const { unlink } = disk;
  disk.unlink = (path) => {
    throw errno('EIO', path);
  };
  await daysPass(31);
  assert.equal(bob.archived(), ['old']);
  disk.unlink = unlink;
  await daysPass(1);
  assert.equal(bob.archived(), []);
});

play('a purge does not delete what a program has written to an archived file', async ({ sim, bob, node }) => {
  bob.computer.fs.modify(node, { text: 'late', mtimeMs: sim.tick() });
  assert.ok(removePath(sim, 'f') && sim.purges.purge('f'));
  await sim.rest();
  assert.equal([Object.values(bob.content()).sort(), bob.archived()], [['late', 'other'], []]);
});

for (const trouble of ['is open for writing', 'cannot be read', 'changes']) {
  play(`a file is no duplicate of one that ${trouble}`, async (script) => {
    const { sim, bob, node } = script;
    const { fs } = bob.computer;
    await write(script, { g: 'old' });
    const twin = fs.find('g')!;
    if (trouble === 'is open for writing') fs.handle = twin;
    const port = bob.computer.running!.disk;
    const { openHandles } = port;
    // The collection has checked both files, and looks for their writers.
    port.openHandles = () => {
      const isVerified = !sim.lines.at(-1)!.includes('bob: rename') && bob.computer.engine!.view.isReported;
      if (trouble === 'changes' && twin.text === 'old' && fs.find('g') !== twin && isVerified)
        fs.modify(twin, { text: 'late', mtimeMs: sim.tick() });
      return openHandles.call(port);
    };
    if (trouble === 'cannot be read')
      after(script, /bob: rename \S+ g$/, () => fs.modify(twin, { isUnreadable: true }));
    await write(script, { g: 'newer' });
    assert.ok(bob.archivedNodes().includes(node));
  });
}

play('of two equal files, the one that stays is kept as long as the later one would be', async (script) => {
  const { bob, daysPass } = script;
  await daysPass(20);
  await write(script, { g: 'old' });
  await write(script, { g: 'newer' });
  script.sim.trackers.forgetVersions();
  assert.equal(bob.archived(), ['old', 'other']);
  await daysPass(20);
  assert.equal(bob.archived(), ['old', 'other']);
});

/** Only its age may remove a content that the group does not know, and perhaps never had. */
async function outlastsLimit({ sim, bob }: Script, text: string): Promise<void> {
  sim.trackers.forgetVersions();
  await bob.limitArchive();
  assert.ok(bob.archived().includes(text));
}

play('a limit spares a version that a restore has lost', async (script) => {
  const { sim } = script;
  sim.trackers.takeBackup();
  for (const f of ['lost', 'newest']) await write(script, { f });
  assert.ok(sim.trackers.recover(true));
  await sim.rest();
  await outlastsLimit(script, 'lost');
});

play('a limit spares a change that was undone, also as the duplicate of a later version', async (script) => {
  const { sim, bob } = script;
  sim.trackers.setRole('bob', 'reader');
  await sim.rest();
  bob.write({ f: 'undone' });
  await sim.rest();
  bob.computer.command((engine) => engine.guard('undo'));
  await sim.rest();
  for (const g of ['undone', 'newer']) await write(script, { g });
  await outlastsLimit(script, 'undone');
});

play('a file without a row outlasts a limit, also if a backup program has linked it', async (script) => {
  const { bob } = script;
  const { fs } = bob.computer;
  const name = `.mt-kept/g/${hashOf('found')}-01234567`;
  bob.write({ [name]: 'found' });
  fs.add('.mt-kept/backup', fs.find(name)!);
  restart(bob);
  await script.sim.rest();
  await outlastsLimit(script, 'found');
});

/** Bob's daemon finds other bytes in its archive under the hash of `text`, and cannot read beyond their start. */
async function findUnverifiable({ sim, bob }: Script, text: string): Promise<void> {
  const name = `.mt-kept/g/${hashOf(text)}-01234567`;
  bob.write({ [name]: 'other bytes' });
  restart(bob);
  const { disk } = bob.computer.running!;
  const read = disk.read.bind(disk);
  disk.readHead = (path, size) => read(path).subarray(0, size);
  disk.read = (path) => {
    if (path === name) throw errno('EIO', path);
    return read(path);
  };
  await sim.rest();
}

play('a file that is not verified neither has nor is a duplicate', async (script) => {
  await findUnverifiable(script, 'old');
  assert.equal(script.bob.archived(), ['old', 'other bytes']);
});

play('an archived file is confirmed only while it is verified and readable', async (script) => {
  const { bob, node } = script;
  await findUnverifiable(script, 'claimed');
  assert.equal([confirms(bob, 'old'), confirms(bob, 'claimed')], [true, false]);
  node.isUnreadable = true;
  assert.not(confirms(bob, 'old'));
});

play('a folder confirms nothing before its first scan', async ({ sim, bob }) => {
  restart(bob);
  assert.not(confirms(bob, 'new'));
  await sim.rest();
  assert.ok(confirms(bob, 'new'));
});

test.run();
