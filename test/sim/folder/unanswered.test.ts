// Scripted cases in which a commit gets no answer, and its user goes on working, or leaves the group and rejoins.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { MtError } from '../../../codec/errors.ts';
import { ok } from '../../cluster/state/world.ts';
import { uploadBundle } from './bundles.ts';
import { makeLink, standing } from './links.ts';
import { type Script, scripted } from './script.ts';
import { listing, sh } from './shell.ts';

const test = suite('unanswered commits');

function play(name: string, content: Record<string, string>, body: (script: Script) => Promise<void>): void {
  test(name, scripted(content, body));
}

/** Bob's next commit with steps loses this message, and his computer goes offline. */
async function lose({ sim, bob: { computer } }: Script, what: 'request' | 'answer'): Promise<void> {
  const { trackers } = sim;
  const { portFor } = trackers;
  let isLost = false;
  trackers.portFor = (...args) => {
    const port = portFor.apply(trackers, args);
    const commit: typeof port.commit = async (body) => {
      if (isLost || body.steps.length === 0) return port.commit(body);
      isLost = true;
      if (what === 'answer') await port.commit(body);
      computer.isOnline = false;
      throw new MtError('OUTCOME_UNKNOWN', 'lost');
    };
    return { ...port, commit };
  };
  computer.kill();
  computer.start();
  trackers.portFor = portFor;
  await sim.rest();
}

async function run({ sim, bob }: Script, commands: string): Promise<void> {
  sh(bob, commands);
  await sim.rest();
}

async function reconnect({ sim, bob: { computer } }: Script): Promise<void> {
  computer.isOnline = true;
  computer.engine!.onGap();
  await sim.rest();
}

async function rejoin(script: Script): Promise<void> {
  script.sim.trackers.remove('bob');
  script.sim.trackers.admit('bob');
  await reconnect(script);
}

for (const command of ['put n/x', 'mv d n']) {
  play(`a link does not show the directory that replaces that of "${command}"`, { 'd/x': 'x' }, async (script) => {
    await lose(script, 'answer');
    await run(script, command);
    const link = makeLink(script.sim, 'n', 'newest', true);
    await run(script, 'put private/secret; rm n; mv private n');
    await rejoin(script);
    assert.is(standing(script.sim, link), 'suspended');
  });
}

play('a bundle whose removal never arrived is fetched again after a rejoin', {}, async (script) => {
  uploadBundle(script.sim, 's');
  await lose(script, 'request');
  await run(script, 'rm s');
  await rejoin(script);
  assert.equal([listing(script.ann), listing(script.bob)], ['s/a s/b s/c/a', 's/a s/b s/c/a']);
});

play('stop_share of the only copy keeps the file', {}, async (script) => {
  const { sim, ann, bob } = script;
  ann.computer.kill();
  await run(script, 'put f');
  await lose(script, 'answer');
  bob.write({ f: 'two' });
  await sim.rest();
  bob.computer.command(async (engine) => {
    await engine.stopSharing('f');
    ok(sim.trackers.world.run('bob', 'stop_share', { group_id: 'g', file_name: 'f' }));
    sim.trackers.onChanged();
  });
  await sim.rest();
  await reconnect(script);
  assert.equal([bob.content(), sim.trackers.tree()], [{ f: 'two' }, []]);
});

for (const mode of ['two-way', 'send'] as const) {
  play(`an earlier text replaces a file that was missing at a rejoin (${mode})`, {}, async (script) => {
    const { sim, ann, bob } = script;
    for (const f of ['one', 'two']) {
      bob.write({ f });
      await sim.rest();
    }
    await bob.configure({ mode, isPaused: mode === 'two-way' });
    await run(script, 'rm f');
    await rejoin(script);
    await script.daysPass(3);
    bob.write({ f: 'one' });
    await sim.rest();
    await bob.configure({ isPaused: false });
    assert.equal([ann.content(), bob.content()], [{ f: 'one' }, { f: 'one' }]);
  });

  play(`a lost file returns in a directory that is renamed again (${mode})`, {}, async (script) => {
    const { sim, ann, bob } = script;
    ann.computer.kill();
    await bob.configure({ mode });
    await run(script, 'put d/x');
    await lose(script, 'answer');
    await run(script, 'mv d n');
    await bob.configure({ isPaused: true });
    await rejoin(script);
    await run(script, 'mv n m');
    await bob.configure({ isPaused: false });
    ann.computer.start();
    await sim.rest();
    assert.equal([listing(ann), listing(bob)], ['m/x', 'm/x']);
  });
}

play('an upload ends an earlier stop_share of a bundle', {}, async (script) => {
  const { sim, bob } = script;
  uploadBundle(sim, 's');
  await lose(script, 'answer');
  await run(script, 'put other');
  bob.computer.command(async (engine) => {
    await engine.stopSharing('s');
    await engine.share('s');
  });
  await sim.rest();
  await reconnect(script);
  assert.is(bob.computer.engine!.view.rows.get('s').state, 'synced');
});

test.run();
