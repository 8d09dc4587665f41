// Scripted cases of ordinary events: a new disk, a new installation, a withdrawn upload and renumbered photos.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { realContentOf } from '../../cluster/state/folder.ts';
import { ok } from '../../cluster/state/world.ts';
import { uploadBundle } from './bundles.ts';
import { hashOf } from './ledger.ts';
import { type Desk, type Script, scripted } from './script.ts';
import { sh } from './shell.ts';

const test = suite('everyday events');

function play(
  name: string,
  content: Record<string, string>,
  body: (script: Script) => Promise<void>,
  weight = 1,
): void {
  if (name.includes(process.env.CASE ?? '')) test(name, scripted(content, body, weight));
}

const numbers = (count: number) => Array.from({ length: count }, (_, index) => index);
const files = (count: number, text: string) => Object.fromEntries(numbers(count).map((n) => [n, `${text} ${n}`]));

function reinstall({ computer }: Desk): void {
  computer.reinstall();
  computer.start();
}

play(
  'a new installation announces the archived versions that the trackers know',
  { plan: 'one' },
  async ({ sim, ann, bob }) => {
    uploadBundle(sim, 's');
    await sim.rest();
    const bundle = sim.trackers.entryAt('s')!.hash;
    ann.write({ plan: 'two' });
    uploadBundle(sim, 's', true);
    await sim.rest();
    bob.write({ [`.mt-kept/g/${hashOf('private')}-00000000`]: 'private' });
    reinstall(bob);
    await sim.rest();
    assert.ok(sim.trackers.holdersOf('plan', hashOf('one')).includes(bob.computer));
    const claimed = bob.computer.database.prepare('SELECT lower(hex(hash)) FROM manifests WHERE claimed').pluck().all();
    assert.equal([claimed.includes(bundle), claimed.includes(hashOf('private'))], [true, false]);
  },
);

play(
  'a new installation does not thin the archived versions of different files as those of one',
  files(210, 'old'),
  async ({ sim, ann, bob, daysPass }) => {
    ann.write(files(210, 'new'));
    await sim.rest();
    reinstall(bob);
    await sim.rest();
    await daysPass(3);
    assert.is(bob.archived().length, 210);
  },
  0,
);

const PLAN = { group_id: 'g', file_name: 'plan' };
for (const command of ['stop_share', 'drop_copy'] as const) {
  for (const annIs of ['off', 'online', 'editing']) {
    play(
      `${command} of a version that nobody got leaves the file of Ann, who is ${annIs}`,
      { plan: 'one' },
      async ({ sim, ann, bob }) => {
        bob.computer.kill();
        if (annIs !== 'online') ann.computer.kill();
        if (annIs === 'editing') ann.write({ plan: 'edited' });
        const before = ann.content();
        for (const text of ['two', 'three']) sim.trackers.share('plan', realContentOf(text), true);
        await sim.rest();
        ok(
          sim.trackers.world.run('owner', command, {
            ...PLAN,
            ...(command === 'drop_copy' && { manifest_hash: realContentOf('three').manifest_hash }),
          }),
        );
        ann.computer.engine?.onGap();
        for (const { computer } of [ann, bob]) computer.start();
        await sim.rest();
        assert.equal([ann.content(), bob.content(), ann.status().status], [before, before, 'up_to_date']);
      },
    );
  }
}

const PHOTOS = 16;
const each = (count: number, command: (n: number) => string) => numbers(count).reverse().map(command).join('; ');
for (const [name, status, commands] of [
  ['each gets the next number', 'up_to_date', each(PHOTOS, (n) => `mv ${n} ${n + 1}`)],
  [
    'their order is reversed',
    'up_to_date',
    each(PHOTOS / 2, (n) => `mv ${n} t; mv ${PHOTOS - 1 - n} ${n}; mv t ${PHOTOS - 1 - n}`),
  ],
  ['each is renamed over the next', 'held', each(PHOTOS - 1, (n) => `mv ${n + 1} ${n}`)],
  ['each is rewritten beside a backup', 'held', each(PHOTOS, (n) => `mv ${n} ${n}.old; put ${n}`)],
  ['each is renumbered and overwritten', 'held', each(PHOTOS, (n) => `mv ${n} ${n + 1}; put ${n + 1}`)],
] as const) {
  play(
    `photos, ${name}: ${status}`,
    files(PHOTOS, 'photo'),
    async ({ sim, ann, bob }) => {
      for (const command of commands.split('; ')) {
        sh(bob, command);
        await sim.drain();
        sim.nowMs += 50;
      }
      // The files become quiet one after another.
      for (let count = 0; count < 60; count++) {
        sim.nowMs += 50;
        await sim.drain();
      }
      await sim.rest();
      assert.is(bob.status().status, status);
      assert.equal(ann.content(), status === 'held' ? files(PHOTOS, 'photo') : bob.content());
    },
    10,
  );
}

play('files of equal content that cannot be fetched each name themselves', {}, async ({ sim, ann, bob }) => {
  bob.computer.kill();
  ann.write({ a: 'same', '$&': 'same', b: 'same' });
  await sim.rest();
  ann.computer.kill();
  bob.computer.start();
  await sim.rest();
  const named = bob.status().troubles.map(({ file, message }) => `${file} ${message.split(' ')[0]}`);
  assert.equal(named.sort(), ['$& "$&"', 'a "a"', 'b "b"']);
});

function copyToNewDisk({ computer }: Desk): void {
  computer.kill();
  computer.setRoot(computer.fs.copy(computer.fs.root));
  // As `cp -a` sets the times last.
  computer.fs.modify(computer.fs.root, {});
  computer.start();
}

const touch = ({ computer: { fs } }: Desk) => fs.modify(fs.find('s/a')!, { mtimeMs: 1 });

for (const [mode, event] of [
  ['receive', copyToNewDisk],
  ['receive', reinstall],
  ['receive', touch],
  ['two-way', copyToNewDisk],
] as const) {
  play(`a bundle in a ${mode} folder keeps syncing after ${event.name}`, {}, async ({ sim, ann, bob }) => {
    await bob.configure({ mode });
    uploadBundle(sim, 's');
    await sim.rest();
    event(bob);
    await sim.rest();
    assert.equal([bob.status().status, sim.trackers.tree().map(({ kind }) => kind)], ['up_to_date', ['bundle']]);
    // Also if the next version is there before the scan.
    if (event !== reinstall) event(bob);
    uploadBundle(sim, 's', true);
    await sim.rest();
    assert.equal([bob.status().status, bob.content()], ['up_to_date', ann.content()]);
  });
}

play("an edit of the same size in a keeper's copied bundle stays", {}, async ({ sim, bob }) => {
  await bob.configure({ mode: 'receive' });
  uploadBundle(sim, 's');
  await sim.rest();
  const edited = bob.content()['s/a']!.toUpperCase();
  bob.write({ 's/a': edited });
  copyToNewDisk(bob);
  uploadBundle(sim, 's', true);
  await sim.rest();
  assert.equal([bob.status().status, bob.content()['s/a']], ['attention', edited]);
});

play('a round that has nothing to do leaves the status up_to_date', { plan: 'one' }, async ({ sim, bob }) => {
  const seen = new Set<string>();
  sim.onStep.add(() => bob.computer.engine!.isBusy && seen.add(bob.status().status));
  bob.computer.engine!.wake();
  await sim.rest();
  assert.equal([...seen], ['up_to_date']);
});

play(
  'the status is not up_to_date at any step between an event and the end of its work',
  files(60, 'text'),
  async ({ sim, ann, bob }) => {
    const isListed = (desk: Desk) => hashOf(desk.content()[9]!) === sim.trackers.entryAt('9')!.hash;
    const isWrong = (desk: Desk) =>
      desk.computer.running!.events.length === 0 && desk.status().status === 'up_to_date' && !isListed(desk);
    sim.onStep.add(() => assert.not.ok([ann, bob].some(isWrong)));
    for (const text of ['a', 'b', 'c']) {
      // The scan pauses among the unchanged files before it reaches the edit.
      ann.computer.running!.events.push(...numbers(60).map(String));
      ann.write({ 9: text });
      await sim.rest();
    }
    assert.is(bob.content()[9], 'c');
  },
);

test.run();
