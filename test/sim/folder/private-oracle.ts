// The oracle of invariant 10 for one file. It knows what people have done and what is on the disk, and reads nothing of
// the engine.
import ignore from 'ignore';
import { parentOf } from '../../../codec/group-path.ts';

export interface Rule {
  readonly source: 'local' | 'group' | 'gitignore';
  readonly pattern: string;
  /** Of a .gitignore: its directory, with a closing slash. */
  readonly prefix?: string;
}

interface Reason extends Rule {
  /** It matches the file's directory, not the file. */
  readonly isOfDirectory: boolean;
  /** An earlier installation has known it, so a confirmation ends it too. */
  readonly isRecorded?: true;
}

export class PrivateOracle {
  #reasons: Reason[] = [];

  /** Why the file must not be published now. */
  get objection(): string | undefined {
    const [reason] = this.#reasons;
    return reason && `the ${reason.source} rule ${reason.pattern} has covered it, and nobody has lifted that`;
  }

  /**
   * The daemon has had time to see the file under these rules.
   * @param isNegated a `!` rule of the group names the file.
   */
  onSeen(path: string, rules: readonly Rule[], isNegated: boolean): void {
    for (const rule of rules) {
      const matcher = ignore().add(rule.pattern);
      const inner = path.slice(rule.prefix?.length);
      const isOfDirectory = inner.includes('/') && matcher.ignores(`${parentOf(inner)}/`);
      if (matcher.ignores(inner) && (isOfDirectory || !isNegated || rule.source === 'local'))
        this.#reasons.push({ ...rule, isOfDirectory });
    }
  }

  /**
   * Its user has removed a local rule, or a line outside a git working tree; or an admin has removed a rule of the
   * group.
   */
  onLifted(source: Rule['source'], pattern?: string): void {
    this.#end((reason) => reason.source === source && (pattern ?? reason.pattern) === reason.pattern);
  }

  onConfirmed(): void {
    this.#end(({ source, isRecorded }) => source === 'gitignore' || isRecorded === true);
  }

  onReinstalled(): void {
    this.#reasons = this.#reasons.map((reason) => ({ ...reason, isRecorded: true }));
  }

  onNegatedByAdmin(): void {
    this.#end(({ source, isOfDirectory }) => source === 'group' && !isOfDirectory);
  }

  /** A user who renames an ignored directory means to sync it. */
  onDirectoryRenamedByUser(): void {
    this.#end(({ isOfDirectory }) => isOfDirectory);
  }

  #end(isMeant: (reason: Reason) => boolean): void {
    this.#reasons = this.#reasons.filter((reason) => !isMeant(reason));
  }
}
