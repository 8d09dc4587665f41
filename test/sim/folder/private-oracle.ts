// The oracle of invariant 10 for one file: once a rule has matched it, only a command on its computer that lists it
// publishes it. The oracle knows what people have done and what is on the disk, and reads nothing of the engine.
import ignore from 'ignore';
import { leafName, parentOf } from '../../../codec/group-path.ts';

export interface Rule {
  /** `dot-name`: a .gitignore line while those files do not count as rules. */
  readonly source: 'local' | 'group' | 'gitignore' | 'dot-name';
  readonly pattern: string;
  /** Of a .gitignore: its directory, with a closing slash. */
  readonly prefix?: string;
}

interface Reason extends Rule {
  /** It matches the file's directory, not the file. */
  readonly isOfDirectory: boolean;
  /** The daemon knew the rule, and has been off ever since the rule matched the file. */
  readonly isUnseen: boolean;
}

export class PrivateOracle {
  #reasons: Reason[] = [];

  /** Why the file must not be published now. */
  get objection(): string | undefined {
    const [reason] = this.#reasons;
    return reason && `the ${reason.source} rule ${reason.pattern} has matched it, and no command has listed it`;
  }

  /**
   * The file is on the disk under these rules.
   * @param isNegated a `!` rule of the group names the file.
   * @param isUnseen the daemon is off.
   */
  onPresent(
    path: string,
    rules: readonly Rule[],
    { isNegated, isUnseen }: { isNegated: boolean; isUnseen: boolean },
  ): void {
    if (!isUnseen) this.#reasons = this.#reasons.map((reason) => ({ ...reason, isUnseen }));
    const added: Reason[] = [];
    for (const rule of rules) {
      const matcher = ignore().add(rule.pattern);
      const inner = path.slice(rule.prefix?.length);
      const isOfDirectory = inner.includes('/') && matcher.ignores(`${parentOf(inner)}/`);
      if (rule.source === 'dot-name' && leafName(rule.pattern) !== leafName(path)) continue;
      if (matcher.ignores(inner) && (isOfDirectory || !isNegated || rule.source === 'local'))
        added.push({ ...rule, isOfDirectory, isUnseen });
    }
    this.#reasons.push(...added);
  }

  /** A command of its user has listed the file, or a directory above it. */
  onListed(): void {
    this.#reasons = [];
  }

  /**
   * No later scan can know that the file was there, or which rules the daemon had. A file that no daemon has seen under
   * its rule is like one that its user has written outside the folder.
   */
  onTraceLost(): void {
    this.#reasons = this.#reasons.filter(({ isUnseen }) => !isUnseen);
  }

  /** A user who renames an ignored directory means to sync it. */
  onDirectoryRenamedByUser(): void {
    this.#reasons = this.#reasons.filter(({ isOfDirectory }) => !isOfDirectory);
  }
}
