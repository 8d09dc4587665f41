// Matches a path as the previous scan would have: by its former path, the former .gitignore patterns and the group's
// former rules. That covers the files that have no mark yet, such as those written while the daemon was off. It ends
// when a scan has marked them.

import { join } from '../../../../codec/group-path.ts';
import { directoriesAbove } from '../../core/ancestors.ts';
import { isSameFile, type Local, NO_BIRTH, type Row } from '../../core/entries.ts';
import { describeLine, type GitignoreLookup, listGitignore } from '../../rules/gitignore.ts';
import type { IgnoreRules } from '../../rules/ignore.ts';
import { isPathRule, matches } from '../../rules/path-rules.ts';
import type { FolderContext } from '../base/folder-context.ts';
import { PathRecords } from '../database/path-records.ts';
import type { GitignoreFiles } from './gitignore-files.ts';
import { type Cover, coverAt, coversFor, coversInside, transferCover, UNREAD } from './mark.ts';
import type { MarkTable } from './mark-table.ts';

interface Move {
  readonly from: string;
  /** The move's sequence number. A later move may start below the destination of an earlier one. */
  readonly order: number;
  /** The user has renamed an ignored directory, and so means to sync it. Only the rules that match below it count. */
  readonly wasIgnored?: boolean;
}

export class LookBack {
  /** By destination, the renames below which a scan has not finished. */
  readonly moves: PathRecords<readonly Move[]>;
  /**
   * The rules that were in force since the last full scan, if they used .gitignore files. Every other rule that has
   * gone was lifted.
   */
  formerRules: readonly IgnoreRules[] = [];
  readonly #workspace: FolderContext;
  readonly #gitignores: GitignoreFiles;
  readonly #table: MarkTable;
  #lastOrder = 0;
  /** The directories of the base by birth time, until the end of a full scan. */
  #byBirth: Map<string, Row[]> | null = null;

  constructor(workspace: FolderContext, gitignores: GitignoreFiles, table: MarkTable) {
    this.#workspace = workspace;
    this.#gitignores = gitignores;
    this.#table = table;
    this.moves = new PathRecords(workspace.db, 'move');
  }

  get isActive(): boolean {
    return this.moves.all.size > 0 || this.#gitignores.hasChanges || this.formerRules.length > 0;
  }

  reload(): void {
    this.moves.reload();
    for (const moves of this.moves.all.values()) this.#lastOrder = Math.max(this.#lastOrder, moves.at(-1)!.order);
  }

  onMoved(from: string, to: string, wasIgnored: boolean): void {
    this.moves.set(to, [...(this.moves.all.get(to) ?? []), { from, order: ++this.#lastOrder, wasIgnored }]);
  }

  onFullScan(): void {
    this.#byBirth = null;
    this.formerRules = [];
    delete this.#workspace.db.progress.formerRules;
  }

  /**
   * Returns where the path was before each move of it or of an ancestor.
   * @param before only moves of a lower order count.
   */
  formerPaths(path: string, before = Number.POSITIVE_INFINITY): (Move & { readonly root: string })[] {
    const { all } = this.moves;
    if (all.size === 0) return [];
    const former: (Move & { readonly root: string })[] = [];
    for (const level of [...directoriesAbove(path), path])
      for (const { from, order, wasIgnored = false } of all.get(level) ?? [])
        if (order < before) former.push({ from: from + path.slice(level.length), order, wasIgnored, root: from });
    return former;
  }

  /** Returns the covers that the path's last name had before the changes. */
  covers(rules: IgnoreRules, path: string, isDirectory: boolean, before?: number): Cover[] {
    if (!this.isActive) return [];
    const { current, beforeOthers, beforeAll, hasChanges } = this.#gitignores;
    const covers: Cover[] = [];

    // What covered the entry at the paths from which it has moved.
    for (const { from, order, wasIgnored, root } of this.formerPaths(path, before)) {
      const isRoot = from === root;
      if (isRoot && wasIgnored) continue;
      // The daemon itself may have moved the entry out of an ignored directory.
      for (const origin of isRoot ? [from, ...directoriesAbove(from).slice(0, -1)] : [from]) {
        const isOfDirectory = isDirectory || origin !== from;
        const found = [
          ...this.covers(rules, origin, isOfDirectory, order),
          ...coversFor(this.#table.at(origin), isOfDirectory),
          // The scan of a move may end before it is known whether the user's change of a .gitignore lifts its lines.
          ...(hasChanges ? [beforeAll, current] : [current])
            .flatMap((lookup) => rules.matchesAt(origin, isOfDirectory, lookup))
            .filter(({ rule }) => !(wasIgnored && matches(rule, root, true)))
            .map((match) => coverAt(origin, isOfDirectory, match)),
        ];
        for (const cover of found) covers.push(transferCover(cover, origin, path));
      }
    }

    // The .gitignore lines that covered it at this path, before others changed them or the group's rules.
    for (const former of hasChanges ? [rules, ...this.formerRules] : this.formerRules)
      for (const match of former.matchesAt(path, isDirectory, beforeOthers))
        if (match.source === 'gitignore') covers.push(coverAt(path, isDirectory, match));
    return covers;
  }

  /** Returns the rules that could match inside a directory before the changes, and may no longer. */
  coversInside(rules: IgnoreRules, directory: string, countsGitignores: boolean): Cover[] {
    if (!this.isActive) return [];
    const chain = (path: string, before?: number): string[] =>
      this.formerPaths(path, before).flatMap(({ from, order }) => [from, ...chain(from, order)]);
    const origins = chain(directory);
    const ofRules = origins.flatMap((origin) => coversInside(rules, origin));
    if (!countsGitignores) return ofRules;

    const { current, beforeOthers } = this.#gitignores;
    const levelsOf = (path: string): string[] => directoriesAbove(join(path, UNREAD));
    const linesOf = (path: string, lookup: GitignoreLookup, some: IgnoreRules): string[] => [
      ...(some.usesGitignore ? levelsOf(path).flatMap((level) => lookup(level) ?? []) : []),
      ...some.negationsOf('group').map((pattern) => `!${pattern}`),
    ];

    const present = new Set(linesOf(directory, current, rules));
    const ofLines = [directory, ...origins].flatMap((origin) => {
      const former = new Set(linesOf(origin, beforeOthers, this.formerRules[0] ?? rules));
      const mayBeOverridden = [...present].some((line) => line.startsWith('!') && !former.has(line));
      // A line can stop matching through a new `!` line, through its removal, or because it names a path that has
      // moved.
      const mayBeLost = (line: string): boolean =>
        mayBeOverridden || !present.has(line) || (origin !== directory && isPathRule(line));
      return levelsOf(origin).flatMap((level) =>
        coversOfLines(level, (beforeOthers(level) ?? []).filter(mayBeLost), origin),
      );
    });
    return [...ofRules, ...ofLines];
  }

  /** Returns the paths from which a directory may have come to this row. */
  sourcesOf({ base, remote }: Row, found: Local): string[] {
    const { trees } = this.#workspace;
    // A bundle has no birth time.
    const isIt = (local: Local | null | undefined): boolean =>
      local?.kind === 'bundle' ? local.inode === found.inode : local?.kind === 'directory' && isSameFile(local, found);
    return [
      ...trees.withInode(found.inode).filter(({ base, local }) => isIt(base?.local) || isIt(local)),
      ...(remote?.kind === 'directory' ? trees.withBaseId(remote.id) : []),
      ...(base?.local.ctime === found.ctime ? [] : this.#bornWith(found)),
    ].map(({ path }) => path);
  }

  /**
   * Returns the base directories with the same birth time. After the disk has renumbered its inodes, only a directory's
   * birth time shows where it was.
   */
  #bornWith({ ctime: birth }: Local): readonly Row[] {
    const { db, trees } = this.#workspace;
    if (db.progress.staleIdentities !== 'renumbered' || birth === NO_BIRTH) return [];
    if (!this.#byBirth) {
      const directories: Row[] = [];
      for (const row of trees.below('')) if (row.base?.local.kind === 'directory') directories.push(row);
      this.#byBirth = Map.groupBy(directories, ({ base }) => base!.local.ctime);
    }
    return this.#byBirth.get(birth) ?? [];
  }
}

/** Converts the lines of the .gitignore in `directory` to covers for the mark of an unread directory. */
export function coversOfLines(directory: string, lines: readonly string[], unread: string): Cover[] {
  return lines
    .filter((line) => !/^[!#]/.test(line))
    .map((line) => ({
      ...coverAt(join(unread, UNREAD), false, { source: 'gitignore', rule: describeLine(directory, line) }),
      pattern: listGitignore(directory, [line])[0]!.pattern,
    }));
}
