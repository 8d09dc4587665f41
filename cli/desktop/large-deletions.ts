// Announces each large deletion once, also if the computer was off.
import type { LargeDeletion } from '../../codec/tracker/activity-rpc.ts';
import { deletionKey, deletionSentence, FREE_SPACE_ADVICE } from '../render/large-deletions.ts';
import { Announced, AS_LINES } from './announced.ts';

export class DeletionNotifier {
  readonly #announced: Announced<string>;

  constructor(file: string) {
    this.#announced = new Announced(file, AS_LINES);
  }

  /** Returns the notifications that are due, and records them as announced. */
  takeDue(deletions: readonly LargeDeletion[]): string[] {
    const due = deletions.filter((deletion) => !this.#announced.items.includes(deletionKey(deletion)));
    if (due.length > 0) this.#announced.save(deletions.map(deletionKey));
    return due.map((deletion) => `${deletionSentence(deletion)} To undo it, open mini-torrent. ${FREE_SPACE_ADVICE}`);
  }
}
