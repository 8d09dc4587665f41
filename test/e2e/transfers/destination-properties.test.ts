// A seeded mix of the group's changes, the user's edits, several destinations and daemons, and interruptions, with the
// real programs on several file systems. The oracles are the guarantees in docs/reference/downloads.md.
//
//   SEED=7 STEPS=200 CASE=tmpfs npx node test/e2e/transfers/destination-properties.test.ts

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import * as assert from 'uvu/assert';
import { contentOf, type Folder, runSideBySide, type Scene } from '../../harness/folders.ts';
import {
  mountRefusal,
  whyNoDisk,
  whyNoUnmappableDisk,
  withBindfs,
  withForeignDisk,
  withMount,
} from '../../harness/mount.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import type { Daemon } from '../../harness/world.ts';
import { seededRandom } from '../../sim/swarm/clock.ts';

const SEED = Number(process.env.SEED ?? 1);
const STEPS = Number(process.env.STEPS ?? 60);
/** Some are below others, so that entries change their kinds. */
const PATHS = ['a', 'b', 'c', 'c/d', 'c/e', 'f/g', 'f/g/h', 'f/i'];
/** Too large for a batch. */
const LARGE_BYTES = 1_100_000;

/** By path, a file's label or `-> target`. Every label is unique, and the user's begin with `mine`. */
type Files = Record<string, string>;

interface Disk {
  readonly hasModes: boolean;
  readonly hasSymlinks: boolean;
}

interface Place {
  readonly root: string;
  readonly isSnapshot: boolean;
  /** It gets `item`, a bundle with the regular files of `set`. */
  readonly isBundle: boolean;
  /** The daemons that download there. */
  readonly daemons: readonly Daemon[];
  /** The user's labels that must exist, in place or set aside. */
  readonly mine: Set<string>;
}

function filesIn(root: string): Files {
  const entries = fs.existsSync(root) ? Object.entries(contentOf(root)) : [];
  const files = entries.filter(([path, text]) => text !== null && !/^\.(DS_Store|fuse_hidden)/.test(basename(path)));
  return Object.fromEntries(files.map(([path, text]) => [path, text!.trimEnd()]));
}

const overlap = (a: string, b: string): boolean => `${a}/`.startsWith(`${b}/`) || `${b}/`.startsWith(`${a}/`);

/** Frees a path, and makes its directories. @returns the absolute path. */
function clear(root: string, path: string): string {
  for (const other of Object.keys(filesIn(root))) if (overlap(path, other)) fs.unlinkSync(join(root, other));
  fs.rmSync(join(root, path), { recursive: true, force: true });
  fs.mkdirSync(dirname(join(root, path)), { recursive: true });
  return join(root, path);
}

class Simulation {
  readonly trace: string[] = [];
  readonly #random: () => number;
  readonly #source: Folder;
  readonly #keeper: Folder;
  readonly #disk: Disk;
  readonly #snapshots: Files[] = [];
  #bundleCount = 0;

  constructor(seed: number, { source, keeper }: { source: Folder; keeper: Folder }, disk: Disk) {
    this.#random = seededRandom(seed);
    this.#source = source;
    this.#keeper = keeper;
    this.#disk = disk;
  }

  async run(places: readonly Place[]): Promise<void> {
    await this.#changeGroup();
    for (const { root, isBundle } of places) if (isBundle) fs.mkdirSync(root);
    // Each daemon of a shared snapshot needs its record.
    for (const place of places) for (const daemon of place.daemons) await daemon.ok(...this.#words(place, 0));

    for (let step = 0; step < STEPS; step++) {
      const place = this.#pick(places);
      const draw = this.#random();
      if (draw < 0.2) await this.#changeGroup();
      else if (draw < 0.5) this.#edit(place);
      else if (draw < 0.6) await this.#interrupt(place);
      else if (draw < 0.66) await this.#race(places);
      else await this.#download(place, this.#pick(place.daemons), this.#random() < 0.4);
      this.#requireNothingLost(place);
    }
    for (const place of places) await this.#download(place, place.daemons[0]!, true);
  }

  #pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.#random() * items.length)]!;
  }

  async #changeGroup(): Promise<void> {
    const root = this.#source.path('set');
    for (let count = 0; count < 3; count++) {
      const path = this.#pick(PATHS);
      const from = this.#pick(Object.keys(filesIn(root)));
      const action = this.#pick(['small', 'small', 'large', 'link', 'remove', 'rename']);
      const label = `theirs-${this.trace.push(`group: ${action} ${path} (${from})`)}`;
      const target = clear(root, path);
      if (action === 'link') fs.symlinkSync(label, target);
      else if (action === 'rename' && from !== 'constant' && !overlap(from, path))
        fs.renameSync(join(root, from), target);
      else if (action !== 'remove')
        fs.writeFileSync(target, label.padEnd(action === 'large' ? LARGE_BYTES : 12), {
          mode: this.#pick([0o644, 0o755]),
        });
    }
    await this.#publishBundle();
    await this.#source.ok('wait');
    await this.#source.ok('snapshot', `s${this.#snapshots.length}`);
    await this.#keeper.ok('wait');
    const storable = Object.entries(filesIn(root)).filter(
      ([, text]) => this.#disk.hasSymlinks || !text.startsWith('->'),
    );
    this.#snapshots.push(Object.fromEntries(storable));
  }

  get #bundleRoot(): string {
    return `${this.#source.root}-bundles/${this.#bundleCount}/item`;
  }

  async #publishBundle(): Promise<void> {
    const { member, group } = this.#source;
    this.#bundleCount++;
    const filter = (path: string): boolean => !fs.lstatSync(path).isSymbolicLink();
    fs.cpSync(this.#source.path('set'), this.#bundleRoot, { recursive: true, filter });
    await member.ok('upload_file', this.#bundleRoot, group, '--force');
  }

  #edit(place: Place): void {
    const root = filesRootOf(place);
    const path = this.#pick(PATHS);
    const absolute = join(root, path);
    const action = this.#pick(['write', 'write', 'overwrite', 'overwrite', 'delete', 'chmod', 'browse', 'restore']);
    const label = `mine-${this.trace.push(`user: ${action} ${absolute}`)}`;
    const before = filesIn(root);
    const isFile = before[path]?.startsWith('theirs');

    if (action === 'write') {
      for (const [other, text] of Object.entries(before)) if (overlap(path, other)) place.mine.delete(text);
      // Each directory that the user makes keeps a file, because the model has no empty ones.
      fs.writeFileSync(clear(root, path), label);
      place.mine.add(label);
    } else if (action === 'restore') {
      execFileSync('cp', ['-a', place.root, `${place.root}-cache`]);
      // FUSE cannot remove a directory while a daemon serves one of its files.
      fs.renameSync(place.root, `${place.root}-before-${label}`);
      fs.renameSync(`${place.root}-cache`, place.root);
    } else if (action === 'overwrite' && isFile) {
      // The inode, the size and the mtime stay.
      execFileSync('touch', ['-r', absolute, `${place.root}-stamp`]);
      fs.writeFileSync(absolute, label.padEnd(12), { flag: 'r+' });
      execFileSync('touch', ['-r', `${place.root}-stamp`, absolute]);
      place.mine.add(label);
    } else if (action === 'delete' && isFile) fs.unlinkSync(absolute);
    else if (action === 'chmod' && isFile) fs.chmodSync(absolute, fs.statSync(absolute).mode & 0o700);
    else if (action === 'browse') fs.writeFileSync(join(isFile ? dirname(absolute) : root, '.DS_Store'), 'view');
  }

  #words({ root, isSnapshot, isBundle, daemons }: Place, version = this.#snapshots.length - 1): string[] {
    // A bundle's hash covers its modes. On a disk without them, a second daemon refuses it as an unknown content.
    const exclusion = this.#disk.hasModes ? [] : ['--exclude', 'item'];
    if (isSnapshot) return ['download_snapshot', this.#source.group, `s${version}`, root, ...exclusion, '--update'];
    const words = ['download_file', this.#source.group, isBundle ? 'item/' : 'set/', root, '--update'];
    return isBundle || daemons.length > 1 ? [...words, '-T'] : words;
  }

  async #download(place: Place, daemon: Daemon, force: boolean): Promise<void> {
    const version = place.isSnapshot ? this.#pick([...this.#snapshots.keys()].slice(-3)) : this.#snapshots.length - 1;
    const root = filesRootOf(place);
    const wanted = place.isBundle ? filesIn(this.#bundleRoot) : this.#snapshots[version]!;
    const before = filesIn(root);
    const isInTheWay = (path: string): boolean =>
      place.isSnapshot ||
      Object.keys(wanted).some((other) => overlap(path, other)) ||
      Object.entries(contentOf(place.isBundle ? this.#bundleRoot : this.#source.path('set'))).some(
        ([other, text]) => other.startsWith(`${path}/`) || (other === path && text === null),
      );
    const changes = Object.keys(before).filter((path) => before[path]!.startsWith('mine') && isInTheWay(path));
    const isPrivate = (path: string): boolean => (fs.lstatSync(join(root, path)).mode & 0o077) === 0;
    const privateFiles = this.#disk.hasModes ? Object.keys(before).filter(isPrivate) : [];

    const words = [...this.#words(place, version), ...(force ? ['--force'] : [])];
    const deletes = !place.isSnapshot && this.#random() < 0.4;
    if (deletes) words.push('--delete');
    if (!place.isSnapshot && this.#random() < 0.3) words.push('--detach');
    const { code, stdout } = await daemon.mt(...words, '--json');
    if (words.includes('--detach')) await downloadsEnded(daemon);
    this.trace.push(`${daemon.name}: ${words.join(' ')}: ${code} ${stdout.trim()}`);
    this.#requireNothingLost(place);
    assert.is(code, changes.length > 0 && !force ? 10 : 0, 'exactly the changes of the user are refused');
    if (code === 10) {
      const named: string[] = JSON.parse(stdout).error.message.split(': ').at(-1).replaceAll('set/', '').split(', ');
      assert.ok(
        changes.every((path) => named.some((name) => overlap(name, path))),
        'every change is named',
      );
      assert.ok(
        named.every((name) => changes.some((path) => overlap(name, path))),
        'only changes are named',
      );
      if (place.isSnapshot) safety.equal(filesIn(root), before, 'a refused snapshot changes nothing');
      return;
    }

    const staying = Object.entries(before).filter(([path]) => !isInTheWay(path) && !/\.part$|\.mt-tmp/.test(path));
    const after = filesIn(root);
    const remaining = staying.filter(([path, text]) => !deletes || text.startsWith('mine') || path in after);
    safety.equal(after, { ...Object.fromEntries(remaining), ...wanted });
    const stale = remaining.filter(([, text]) => !text.startsWith('mine')).map(([path]) => path);
    const { kept_in, leftovers = [], up_to_date, state } = JSON.parse(stdout);
    safety.equal(
      stale.filter((path) => up_to_date || !leftovers.includes(path)),
      [],
      'every stale file is named',
    );
    if (deletes && state === 'complete' && place.daemons.length === 1)
      assert.equal(stale, [], '--delete removes what this daemon wrote');
    assert.equal(
      fs.readdirSync(place.root).filter((name) => name.startsWith('.mt-')),
      [],
    );
    assert.is(kept_in !== undefined, changes.length > 0, 'only changes are set aside');
    for (const path of changes) safety.is(filesIn(filesRootOf({ ...place, root: kept_in }))[path], before[path]);
    for (const path of privateFiles)
      if (wanted[path]?.startsWith('theirs')) safety.ok(isPrivate(path), `${path} is private`);
    if (place.isSnapshot) await daemon.ok(...this.#words(place, version).with(-1, '--check'));
  }

  /** Kills the daemon after some of a run's changes to the directory, and repeats the command. */
  async #interrupt(place: Place): Promise<void> {
    const daemon = this.#pick(place.daemons);
    let eventsLeft = this.#pick([1, 3, 6, 8, 10]);
    this.trace.push(`${daemon.name}: killed in ${place.root} after ${eventsLeft} events`);
    const reached = Promise.withResolvers<void>();
    const onEvent = (): void => {
      if (--eventsLeft === 0) reached.resolve();
    };
    const watchers = [...new Set([place.root, filesRootOf(place)])].map((path) => fs.watch(path, onEvent));
    const running = daemon.mt(...this.#words(place), '--force');
    await Promise.race([running, reached.promise]);
    await daemon.program.kill();
    for (const watcher of watchers) watcher.close();
    await running;

    await daemon.start();
    await downloadsEnded(daemon);
    // A kill between creating a part file and recording its download leaves the empty file, as the manual says.
    for (const [path, text] of Object.entries(filesIn(place.root)))
      if (!place.isSnapshot && path.endsWith('.part') && text === '') fs.rmSync(join(place.root, path));
    await this.#download(place, daemon, true);
  }

  /** Runs every daemon in all its places at once. Two snapshots in one directory must not mix. */
  async #race(places: readonly Place[]): Promise<void> {
    this.trace.push('all at once');
    const versions = [this.#snapshots.length - 1, Math.max(0, this.#snapshots.length - 2)];
    const runs = places.flatMap((place) =>
      place.daemons.map((daemon, index) => daemon.ok(...this.#words(place, versions[index]), '--force')),
    );
    await Promise.all(runs);
    for (const place of places) {
      const found = filesIn(filesRootOf(place));
      const isWhole = place.isSnapshot
        ? versions.some((version) => isDeepStrictEqual(found, this.#snapshots[version]))
        : isDeepStrictEqual(found, {
            ...found,
            ...(place.isBundle ? filesIn(this.#bundleRoot) : this.#snapshots.at(-1)),
          });
      safety.ok(isWhole, `${place.root} has ${JSON.stringify(found)}`);
      this.#requireNothingLost(place);
    }
  }

  #requireNothingLost({ root, mine }: Place): void {
    const labels = [root, ...fs.globSync(`${root}.old*`)].flatMap((path) => Object.values(filesIn(path)));
    safety.equal(
      [...mine].filter((label) => !labels.includes(label)),
      [],
      'no change is destroyed',
    );
  }
}

async function downloadsEnded(daemon: Daemon): Promise<void> {
  await until('the downloads in the background have ended', async () => {
    const { downloads } = await daemon.ok<{ downloads: { state: string }[] }>('show_downloads');
    return downloads.every(({ state }) => state !== 'downloading');
  });
}

function filesRootOf({ root, isSnapshot }: Place): string {
  return isSnapshot ? join(root, 'set') : root;
}

type Mount = (directory: string, body: () => Promise<void>) => Promise<void>;

async function simulate(scene: Scene, number: number, disk: Disk, mount: Mount): Promise<void> {
  const [source, keeper] = await scene.join();
  source.write({ 'set/constant': 'theirs' });
  await source.sync();
  await keeper.ok('keep', keeper.root);
  const daemons = [await scene.member(`cy${number}`), await scene.member(`dee${number}`)];
  for (const daemon of daemons) await scene.admit(source.member, daemon);

  const directory = daemons[0]!.path('disk');
  const places = ['copy', 'second-copy', 'shared-copy', 'bundle', 'snapshot', 'shared-snapshot'].map((name) => ({
    root: join(directory, name),
    isSnapshot: name.endsWith('snapshot'),
    isBundle: name === 'bundle',
    daemons: name.startsWith('shared') ? daemons : daemons.slice(0, 1),
    mine: new Set<string>(),
  }));
  const simulation = new Simulation(SEED * 10 + number, { source, keeper }, disk);
  await mount(directory, () => simulation.run(places)).catch((error: unknown) => {
    console.error(`SEED=${SEED}, disk ${number}:\n${simulation.trace.join('\n')}`);
    throw error;
  });
}

const POSIX: Disk = { hasModes: true, hasSymlinks: true };

runSideBySide('destination properties', [
  {
    name: 'downloads keep their guarantees in a plain directory',
    run: (scene) => simulate(scene, 0, POSIX, (directory, body) => fs.promises.mkdir(directory).then(body)),
  },
  {
    name: 'downloads keep their guarantees on tmpfs',
    skip: mountRefusal(),
    run: (scene) => simulate(scene, 1, POSIX, (directory, body) => withMount(directory, 'size=256m', body)),
  },
  {
    name: 'downloads keep their guarantees on exFAT',
    skip: await whyNoDisk('exfat'),
    run: (scene) =>
      simulate(scene, 2, { hasModes: false, hasSymlinks: false }, (directory, body) =>
        withForeignDisk('exfat', directory, body),
      ),
  },
  {
    name: 'downloads keep their guarantees on bindfs, where every file has mode 755',
    skip: await whyNoUnmappableDisk(),
    run: (scene) =>
      simulate(scene, 3, { ...POSIX, hasModes: false }, (directory, body) =>
        withBindfs(directory, ['--perms=0755', '--chmod-ignore'], body),
      ),
  },
]);
