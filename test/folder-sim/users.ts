// What users do in their folders. Each action picks its paths from what the folder holds at that moment.
import type { Prng } from '../sim/prng.ts';
import type { Computer } from './computer.ts';
import type { Node } from './file-system.ts';
import type { Sim } from './sim.ts';

/** Few names, so that users collide. Two differ only in case, and one is NFD. */
const NAMES = ['a', 'b', 'c', 'd', 'A', 'e\u0301'];
export const IGNORED_NAME = '.DS_Store';

export function visibleEntries({ fs }: Computer): [string, Node][] {
  return fs.entries().filter(([path]) => !path.startsWith('.mt-kept'));
}

export function foldName(path: string): string {
  return path.normalize().toLowerCase();
}

class User {
  readonly sim: Sim;
  readonly computer: Computer;
  readonly prng: Prng;

  constructor(sim: Sim, computer: Computer) {
    this.sim = sim;
    this.computer = computer;
    this.prng = sim.prng;
  }

  pick(kinds: string): [string, Node] | undefined {
    return this.prng.pick(
      visibleEntries(this.computer).filter(([path, { kind }]) => kinds.includes(kind) && !path.endsWith(IGNORED_NAME)),
    );
  }

  /** A path that is free on every kind of disk. @param own a path that is about to go. */
  freePath(own = ''): string | undefined {
    const entries = visibleEntries(this.computer);
    const directories = entries.filter(([path, { kind }]) => kind === 'directory' && path.split('/').length < 3);
    const path = this.prng.pick(['', '', ...directories.map(([directory]) => `${directory}/`)]) + this.prng.pick(NAMES);
    const isTaken = entries.some(([other]) => foldName(other) === foldName(path) && other !== own);
    return isTaken || path.normalize() === own.normalize() || path.startsWith(`${own}/`) ? undefined : path;
  }

  /** Most programs do not flush what they write. */
  write(node: Node, change: { mtimeMs?: number } = { mtimeMs: this.sim.tick() }): string {
    this.sim.live.delete(node.text);
    const text = this.sim.newText();
    this.computer.fs.modify(node, { text, ...change });
    if (this.prng.chance(0.5)) node.durableText = text;
    return text;
  }

  create(path: string): string {
    const node = this.computer.fs.newNode('file', '');
    this.computer.fs.add(path, node);
    return this.write(node);
  }

  remove(path: string): void {
    const { fs } = this.computer;
    const node = fs.find(path)!;
    for (const name of [...node.children.keys()]) this.remove(`${path}/${name}`);
    this.sim.live.delete(node.text);
    fs.remove(path);
    if (this.computer.handle === node) this.computer.handle = null;
    fs.recycle(node);
  }
}

type Action = (user: User) => string | undefined;
const onEntry = (kinds: string, act: (user: User, path: string, node: Node) => unknown): Action => {
  return (user) => {
    const entry = user.pick(kinds);
    const detail = entry && act(user, ...entry);
    return entry && detail !== false ? `${entry[0]} ${detail ?? ''}` : undefined;
  };
};
const onFreePath = (act: (user: User, path: string) => unknown): Action => {
  return (user) => {
    const path = user.freePath();
    return path && `${path} ${act(user, path) ?? ''}`;
  };
};

export const USER_ACTIONS = {
  create: onFreePath((user, path) => user.create(path)),
  mkdir: onFreePath(({ computer: { fs } }, path) => fs.add(path, fs.newNode('directory', ''))),
  symlink: onFreePath(({ computer: { fs }, prng }, path) => fs.add(path, fs.newNode('link', prng.pick(['a', 'b/c'])))),
  edit: onEntry('file', (user, _, node) => user.write(node)),
  /** As `touch -r`. */
  editKeepingMtime: onEntry('file', (user, _, node) => user.write(node, {})),
  /** As editors save: a new file is renamed over the old one. */
  save: onEntry('file', (user, path, node) => {
    user.sim.live.delete(node.text);
    const text = user.create(`${path}.tmp`);
    user.computer.fs.rename(`${path}.tmp`, path);
    return text;
  }),
  copy: onEntry('file', (user, _, node) => {
    const path = user.freePath();
    if (path) user.computer.fs.add(path, user.computer.fs.copy(node));
    return path ?? false;
  }),
  chmod: onEntry('file', ({ computer }, _, node) => computer.fs.modify(node, { executable: !node.executable })),
  remove: onEntry('file directory link', (user, path) => user.remove(path)),
  rename: onEntry('file directory link', (user, path) => {
    const to = user.freePath(path);
    if (to) user.computer.fs.rename(path, to);
    return to ?? false;
  }),
  renameOver: onEntry('file', (user, path, node) => {
    const [to, replaced] = user.pick('file')!;
    if (replaced === node) return false;
    user.sim.live.delete(replaced.text);
    user.computer.fs.rename(path, to);
    return to;
  }),
  changeKind: onEntry('file directory', (user, path, { kind }) => {
    const { fs } = user.computer;
    user.remove(path);
    if (kind === 'file') fs.add(path, fs.newNode('directory', ''));
    return user.create(kind === 'file' ? `${path}/a` : path);
  }),
  open: onEntry('file', ({ computer }, _, node) => {
    computer.handle = node;
  }),
  /** The file may be in the archive by now. */
  writeThroughHandle: (user) => {
    const { handle, fs } = user.computer;
    return handle && fs.linkCount(handle) > 0 && !user.sim.scenario.isAlone ? user.write(handle) : undefined;
  },
} satisfies Record<string, Action>;

/** @returns what was done; undefined if the folder offered nothing to do it with. */
export function act(sim: Sim, computer: Computer, kind: keyof typeof USER_ACTIONS): string | undefined {
  const done = USER_ACTIONS[kind](new User(sim, computer));
  if (done !== undefined) computer.fs.flushNames();
  return done;
}

/** A file manager leaves its file in a directory. That is no change of the synced tree. */
export function browse(sim: Sim, computer: Computer): string | undefined {
  const [path] = new User(sim, computer).pick('directory') ?? [];
  const { fs } = computer;
  if (!path || fs.find(`${path}/${IGNORED_NAME}`)) return undefined;
  fs.add(`${path}/${IGNORED_NAME}`, fs.newNode('file', ''));
  fs.flushNames();
  return path;
}
