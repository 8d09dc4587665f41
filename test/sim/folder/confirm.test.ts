// Scripted cases of the real engine: when a folder confirms its copy to another daemon, which then deletes its own.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { hashOf } from './ledger.ts';
import { type Desk, type Script, scripted } from './script.ts';

const test = suite('confirming');

const confirms = ({ computer }: Desk, path: string | null = 'video/film'): boolean =>
  computer.engine!.confirm([{ hash: hashOf('frames'), path }])[0] === true;

function play(name: string, body: (script: Script) => Promise<void>): void {
  const confirmingAtFirst = (script: Script) => {
    assert.ok(confirms(script.bob));
    return body(script);
  };
  test(name, scripted({ 'video/film': 'frames', top: 'text' }, confirmingAtFirst));
}

for (const [what, change, expected] of [
  ['a keeper confirms', { mode: 'receive' }, true],
  ['a watch confirms nothing', { mode: 'send' }, false],
  ['an ended folder confirms nothing', { isActive: false }, false],
  ['a paused folder confirms nothing', { isPaused: true }, false],
] as const) {
  play(what, async ({ bob }) => {
    await bob.configure(change);
    assert.equal([confirms(bob), confirms(bob, null)], [expected, expected]);
  });
}

play('a file at another path confirms nothing', async ({ bob }) => {
  assert.equal([confirms(bob, 'top'), confirms(bob, 'elsewhere'), confirms(bob, null)], [false, false, true]);
});

play('the archive confirms for any path', async ({ sim, ann, bob }) => {
  ann.write({ 'video/film': 'other frames' });
  await sim.rest();
  assert.equal([confirms(bob), confirms(bob, 'elsewhere')], [true, true]);
});

play('a file that changed since the last scan confirms nothing', async ({ bob }) => {
  bob.write({ 'video/film': 'edited' });
  assert.not(confirms(bob));
});

play('a folder without its marker confirms nothing', async ({ bob }) => {
  const { fs } = bob.computer;
  const [marker] = fs.entries().find(([path]) => path.includes('/.folder-'))!;
  fs.rename(marker, 'was the marker');
  assert.not(confirms(bob));
});

play('a folder does not confirm a content while it evicts it', async ({ sim, bob }) => {
  const seen: unknown[] = [];
  const trace = sim.trace.bind(sim);
  sim.trace = (line) => {
    trace(line);
    if (/bob commits .* evicts 1/.test(line)) seen.push([bob.content()['video/film'], confirms(bob)]);
  };
  await bob.configure({ selection: { only: [], skip: ['video'] } });
  assert.equal([seen, bob.content()], [[['frames', false]], { top: 'text' }]);
});

test.run();
