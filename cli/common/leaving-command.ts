// The base class of remove_member, leave_group, unsync and unkeep, which list the files that only the leaving computers
// have, and prompt first.

import * as Flags from '@oclif/core/flags';
import type { Also } from '../../codec/tracker/following-api.ts';
import { alsoLines } from '../../codec/tracker/following-text.ts';
import { UNKNOWN_COPIES_SENTENCE } from '../../codec/tracker/loss-text.ts';
import type { LossPreview } from '../../codec/tracker/losses.ts';
import type { Answer, CommandName, Declared } from '../answers/answer-types.ts';
import type { ControlParams } from '../client/control-client.ts';
import { lastCopiesSentence } from '../render/computers.ts';
import { plural } from '../render/numbers.ts';
import { BaseCommand } from './base-command.ts';
import { previewLines, unpublishedWarnings } from './only-copies.ts';

/** The most prompts. A member who keeps publishing has new last copies at each listing. */
const QUESTIONS_MAX = 3;

/** `user_id` is the member whose computers leave; null: this computer, which stays in the group. */
type Departure = ControlParams<'list_last_copies'>;

export abstract class LeavingCommand<N extends CommandName> extends BaseCommand<N> {
  static override flags = {
    yes: Flags.boolean({ description: 'Do not ask about files that no other computer has, or that are not published' }),
  };

  /** Replaces the usual sentence about the last copies. */
  protected aboutLastCopies: string | null = null;
  /** The lines that the question has shown. */
  #previewed: readonly string[] = [];

  /**
   * Asks before anything is lost, and also if a loss cannot be ruled out.
   * @returns whether the user has accepted a loss.
   * @throws MtError NEEDS_ATTENTION if nobody can answer; INTERRUPTED unless the answer is yes.
   */
  protected async confirmLeaving(
    departure: Departure,
    question: string,
    otherLosses: readonly string[] = [],
  ): Promise<boolean> {
    // Other computers may evict copies while the prompt is open.
    for (let named = new Set<string>(), count = 0; count < QUESTIONS_MAX; count++) {
      const preview = await this.rpc('list_last_copies', departure, { unbounded: true });
      const copies = [...(preview.only_copies ?? []), ...(preview.unpublished_files ?? [])];
      if (count > 0 && copies.every(({ path }) => named.has(path))) return true;
      named = new Set(copies.map(({ path }) => path));
      this.#previewed = linesOf(preview, departure.user_id !== null, this.aboutLastCopies);
      const losses = [...otherLosses, ...this.#previewed];
      if (losses.length === 0) {
        if (this.canAsk) await this.doubleCheck(alsoLines(preview), question);
        return false;
      }
      await this.confirm([...losses, ...alsoLines(preview)], question);
    }
    return true;
  }

  /** Prints the result, and warns of unpublished files, and of last copies that the prompt did not show. */
  protected printDeparture<J extends Answer<N> & LossPreview & { readonly also?: Also | undefined }>(
    result: Declared<J, N>,
    sentence: string,
    { isMember, yes }: { isMember: boolean; yes: boolean },
  ): void {
    const { only_copies, unnamed, losses }: LossPreview = result;
    const lines = linesOf({ only_copies: only_copies ?? [], unnamed, losses }, isMember, this.aboutLastCopies);
    const isNew = lines.some((line) => !this.#previewed.includes(line));
    this.done<J>(result, [sentence, ...alsoLines(result), ...(isNew ? lines : [])].join('\n'));
    if (result.only_copies === null) this.warning(UNKNOWN_COPIES_SENTENCE, { isUrgent: true });
    else if (isNew && !yes && result.only_copies?.length && this.aboutLastCopies === null)
      this.warning(`${plural(result.only_copies.length, 'file')} had no other copy. The answer names each.`);
    for (const warning of unpublishedWarnings(result)) this.warning(warning, { isUrgent: true });
  }
}

function linesOf(preview: LossPreview, isMember: boolean, about: string | null): string[] {
  return previewLines(preview, (count) => about ?? lastCopiesSentence(count, isMember));
}
