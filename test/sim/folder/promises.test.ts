// The everyday cases of SECURITY.md's promises about folders. private.test.ts and links.test.ts have the variants.
import { suite } from 'uvu';
import { safety } from '../../harness/safety.ts';
import { makeLink, standing } from './links.ts';
import { scripted } from './script.ts';
import { listing, sh } from './shell.ts';

const test = suite('promises about folders');

test(
  "an ignored file is not published when another member renames its directory out of the rule's reach",
  scripted({}, async ({ sim, ann, bob }) => {
    await bob.configure({ localRules: ['site/secret'] });
    sh(bob, 'put site/page; put site/secret');
    await sim.rest();
    sh(ann, 'mv site web');
    await sim.rest();
    safety.equal([listing(ann), listing(bob)], ['web/page', 'web/page web/secret']);
  }),
);

test(
  'a symlink is published only if it stays inside the folder',
  scripted({ plan: 'plan' }, async ({ sim, bob }) => {
    const { fs } = bob.computer;
    for (const [name, target] of Object.entries({ inside: 'plan', above: '../private', absolute: '/private' }))
      fs.add(name, fs.newNode('link', target));
    await sim.rest();
    safety.equal(
      sim.trackers
        .tree()
        .map(({ path }) => path)
        .sort(),
      ['inside', 'plan'],
    );
  }),
);

test(
  'a link stops when another directory replaces its own',
  scripted({}, async ({ sim, ann }) => {
    sh(ann, 'put out/a; put private/a');
    await sim.rest();
    const links = [makeLink(sim, 'out', 'newest'), makeLink(sim, 'out', 'newest', true)];
    sh(ann, 'rm out; mv private out');
    await sim.settle();
    safety.equal(
      links.map((id) => standing(sim, id)),
      ['ended', 'suspended'],
    );
  }),
);

test.run();
