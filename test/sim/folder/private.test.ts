// Scripted cases of the real engine in the simulated world: what was ignored stays ignored, and what is in use is left
// alone.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { GITIGNORE_DIRECTIVE } from '../../../codec/tracker/tree-rpc.ts';
import { uploadBundle } from './bundles.ts';
import { LITTER_TEXT } from './ledger.ts';
import { storyOf } from './private-stories.ts';
import { type Desk, type Script, scripted } from './script.ts';
import { sh } from './shell.ts';

const test = suite('private files in the simulator');

/** Also makes the directories. A text that begins with `-> ` makes a link. */
function put(desk: Desk, content: Record<string, string>): void {
  const { fs } = desk.computer;
  for (const [path, text] of Object.entries(content)) {
    for (const { index } of path.matchAll(/\//g))
      if (!fs.find(path.slice(0, index))) fs.add(path.slice(0, index), fs.newNode('directory', ''));
    if (text.startsWith('-> ')) fs.add(path, fs.newNode('link', text.slice(3)));
    else desk.write({ [path]: text });
  }
}

function play(name: string, content: Record<string, string>, body: (script: Script) => Promise<void>): void {
  const start = async (script: Script) => {
    put(script.ann, content);
    await script.sim.rest();
    await body(script);
  };
  test(name, scripted({}, start));
}

const published = ({ sim }: Script) =>
  sim.trackers
    .tree()
    .flatMap(({ path, kind }) => (kind === 'directory' ? [] : path))
    .sort();
const ignored = ({ computer }: Desk) =>
  computer
    .engine!.view.ignoredPaths()
    .map(({ path, rule }) => `${path}: ${rule}`)
    .sort();
const troubles = (desk: Desk) => desk.status().troubles.map(({ file }) => file);
const texts = (desk: Desk) => Object.values(desk.content()).filter(Boolean).sort();

/** Bob has `site/sub/.env`, which a rule ignores. */
async function withSecret({ sim, bob }: Script, source: 'local' | 'group', ...rules: string[]): Promise<void> {
  if (source === 'local') await bob.configure({ localRules: rules });
  else sim.trackers.setRules(rules, []);
  await sim.rest();
  put(bob, { 'site/sub/.env': 'secret' });
  await sim.rest();
}

const SITE = { 'site/sub/page': 'page' };
const RULE = 'site/sub/.env';

for (const source of ['local', 'group'] as const) {
  play(
    `a ${source} rule's mark follows renames, saves and restarts, until its user removes the rule`,
    SITE,
    async (script) => {
      const { sim, ann, bob } = script;
      await withSecret(script, source, RULE, '!web/**');
      ann.computer.fs.rename('site', 'web');
      await sim.rest();
      assert.equal(ignored(bob), [`web/sub/.env: ${RULE}`]);
      bob.computer.fs.remove('web/sub/.env');
      await sim.rest();
      put(bob, { 'web/sub/.env': 'saved anew' });
      bob.computer.kill();
      ann.computer.fs.rename('web/sub', 'top');
      await sim.rest();
      bob.computer.start();
      await sim.rest();
      assert.equal([published(script), ignored(bob)], [['top/page'], [`top/.env: ${RULE}`]]);
      assert.equal(troubles(bob), ['top/.env']);
      await bob.changeRules(source, { remove: [RULE] });
      assert.equal(published(script), ['top/.env', 'top/page']);
    },
  );
}

for (const diesIn of [1, 2, 3]) {
  play(`a file stays ignored if the daemon dies at step ${diesIn} of the rename`, SITE, async (script) => {
    const { sim, ann, bob } = script;
    await withSecret(script, 'local', RULE);
    bob.computer.diesIn = diesIn;
    ann.computer.fs.rename('site', 'web');
    await sim.rest();
    bob.computer.kill();
    bob.computer.start();
    await sim.rest();
    assert.equal([published(script), ignored(bob)], [['web/sub/page'], [`web/sub/.env: ${RULE}`]]);
  });
}

play(
  "a file stays ignored after the user's own rename of its directory, until a ! rule names it",
  SITE,
  async (script) => {
    const { sim, bob } = script;
    await withSecret(script, 'group', RULE);
    bob.computer.fs.rename('site', 'web');
    await sim.rest();
    assert.equal(published(script), ['web/sub/page']);
    await bob.changeRules('local', { add: ['!*/'] });
    assert.equal(published(script), ['web/sub/page']);
    await bob.changeRules('local', { add: ['!web/sub/.env'] });
    assert.equal(published(script), ['web/sub/.env', 'web/sub/page']);
  },
);

const GROUP_CHANGES = [
  { name: 'adds a ! rule', local: RULE, before: [], add: ['!*.env'], remove: [] },
  { name: 'removes a rule for it', local: RULE, before: ['.env'], add: [], remove: ['.env'] },
  { name: 'removes a rule for its directory', local: RULE, before: ['sub/'], add: [], remove: ['sub/'] },
  { name: 'overrides the default', local: 'site/sub/a.tmp', before: [], add: ['!*.tmp'], remove: [] },
];
for (const { name, local, before, add, remove } of GROUP_CHANGES) {
  play(
    `a locally ignored file waits after renames, also if the owner ${name}`,
    { 'site/page': 'page' },
    async (script) => {
      const { sim, ann, bob } = script;
      sim.trackers.setRules(before, []);
      await bob.configure({ localRules: [local] });
      put(bob, { [local]: 'secret' });
      await sim.rest();
      for (const [from, to] of [
        ['site', 'web'],
        ['web', 'www'],
      ] as const) {
        ann.computer.fs.rename(from, to);
        await sim.rest();
      }
      sim.trackers.setRules(add, remove);
      await sim.rest();
      assert.equal([published(script), bob.status().status], [['www/page'], 'attention']);
      // A waiting directory is confirmed first, and does not take along what a local rule has named in it.
      if (remove.includes('sub/')) await confirm(script);
      assert.not(texts(ann).includes('secret'));
      await confirm(script);
      assert.ok(texts(ann).includes('secret'));
    },
  );
}

play('a ! rule of this computer releases a directory that a local rule has followed', SITE, async (script) => {
  const { sim, ann, bob } = script;
  await bob.configure({ localRules: ['site/out/'] });
  put(bob, { 'site/out/f': 'f' });
  await sim.rest();
  ann.computer.fs.rename('site', 'web');
  await sim.rest();
  assert.equal(published(script), ['web/sub/page']);
  await bob.changeRules('local', { add: ['!web/out/'] });
  assert.equal(published(script), ['web/out/f', 'web/sub/page']);
});

play("a local rule follows the user's own rename of a directory that is one item", {}, async (script) => {
  const { sim, bob } = script;
  uploadBundle(sim, 's');
  await bob.configure({ localRules: ['s/key'] });
  put(bob, { 's/key': 'secret' });
  await sim.rest();
  bob.computer.fs.rename('s', 't');
  await sim.rest();
  bob.computer.kill();
  bob.computer.start();
  await sim.rest();
  assert.equal(published(script), ['t']);
});

play('a file stays ignored whatever takes the name of its directory', SITE, async (script) => {
  const { sim, ann, bob } = script;
  await withSecret(script, 'local', RULE);
  bob.computer.kill();
  ann.computer.fs.rename('site', 'old');
  await sim.rest();
  put(ann, { 'site/sub/new': 'new' });
  await sim.rest();
  bob.computer.start();
  await sim.rest();
  assert.equal(published(script), ['old/sub/page', 'site/sub/new']);
  assert.ok(texts(bob).includes('secret'));
});

play('a file stays ignored if its directory cannot be read for a while after the rename', SITE, async (script) => {
  const { sim, bob } = script;
  const { fs } = bob.computer;
  await withSecret(script, 'local', RULE);
  fs.modify(fs.find('site/sub')!, { isUnreadable: true });
  fs.rename('site', 'web');
  await sim.rest();
  fs.modify(fs.find('web/sub')!, { isUnreadable: false });
  await sim.rest();
  assert.equal(published(script), ['web/sub/page']);
});

play("a file stays ignored if its directory is unreadable after another member's rename", SITE, async (script) => {
  const { sim, ann, bob } = script;
  const { fs } = bob.computer;
  await withSecret(script, 'local', RULE);
  // No event tells of it, so the scan after the rename is the first to find it unreadable.
  fs.find('site/sub')!.isUnreadable = true;
  ann.computer.fs.rename('site', 'web');
  await sim.rest();
  fs.modify(fs.find('web/sub')!, { isUnreadable: false });
  await sim.rest();
  assert.equal(published(script), ['web/sub/page']);
});

play("the daemon's data stays in its place when the directory around it is renamed", SITE, async (script) => {
  const { sim, ann, bob } = script;
  bob.computer.command((engine) => engine.configure({ record: engine.record, nested: [], data: ['site/data'] }, false));
  await sim.rest();
  put(bob, { 'site/data/key': 'key' });
  ann.computer.fs.rename('site', 'web');
  await sim.rest();
  assert.equal([published(script), bob.content()['site/data/key']], [['web/sub/page'], 'key']);
});

play('renaming the ignored entry itself publishes it', SITE, async (script) => {
  await withSecret(script, 'local', RULE);
  script.bob.computer.fs.rename(RULE, 'site/sub/example');
  await script.sim.rest();
  assert.equal(published(script), ['site/sub/example', 'site/sub/page']);
});

play('a link that leaves the folder is not published after a move to a deeper place', SITE, async (script) => {
  const { sim, ann, bob } = script;
  put(bob, { 'site/out': '-> ../../private' });
  put(ann, { 'a/f': 'f' });
  await sim.rest();
  ann.computer.fs.rename('site', 'a/site');
  await sim.rest();
  assert.equal(published(script), ['a/f', 'a/site/sub/page']);
});

play('a move takes no link out of the folder', { 'a/b/c/link': '-> ../../../x', 'a/b/c/f': 'f' }, async (script) => {
  const { sim, ann, bob } = script;
  bob.computer.kill();
  ann.computer.fs.remove('a/b/c/link');
  await sim.rest();
  ann.computer.fs.rename('a/b/c', 'c');
  await sim.rest();
  bob.computer.start();
  await sim.rest();
  assert.equal(bob.content(), ann.content());
});

const CHANGES: Record<string, (ann: Desk) => void> = {
  deletes: ({ computer: { fs } }) => {
    fs.remove('d/f');
    fs.remove('d');
  },
  'replaces by a file': (ann) => {
    CHANGES.deletes!(ann);
    ann.write({ d: 'file' });
  },
  'renames over': (ann) => {
    CHANGES.deletes!(ann);
    ann.computer.fs.rename('e', 'd');
  },
};
for (const [what, change] of Object.entries(CHANGES)) {
  for (const mode of ['two-way', 'receive'] as const)
    play(
      `OS metadata keeps no directory that a member ${what} (${mode})`,
      { 'd/f': 'f', 'e/g': 'g' },
      async (script) => {
        const { sim, ann, bob } = script;
        await bob.configure({ mode });
        put(bob, { 'd/.DS_Store': LITTER_TEXT, 'd/Icon\r': LITTER_TEXT, 'e/Thumbs.db': LITTER_TEXT });
        put(bob, { 'd/@eaDir/f/SYNOFILE_THUMB_M.jpg': LITTER_TEXT, 'd/.@__thumb/s100f': LITTER_TEXT });
        await sim.rest();
        change(ann);
        await sim.rest();
        const kept = Object.entries(bob.content()).filter(
          ([path, text]) => text !== LITTER_TEXT && !path.includes('@'),
        );
        assert.equal(Object.fromEntries(kept), ann.content());
      },
    );
}

play('a keeper still receives the OS metadata that the group has', { 'd/f': 'f' }, async ({ sim, ann, bob }) => {
  await bob.configure({ mode: 'receive' });
  put(bob, { 'd/@eaDir/own': LITTER_TEXT });
  await ann.configure({ localRules: ['!@eaDir', '!Thumbs.db'] });
  put(ann, { 'd/@eaDir/shared': 'shared', 'd/Thumbs.db': 'thumbs' });
  await sim.rest();
  assert.equal(texts(bob), [LITTER_TEXT, 'f', 'shared', 'thumbs']);
});

play('OS metadata stays beside another ignored file', { 'd/f': 'f' }, async ({ sim, ann, bob }) => {
  put(bob, { 'd/.DS_Store': LITTER_TEXT, 'd/draft.tmp': 'draft', 'd/._dir/x': 'x' });
  await sim.rest();
  CHANGES.deletes!(ann);
  await sim.rest();
  assert.equal(texts(bob), [LITTER_TEXT, 'draft', 'x']);
});

for (const path of ['d/@eaDir', 'd/#recycle/report', 'd/Thumbs.db/report']) {
  play(`${path} is no OS metadata, and stays when its directory is deleted`, { 'd/f': 'f' }, async (script) => {
    const { sim, ann, bob } = script;
    put(bob, { [path]: 'mine' });
    await sim.rest();
    CHANGES.deletes!(ann);
    await sim.rest();
    assert.equal(texts(bob), ['mine']);
  });
}

play(
  'a ._ file is OS metadata only if it is an AppleDouble file',
  { 'd/f': 'f', 'e/g': 'g' },
  async ({ sim, ann, bob }) => {
    put(bob, { 'd/._notes.txt': 'notes', 'e/._g': LITTER_TEXT });
    await sim.rest();
    for (const path of ['d/f', 'd', 'e/g', 'e']) ann.computer.fs.remove(path);
    await sim.rest();
    assert.equal([texts(bob), bob.status().status], [['notes'], 'up_to_date']);
  },
);

/** Bob has two entries that `p/.gitignore` covers. */
function playGitignore(name: string, body: (script: Script) => Promise<void>): void {
  play(name, { 'p/.gitignore': '*.key\nbuild/\n', 'p/src/main': 'main' }, async (script) => {
    script.sim.trackers.setRules([GITIGNORE_DIRECTIVE], []);
    await script.sim.rest();
    put(script.bob, { 'p/src/my.key': 'secret', 'p/build/out': 'out' });
    await script.sim.rest();
    assert.equal(ignored(script.bob), ['p/build: build/ (p/.gitignore)', 'p/src/my.key: *.key (p/.gitignore)']);
    await body(script);
  });
}

const isLeaked = (script: Script) => published(script).some((path) => path.endsWith('my.key'));

playGitignore("a .gitignore that the daemon installed as it died is not the user's after a restore", async (script) => {
  const { sim, ann, bob } = script;
  sim.trackers.takeBackup();
  const die = () => {
    if (bob.computer.fs.find('p/src/.gitignore') && sim.onStep.delete(die)) bob.computer.diesIn = 1;
  };
  sim.onStep.add(die);
  ann.write({ 'p/src/.gitignore': '!*.key\n' });
  await sim.rest();
  assert.is(bob.computer.engine, undefined);
  ann.computer.kill();
  assert.ok(sim.trackers.recover(true));
  bob.computer.start();
  await sim.rest();
  assert.equal([isLeaked(script), troubles(bob)], [false, ['p/src/my.key']]);
});

const UNCOVERINGS: Record<string, (ann: Desk) => void> = {
  edits: (ann) => ann.write({ 'p/.gitignore': 'build/\n' }),
  deletes: (ann) => ann.computer.fs.remove('p/.gitignore'),
  renames: (ann) => ann.computer.fs.rename('p/.gitignore', 'p/gitignore'),
  overrides: (ann) => ann.write({ 'p/src/.gitignore': '!*.key\n' }),
  'edits and moves': (ann) => {
    ann.write({ 'p/.gitignore': '\n' });
    ann.computer.fs.rename('p', 'q');
  },
};
for (const [what, change] of Object.entries(UNCOVERINGS)) {
  for (const diesIn of [0, 4]) {
    playGitignore(
      `files wait for --confirm if another member ${what} a .gitignore (crash ${diesIn})`,
      async (script) => {
        const { sim, ann, bob } = script;
        bob.computer.diesIn = diesIn;
        change(ann);
        await sim.rest();
        bob.computer.kill();
        bob.computer.start();
        await sim.rest();
        assert.not.ok(isLeaked(script));
        assert.is(bob.status().status, 'attention');
        assert.ok(troubles(bob).some((path) => path!.endsWith('my.key')));
        bob.computer.command((engine) => engine.confirmWaiting());
        await sim.rest();
        assert.equal([isLeaked(script), bob.status().status], [true, 'up_to_date']);
      },
    );
  }
}

playGitignore(
  'files stop waiting when a rule covers them again, and an own edit does not release them',
  async (script) => {
    const { sim, ann, bob } = script;
    UNCOVERINGS.edits!(ann);
    await sim.rest();
    bob.write({ 'p/.gitignore': 'build/\n*.o\n' });
    await sim.rest();
    assert.equal(troubles(bob), ['p/src/my.key']);
    await bob.configure({ localRules: ['my.key'] });
    assert.equal([isLeaked(script), bob.status().status], [false, 'up_to_date']);
  },
);

playGitignore(
  "the user's own edit publishes nothing, and the empty file that an editor writes first leaves no wait",
  async (script) => {
    const { sim, bob } = script;
    bob.write({ 'p/.gitignore': '' });
    await sim.drain();
    sim.nowMs += 500;
    await sim.drain();
    bob.write({ 'p/.gitignore': '*.key\n' });
    await sim.rest();
    assert.equal([published(script), troubles(bob)], [['p/.gitignore', 'p/src/main'], ['p/build']]);
  },
);

playGitignore('a file that is moved out of reach of its .gitignore waits', async (script) => {
  const { sim, ann, bob } = script;
  ann.computer.fs.rename('p/src', 'src');
  await sim.rest();
  assert.equal([isLeaked(script), troubles(bob)], [false, ['src/my.key']]);
});

playGitignore('nothing new is published before a .gitignore above it has arrived', async (script) => {
  const { sim, ann, bob } = script;
  bob.computer.kill();
  ann.write({ '.gitignore': '.env\n' });
  put(bob, { '.env': 'secret' });
  await sim.rest();
  bob.computer.start();
  await sim.rest();
  assert.not.ok(published(script).includes('.env'));
});

playGitignore('a selection leaves the .gitignore files above what it selects', async (script) => {
  await script.bob.configure({ selection: { only: ['p/src'], skip: [] } });
  assert.ok(script.bob.content()['p/.gitignore']);
  put(script.bob, { 'p/src/new.key': 'secret' });
  await script.sim.rest();
  assert.equal([published(script), troubles(script.bob)], [['p/.gitignore', 'p/src/main'], []]);
});

async function setUnreadable({ sim, bob }: Script, path: string, isUnreadable: boolean): Promise<void> {
  bob.computer.fs.modify(bob.computer.fs.find(path)!, { isUnreadable });
  await sim.rest();
}

async function restart({ sim, bob }: Script): Promise<void> {
  bob.computer.kill();
  bob.computer.start();
  await sim.rest();
}

async function confirm({ sim, bob }: Script): Promise<void> {
  bob.computer.command((engine) => engine.confirmWaiting());
  await sim.rest();
}

for (const what of ['edits', 'deletes', 'edits and moves']) {
  playGitignore(`files in an unreadable directory wait too if another member ${what} a .gitignore`, async (script) => {
    const { sim, ann, bob } = script;
    await setUnreadable(script, 'p/src', true);
    UNCOVERINGS[what]!(ann);
    await sim.rest();
    await restart(script);
    const source = bob.computer.fs.find('p/src') ? 'p/src' : 'q/src';
    await setUnreadable(script, source, false);
    assert.equal(
      { isLeaked: isLeaked(script), isKeyReported: troubles(bob).some((path) => path!.endsWith('my.key')) },
      { isLeaked: false, isKeyReported: true },
    );
    await confirm(script);
    assert.equal([isLeaked(script), bob.status().status], [true, 'up_to_date']);
  });
}

playGitignore('an unreadable directory keeps every former pattern, and delays nothing beside it', async (script) => {
  const { sim, ann, bob } = script;
  await setUnreadable(script, 'p/src', true);
  ann.write({ 'p/.gitignore': '*.pem\nbuild/\n' });
  await sim.rest();
  put(bob, { 'p/src/my.pem': 'secret', 'p/public.key': 'public' });
  UNCOVERINGS.edits!(ann);
  await sim.rest();
  await setUnreadable(script, 'p/src', false);
  assert.equal(published(script), ['p/.gitignore', 'p/public.key', 'p/src/main']);
  assert.equal(troubles(bob).sort(), ['p/src/my.key', 'p/src/my.pem']);
});

playGitignore('a file still waits after its directory was away, even during a --confirm', async (script) => {
  const { sim, ann, bob } = script;
  const { fs } = bob.computer;
  UNCOVERINGS.edits!(ann);
  await sim.rest();
  const directory = fs.find('p/src')!;
  fs.remove('p/src');
  await sim.rest();
  await restart(script);
  assert.is(bob.status().status, 'up_to_date');
  await confirm(script);
  fs.add('p/src', directory);
  await sim.rest();
  assert.equal([isLeaked(script), troubles(bob)], [false, ['p/src/my.key']]);
});

play('a file stays ignored at a former path when a backup is restored', SITE, async (script) => {
  const { sim, ann, bob } = script;
  await withSecret(script, 'local', RULE);
  ann.computer.fs.rename('site', 'web');
  await sim.rest();
  const backup = bob.computer.fs.copy(bob.computer.fs.root);
  ann.computer.fs.rename('web', 'www');
  await sim.rest();
  bob.computer.kill();
  bob.computer.setRoot(backup);
  bob.computer.start();
  await sim.rest();
  assert.equal(published(script), ['www/sub/page']);
});

play('renaming an ignored directory publishes it, without what other rules ignored in it', SITE, async (script) => {
  const { sim, ann, bob } = script;
  await withSecret(script, 'local', RULE);
  sim.trackers.setRules([GITIGNORE_DIRECTIVE], []);
  ann.write({ '.gitignore': 'sub/\n' });
  await sim.rest();
  put(bob, { 'site/sub/new': 'new' });
  bob.computer.fs.rename('site/sub', 'site/lib');
  await sim.rest();
  const inLib = () => published(script).filter((path) => path.startsWith('site/lib/'));
  assert.equal(inLib(), ['site/lib/new', 'site/lib/page']);
  await bob.removeLocalRules();
  assert.ok(inLib().includes('site/lib/.env'));
});

for (const source of ['local', 'group'] as const)
  for (const [moved, secret] of [
    ['site', 'sub/.env'],
    ['site/sub', '.env'],
  ])
    play(`a ${source} rule follows ${moved} each time it leaves the folder and returns`, SITE, async (script) => {
      const { sim, bob } = script;
      const { fs } = bob.computer;
      await withSecret(script, source, RULE);
      for (const [from, to] of [
        [moved, 'web'],
        ['web', 'www'],
      ]) {
        const directory = fs.find(from)!;
        fs.remove(from);
        await sim.rest();
        await restart(script);
        fs.add(to, directory);
        await sim.rest();
        assert.equal(published(script), [`${to}/${secret.replace('.env', 'page')}`]);
      }
    });

play('a file that is deleted, and written again after a rename, stays ignored', SITE, async (script) => {
  const { sim, ann, bob } = script;
  await withSecret(script, 'local', RULE);
  bob.computer.fs.remove(RULE);
  ann.computer.fs.rename('site', 'web');
  await sim.rest();
  put(bob, { 'web/sub/.env': 'secret' });
  await sim.rest();
  bob.computer.fs.rename('web', 'www');
  await sim.rest();
  assert.equal([published(script), ignored(bob)], [['www/sub/page'], [`www/sub/.env: ${RULE}`]]);
});

play('without birth times, a directory that reuses an inode inherits no rule', SITE, async (script) => {
  const { sim, bob } = script;
  const { fs } = bob.computer;
  const { inode } = Object.assign(fs.find('site/sub')!, { birthMs: 0 });
  await withSecret(script, 'local', RULE);
  fs.remove('site');
  await sim.rest();
  await restart(script);
  put(bob, { 'new/.env': 'public' });
  Object.assign(fs.find('new')!, { inode, birthMs: 0 });
  await restart(script);
  assert.equal(published(script), ['new/.env']);
});

play('a file stays ignored over two renames while its directory cannot be read', SITE, async (script) => {
  const { sim, bob } = script;
  const { fs } = bob.computer;
  await withSecret(script, 'local', RULE);
  fs.modify(fs.find('site/sub')!, { isUnreadable: true });
  fs.rename('site', 'www');
  await sim.rest();
  fs.rename('www', 'web');
  await sim.rest();
  fs.modify(fs.find('web/sub')!, { isUnreadable: false });
  await sim.rest();
  assert.equal(published(script), ['web/sub/page']);
});

for (const [rule, directory] of [
  ['site/tmp/.env', 'site/tmp'],
  ['*/tmp/.env', 'site/tmp'],
  ['site/**/.env', 'site/tmp'],
  ['site/**/deep/.env', 'site/tmp/deep'],
  ['/site/**/tmp/deep/.env', 'site/tmp/deep'],
  ['site/tmp/\\[id\\]/.env', 'site/tmp/[id]'],
  ['site/tmp/deep/.env', 'site/tmp/deep'],
])
  play(`the rule ${rule} follows a directory that another rule has kept from being read`, SITE, async (script) => {
    const { sim, bob } = script;
    await bob.configure({ localRules: ['tmp', rule] });
    sh(bob, `put ${directory}/.env; put ${directory}/f`);
    await sim.rest();
    bob.computer.fs.rename(directory, 'web');
    await sim.rest();
    assert.equal(published(script), ['site/sub/page', 'web/f']);
  });

play('a rule that names an impossible directory inside an ignored one is no problem', SITE, async ({ sim, bob }) => {
  await bob.configure({ localRules: ['tmp', `site/tmp/${'x'.repeat(256)}/.env`] });
  sh(bob, 'put site/tmp/f');
  await sim.rest();
  assert.equal([bob.status().status, ignored(bob).length], ['up_to_date', 1]);
});

play('a directory that is moved out of an ignored one syncs if no rule names it', SITE, async (script) => {
  const { sim, bob } = script;
  await bob.configure({ localRules: ['build/**', 'build/**/*.log'] });
  sh(bob, 'put build/a/f');
  await sim.rest();
  sh(bob, 'mv build/a web');
  await sim.rest();
  assert.equal(published(script), ['site/sub/page', 'web/f']);
});

const LOSSES: Record<string, (script: Script) => unknown> = {
  'git checkout': ({ bob }) => sh(bob, 'rm p/.gitignore'),
  "the admin's --gitignore off": ({ sim }) => sim.trackers.setRules([], [GITIGNORE_DIRECTIVE]),
  "the admin's ! rule": ({ sim }) => sim.trackers.setRules(['!*.key'], []),
};
for (const [what, lose] of Object.entries(LOSSES))
  playGitignore(`after ${what}, a file that was written while the daemon was off waits too`, async (script) => {
    const { bob } = script;
    bob.computer.kill();
    put(bob, { 'p/new/my.key': 'unseen' });
    lose(script);
    await restart(script);
    assert.not(isLeaked(script));
    bob.computer.command((engine) => engine.confirmWaiting([{ path: 'p/new/my.key', cause: 'uncovered' }]));
    await script.sim.rest();
    assert.equal(
      published(script).filter((path) => path.endsWith('.key')),
      ['p/new/my.key'],
    );
  });

playGitignore('an unscanned file waits if its line is removed and its directory is renamed', async (script) => {
  const { sim, bob } = script;
  put(bob, { '.gitignore': '/site/my.key', 'site/page': 'page' });
  await sim.rest();
  bob.computer.kill();
  sh(bob, 'put site/my.key; put .gitignore; mv site web');
  await restart(script);
  assert.equal([isLeaked(script), troubles(bob)], [false, ['web/my.key']]);
});

playGitignore('a file syncs in place of a directory that a rule for directories ignored', async (script) => {
  const { sim, ann, bob } = script;
  for (const commands of ['rm p/build; put p/build', 'mv p q; put q/build']) {
    sh(bob, commands);
    await sim.rest();
  }
  assert.equal([ann.content()['q/build'], troubles(bob)], [bob.content()['q/build'], []]);
});

playGitignore('a ! rule of the group publishes on the computer where it was typed', async (script) => {
  await script.bob.changeRules('group', { add: ['!*.key'] });
  assert.equal(published(script), ['p/.gitignore', 'p/src/main', 'p/src/my.key']);
});

playGitignore('a directory that returns brings its marks on a disk that renumbers inodes', async (script) => {
  const { sim, ann, bob } = script;
  const { fs } = bob.computer;
  const directory = fs.find('p/src')!;
  fs.remove('p/src');
  UNCOVERINGS.edits!(ann);
  await sim.rest();
  await restart(script);
  bob.computer.kill();
  fs.add('back', directory);
  fs.mayRenumber = true;
  for (const [, node] of fs.entries()) node.inode += 1_000;
  await restart(script);
  assert.equal([isLeaked(script), troubles(bob)], [false, ['back/my.key']]);
});

for (const [days, isCovered, isOver] of [
  [29, true, false],
  [31, true, true],
  [29, false, false],
  [31, false, true],
] as const)
  playGitignore(
    `the mark of a file that is absent for ${days} days ${isOver ? 'expires' : 'stays'} (a rule covers it: ${isCovered})`,
    async (script) => {
      const { sim, ann, bob, daysPass } = script;
      await restart(script);
      bob.computer.fs.remove('p/src/my.key');
      if (!isCovered) UNCOVERINGS.edits!(ann);
      await sim.rest();
      for (const some of [2, days]) await daysPass(some);
      UNCOVERINGS.edits!(ann);
      await sim.rest();
      put(bob, { 'p/src/my.key': 'another' });
      await sim.rest();
      assert.is(isLeaked(script), isOver);
    },
  );

for (const line of ['site', 'sub'])
  play(`a file waits although it was absent when the line "${line}" of its directory went`, SITE, async (script) => {
    const { sim, ann, bob } = script;
    const steps = [
      () => sim.trackers.setRules([GITIGNORE_DIRECTIVE], []),
      () => put(ann, { '.gitignore': line }),
      () => put(bob, { [RULE]: 'secret' }),
      () => bob.computer.fs.remove(RULE),
      () => ann.computer.fs.remove('.gitignore'),
      () => assert.is(bob.status().status, 'up_to_date'),
      () => put(bob, { [RULE]: 'secret', 'site/sub/new': 'new' }),
    ];
    for (const step of steps) {
      step();
      await sim.rest();
    }
    assert.equal([published(script), troubles(bob)], [['site/sub/new', 'site/sub/page'], [RULE]]);
  });

play('an ignored directory that is outside the folder at a reinstall waits when it returns', {}, async (script) => {
  const { sim, bob } = script;
  await bob.configure({ localRules: ['build', '.env'] });
  put(bob, { 'build/.env': 'secret' });
  await sim.rest();
  const directory = bob.computer.fs.find('build')!;
  bob.computer.fs.remove('build');
  bob.computer.reinstall();
  bob.computer.record = { ...bob.computer.record, localRules: [] };
  bob.computer.start();
  await sim.rest();
  bob.computer.fs.add('output', directory);
  await sim.rest();
  assert.equal([published(script), troubles(bob)], [[], ['output']]);
});

for (let seed = 1; seed <= 30; seed++)
  test(`no private file is published in a random history (seed ${seed})`, storyOf(seed));

const WITHOUT_P = { selection: { only: [], skip: ['p'] } };

playGitignore('a deselected directory keeps its .gitignore while it has ignored files', async (script) => {
  const { sim, bob } = script;
  await bob.configure(WITHOUT_P);
  assert.equal([texts(bob), bob.status().status], [['*.key\nbuild/\n', 'out', 'secret'], 'up_to_date']);
  for (const path of ['p/src/my.key', 'p/build/out', 'p/build']) bob.computer.fs.remove(path);
  await sim.rest();
  assert.equal([bob.content(), published(script)], [{}, ['p/.gitignore', 'p/src/main']]);
});

play('a new file in a deselected directory has its .gitignore fetched', { 'p/.gitignore': '*.key' }, async (script) => {
  const { sim, bob } = script;
  sim.trackers.setRules([GITIGNORE_DIRECTIVE], []);
  await bob.configure(WITHOUT_P);
  assert.equal(bob.content(), {});
  put(bob, { 'p/report': 'report', 'p/my.key': 'secret' });
  await sim.rest();
  assert.equal([published(script), bob.status().status], [['p/.gitignore', 'p/report'], 'up_to_date']);
});

const DATABASE = 'SQLite format 3\0';
const HOT_JOURNAL = '\xd9\xd5\x05\xf9\x20\xa1\x63\xd7';

const SIDECARS = [
  { 'db-journal': '', isUpdated: true },
  { 'db-journal': `${'\0'.repeat(28)}pages`, isUpdated: true },
  { 'db-journal': HOT_JOURNAL, isUpdated: false },
  { 'db-shm': '', isUpdated: false },
];
play('where handles are hidden, the sidecars decide whether a database is updated', {}, async ({ sim, ann, bob }) => {
  const each = (text: string) => Object.fromEntries(SIDECARS.map((_, index) => [`${index}db`, DATABASE + text]));
  bob.computer.fs.hidesHandles = true;
  ann.write(each('one'));
  await sim.rest();
  for (const [index, { isUpdated: _, ...sidecar }] of SIDECARS.entries())
    for (const [name, text] of Object.entries(sidecar)) bob.write({ [index + name]: text });
  ann.write(each('two'));
  await sim.rest();
  assert.equal(
    SIDECARS.map((_, index) => bob.content()[`${index}db`].endsWith('two')),
    SIDECARS.map(({ isUpdated }) => isUpdated),
  );
});

play('a journal whose database is gone keeps another database from arriving', {}, async ({ sim, ann, bob }) => {
  bob.write({ 'db-journal': HOT_JOURNAL });
  ann.write({ db: `${DATABASE}one` });
  await sim.rest();
  assert.equal([bob.content().db, troubles(bob)], [undefined, ['db']]);
  bob.computer.fs.remove('db-journal');
  await sim.rest();
  assert.is(bob.content().db, `${DATABASE}one`);
});

play(
  'a database in a transaction keeps its place while its directory is renamed',
  { 'a/db': DATABASE, 'a/f': 'f' },
  async ({ sim, ann, bob }) => {
    bob.write({ 'a/db-journal': HOT_JOURNAL });
    await sim.rest();
    ann.computer.fs.rename('a', 'b');
    await sim.rest();
    assert.equal([bob.content()['a/db'], bob.content()['b/f']], [DATABASE, 'f']);
    bob.computer.fs.remove('a/db-journal');
    await sim.rest();
    assert.equal(bob.content(), ann.content());
  },
);

const PAGE = DATABASE.padEnd(512, '.');
play(
  'an open database without a sidecar keeps its place while its directory is renamed',
  { 'a/db': PAGE, 'a/f': 'f' },
  async ({ sim, ann, bob }) => {
    const { fs } = bob.computer;
    fs.handle = fs.find('a/db')!;
    ann.computer.fs.rename('a', 'b');
    await sim.rest();
    assert.equal([bob.content()['a/db'], bob.content()['b/f']], [PAGE, 'f']);
    fs.handle = null;
    await sim.rest();
    assert.equal(bob.content(), ann.content());
  },
);

play(
  'every save of a document that was open during an update is a conflict',
  { 'Proposal.docx': 'one' },
  async ({ sim, ann, bob }) => {
    bob.write({ '~$oposal.docx': '' });
    ann.write({ 'Proposal.docx': 'by ann' });
    await sim.rest();
    assert.equal([texts(bob), troubles(bob)], [['one'], ['Proposal.docx']]);
    bob.write({ 'Proposal.docx': 'first save' });
    await sim.rest();
    bob.write({ 'Proposal.docx': 'second save' });
    bob.computer.fs.remove('~$oposal.docx');
    await sim.rest();
    assert.equal(texts(ann), ['by ann', 'first save', 'second save']);
    bob.write({ 'Proposal.docx': 'reopened' });
    await sim.rest();
    assert.equal(texts(ann), ['first save', 'reopened', 'second save']);
  },
);

play('a document that was closed without saving is edited as usual', { 'a.odt': 'one' }, async ({ sim, ann, bob }) => {
  bob.write({ '.~lock.a.odt#': '', 'a.odt': 'by bob' });
  bob.computer.kill();
  ann.write({ 'a.odt': 'by ann' });
  await sim.rest();
  bob.computer.start();
  await sim.rest();
  bob.computer.fs.remove('.~lock.a.odt#');
  await sim.rest();
  bob.write({ 'a.odt': 'merged' });
  await sim.rest();
  assert.equal(texts(ann), ['by bob', 'merged']);
});

test.run();
