// What users do in their folders. Each action picks its paths from what the folder holds at that moment.

import type { Engine } from '../../../daemon/folder/engine/engine.ts';
import type { Prng } from '../cluster/prng.ts';
import type { Computer } from './computer.ts';
import type { Node } from './file-system.ts';
import { hashOf } from './ledger.ts';
import type { Sim } from './sim.ts';

/** Few names, so that users collide. Two differ only in case, and one is NFD. */
const NAMES = ['a', 'b', 'c', 'd', 'A', 'e\u0301'];
/** Ignored by default. Unlike `.DS_Store`, it keeps a deleted directory alive. */
export const IGNORED_NAME = '.DS_Store~';
/** The name that users' rules ignore. */
export const RULED_NAME = 'd';

export function visibleEntries({ fs }: Computer): [string, Node][] {
  return fs.entries().filter(([path]) => !path.startsWith('.mt-kept'));
}

/**
 * A crash may leave a second name of a visible file in the archive's directory. It has no row, and the next start
 * removes it.
 */
function isArchived({ database }: Computer, path: string): boolean {
  return (
    path.startsWith('.mt-kept/') &&
    Boolean(database.prepare('SELECT 1 FROM archive WHERE name = ?').get(path.split('/')[2]))
  );
}

export function foldName(path: string): string {
  return path.normalize().toLowerCase();
}

/** A name that the group refuses. */
export const BAD_NAME = 'x\\y';

export class User {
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
  freePath(own = '', names = NAMES): string | undefined {
    const entries = visibleEntries(this.computer);
    const directories = entries.filter(([path, { kind }]) => kind === 'directory' && path.split('/').length < 3);
    const path = this.prng.pick(['', '', ...directories.map(([directory]) => `${directory}/`)]) + this.prng.pick(names);
    const isTaken = entries.some(([other]) => foldName(other) === foldName(path) && other !== own);
    const isOwn = path.normalize() === own.normalize() || path.startsWith(`${own}/`);
    return isTaken || isOwn || (own !== '' && !this.mayRemove(own, path)) ? undefined : path;
  }

  /**
   * Deleting or renaming an ignored entry is not published, so a user whose result must be known exactly does neither.
   * @param to its new path.
   */
  mayRemove(path: string, to = path): boolean {
    const below = this.computer.fs.entries(this.computer.fs.find(path), `${path}/`).map(([other]) => other);
    return (
      !this.sim.scenario.isAlone ||
      ![path, to, ...below].some((one) => one.split('/').includes(RULED_NAME) && this.sim.scenario.hasRules)
    );
  }

  /** Most programs do not flush what they write. @param path null: through an open handle. */
  write(node: Node, path: string | null, change: { mtimeMs?: number } = { mtimeMs: this.sim.tick() }): string {
    const { ledger } = this.sim;
    const { fs, engine } = this.computer;
    if (
      path !== null &&
      node.archivedAtMs !== undefined &&
      fs.entries().some(([name, other]) => other === node && isArchived(this.computer, name))
    )
      this.sim.fail(`invariant 9: an edit of ${path} changed ${node.text} in the archive`);
    ledger.onUserDestroys(node.text, fs.linkCount(node) === 1 ? path : null);
    const text = ledger.newText();
    fs.modify(node, { text, ...change });
    if (this.prng.chance(0.5)) node.durableText = text;
    if (path !== null && fs.linkCount(node) === 1) this.sim.links.onWritten(this.computer, path, text);
    const isIgnored =
      path?.split('/').includes(RULED_NAME) && engine?.view.rules().ignoredBy(path, false) === RULED_NAME;
    if (isIgnored && fs.linkCount(node) === 1 && this.sim.isRuled(this.computer)) ledger.secrets.add(hashOf(text));
    return text;
  }

  create(path: string): string {
    const node = this.computer.fs.newNode('file', '');
    this.computer.fs.add(path, node);
    return this.write(node, path);
  }

  remove(path: string): void {
    const { fs } = this.computer;
    const node = fs.find(path)!;
    for (const name of [...node.children.keys()]) this.remove(`${path}/${name}`);
    if (node.kind === 'file') this.sim.deletions.onUserDeletes(this.computer, path, node);
    if (node.kind === 'file') this.sim.ledger.onUserDestroys(node.text, path);
    fs.remove(path);
    if (fs.handle === node) fs.handle = null;
    fs.recycle(node);
  }

  rename(from: string, to: string): void {
    const { fs } = this.computer;
    const node = fs.find(from)!;
    for (const [path, { text }] of [[from, node] as const, ...fs.entries(node, `${from}/`)])
      this.sim.ledger.onCopyMoved(text, path);
    if (node.kind === 'file') this.sim.privacy.onFileRenamed(node.text);
    const { misnamed } = this.sim.ledger;
    for (const [text, path] of misnamed)
      if (path.startsWith(`${from}/`)) misnamed.set(text, to + path.slice(from.length));
    fs.rename(from, to);
    this.entangle(node);
  }

  /**
   * The user has done something to these files that a deletion elsewhere does not cancel. It publishes those that no
   * rule ignores.
   */
  entangle(node: Node): void {
    const unruled = visibleEntries(this.computer).filter(([path]) => !path.split('/').includes(RULED_NAME));
    for (const file of [node, ...this.computer.fs.entries(node).map(([, inner]) => inner)]) {
      const { text } = file;
      if (file.kind === 'file') this.sim.deletions.onFileChanged(this.computer, file);
      this.sim.purges.handled.add(hashOf(text));
      this.sim.links.onHandled(text);
      if (unruled.some(([, other]) => other.text === text)) this.sim.ledger.secrets.delete(hashOf(text));
    }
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
  edit: onEntry('file', (user, path, node) => user.write(node, path)),
  /** As `touch -r`. */
  editKeepingMtime: onEntry('file', (user, path, node) => user.write(node, path, {})),
  /** As a bad script. */
  editAll: (user) => {
    const files = visibleEntries(user.computer).filter(
      ([path, { kind }]) => kind === 'file' && !path.endsWith(IGNORED_NAME),
    );
    return files.length > 0 ? files.map(([path, node]) => `${path} ${user.write(node, path)}`).join(', ') : undefined;
  },
  /** As editors save: a new file is renamed over the old one. */
  save: onEntry('file', (user, path, node) => {
    user.sim.ledger.onUserDestroys(node.text, path);
    const text = user.create(`${path}.tmp`);
    user.computer.fs.rename(`${path}.tmp`, path);
    return text;
  }),
  copy: onEntry('file', (user, _, node) => {
    const path = user.freePath();
    if (!path) return false;
    const copy = user.computer.fs.copy(node);
    user.computer.fs.add(path, copy);
    user.entangle(copy);
    // If the original is not in sync, the deletion of the copy says nothing about it.
    user.sim.deletions.onFileChanged(user.computer, node);
    return path;
  }),
  hardLink: onEntry('file', (user, _, node) => {
    const path = user.computer.fs.hasHardLinks && !user.sim.scenario.isAlone && user.freePath();
    if (path) user.computer.fs.add(path, node);
    if (path) user.entangle(node);
    return path || false;
  }),
  chmod: onEntry('file', (user, _, node) => {
    user.entangle(node);
    user.computer.fs.modify(node, { executable: !node.executable });
  }),
  remove: onEntry('file directory link', (user, path) => user.mayRemove(path) && user.remove(path)),
  rename: onEntry('file directory link', (user, path) => {
    const to = user.freePath(path);
    if (to) user.rename(path, to);
    return to ?? false;
  }),
  renameDirectory: onEntry('directory', (user, path) => {
    const to = user.freePath(path);
    if (to) user.rename(path, to);
    return to ?? false;
  }),
  /** As `mv current 2026; mkdir current`. */
  rotate: onEntry('directory', (user, path) => {
    const { fs } = user.computer;
    const to = user.freePath(path);
    if (!to || foldName(to) === foldName(path)) return false;
    user.rename(path, to);
    fs.add(path, fs.newNode('directory', ''));
    return `${to} ${user.prng.chance(0.5) ? user.create(`${path}/a`) : ''}`;
  }),
  renameOver: onEntry('file', (user, path, node) => {
    const [to, replaced] = user.pick('file')!;
    if (replaced === node || !user.mayRemove(path, to)) return false;
    user.sim.ledger.onUserDestroys(replaced.text, to);
    user.rename(path, to);
    return to;
  }),
  misname: onEntry('file directory', (user, path, node) => {
    const { sim, computer } = user;
    const to = user.freePath(path, [BAD_NAME]);
    if (!to) return false;
    const isAtRest =
      computer.engine?.status(sim.trackers.revision).status === 'up_to_date' && computer.running!.events.length === 0;
    const texts = [node, ...computer.fs.entries(node).map(([, inner]) => inner)].map(({ text }) => text);
    const published = texts.filter((text) =>
      sim.trackers.tree().some(({ hash }) => hash && Buffer.from(hash).toString('hex') === hashOf(text)),
    );
    for (const text of isAtRest && sim.scenario.isAlone ? published : []) sim.ledger.misnamed.set(text, path);
    user.rename(path, to);
    return to;
  }),
  changeKind: onEntry('file directory', (user, path, { kind }) => {
    const { fs } = user.computer;
    if (!user.mayRemove(path)) return false;
    user.remove(path);
    if (kind === 'file') fs.add(path, fs.newNode('directory', ''));
    return user.create(kind === 'file' ? `${path}/a` : path);
  }),
  open: onEntry('file', ({ computer }, _, node) => {
    computer.fs.handle = node;
  }),
  /** The file may be in the archive by now. */
  writeThroughHandle: (user) => {
    const { fs } = user.computer;
    if (!fs.handle || fs.linkCount(fs.handle) === 0 || user.sim.scenario.isAlone) return undefined;
    user.computer.hasLostEvents = true;
    return user.write(fs.handle, null);
  },
  /** In the file manager. */
  deleteOnPage: onEntry('file directory', ({ sim, computer }, path) => {
    const giveUp = () =>
      visibleEntries(computer).map(
        ([other, { text }]) => `${other}/`.startsWith(`${path}/`) && sim.ledger.live.delete(text),
      );
    // Whatever has that name when the command runs is deleted.
    const work = async (engine: Engine) => {
      giveUp();
      sim.gitignores.onDeleteOnPage(computer, path);
      sim.onStep.add(giveUp);
      const edit = { path: path.normalize(), to: null, replace: false };
      await engine.edits.apply([edit]).finally(() => sim.onStep.delete(giveUp));
    };
    return !sim.scenario.isAlone && computer.record.mode === 'two-way' && computer.command(work) && '';
  }),
} satisfies Record<string, Action>;

/** @returns what was done; undefined if the folder offered nothing to do it with. */
export function act(sim: Sim, computer: Computer, kind: keyof typeof USER_ACTIONS): string | undefined {
  if (computer.unplugged) return undefined;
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

/** The user follows the status's advice about names that the group refuses. @returns undefined if there is none. */
export function fixNames(sim: Sim, computer: Computer): true | undefined {
  const paths = visibleEntries(computer).flatMap(([path]) => (path.endsWith(BAD_NAME) ? path : []));
  for (const path of paths.reverse())
    new User(sim, computer).rename(path, `${path.slice(0, -BAD_NAME.length)}n${sim.newToken()}`);
  computer.fs.flushNames();
  return paths.length > 0 || undefined;
}
