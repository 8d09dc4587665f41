// Turns an account's claims into the log's record of who has the value that a group follows. Each gain or loss is one
// entry, so that its work is bounded like any other change of one person.
//
// A renamed value looks as if everybody had lost it. So a loss counts only if the provider, asked afterwards, still
// gives the value to another account. Otherwise the account is marked as `missing`, and keeps its groups.

import { type Requirement, requirementsOf, SIGN_ON_TTL_MS } from '../../../codec/tracker/sign-on-api.ts';
import { isSuspended } from '../../state/access/operator.ts';
import type { Payloads } from '../../state/log/types.ts';
import type { User } from '../../state/model/records.ts';
import type { State } from '../../state/model/state.ts';
import { type Claims, hasValue } from './admission.ts';

/** The most accounts that are asked about at once. The first attempt asks about one. */
const WAVE_SIZE_MAX = 8;

export interface DepartmentPorts {
  readonly state: () => State;
  readonly monotonicMs: () => number;
  /** Has an account's token used now. Returns whether the account has the value, or undefined without an answer. */
  ask(user: User, value: Requirement): Promise<boolean | undefined>;
  propose(payload: Payloads['sso_value']): Promise<unknown>;
}

/** One account, and the value that one group follows. */
type Question = Omit<Payloads['sso_value'], 'status'>;

export class Departments {
  readonly #ports: DepartmentPorts;
  /** The claims of the sign-ons whose subject has no account yet. */
  readonly #unlinked = new Map<string, { readonly sources: readonly Claims[]; readonly atMs: number }>();
  /**
   * Losses are judged one at a time, so that after a rename each account is asked about once, not once for each loss.
   */
  #lastLoss: Promise<unknown> = Promise.resolve();

  constructor(ports: DepartmentPorts) {
    this.#ports = ports;
  }

  /** Logs the values that an admitted subject has gained, and then those that it has lost. */
  async apply(subject: string, sources: readonly Claims[]): Promise<void> {
    const { state, monotonicMs, propose } = this.#ports;
    const { followings, signOn } = state();
    const user = signOn.bySubject(subject)?.user;
    this.#unlinked.delete(subject);
    if (followings.from(null).length === 0) return;
    if (user === undefined) return void this.#unlinked.set(subject, { sources, atMs: monotonicMs() });

    const requirements = requirementsOf(signOn.provider!.settings);
    const gained: Question[] = [];
    const lost: Question[] = [];
    for (const { group, value } of followings.from(null)) {
      const question = { user_id: user.id, subject, group_id: group.id, value: value! };
      const has = hasValue(requirements, sources, question.value);
      const status = followings.statusOf(group, user);
      if (has === true && status !== 'given') gained.push(question);
      if (has === false && status !== null) lost.push(question);
    }

    // Somebody who moves between two departments of one project never leaves that project.
    for (const question of gained) await propose({ ...question, status: 'given' });
    for (const question of lost) {
      const judged = this.#lastLoss.then(() => this.#judgeLoss(question));
      this.#lastLoss = judged.catch(() => {});
      await judged;
    }
  }

  /** Applies the claims of the sign-ons that have created or linked their account by now, and forgets expired ones. */
  async applyUnlinked(): Promise<void> {
    const { state, monotonicMs } = this.#ports;
    for (const [subject, { sources, atMs }] of [...this.#unlinked]) {
      if (monotonicMs() > atMs + SIGN_ON_TTL_MS) this.#unlinked.delete(subject);
      else if (state().signOn.bySubject(subject)) await this.apply(subject, sources);
    }
  }

  async #judgeLoss(question: Question): Promise<void> {
    const isInUse = await this.#findWitness(question);
    await this.#record(question, isInUse ? 'gone' : 'missing');
  }

  /** Asks about the other active people with the value, until one still has it. Those who lack it are marked. */
  async #findWitness({ user_id, group_id, value }: Question): Promise<boolean> {
    const state = this.#ports.state();
    const group = state.groups.get(group_id);
    if (group === undefined) return false;
    const isActive = (user: User): boolean => Boolean(user.standing?.token) && !isSuspended(state, user);
    const candidates = state.followings
      .peopleWithValue(group)
      .filter((user) => user.id !== user_id && isActive(user) && state.followings.statusOf(group, user) === 'given');

    const lacking: Question[] = [];
    for (let size = 1; candidates.length > 0; size = Math.min(2 * size, WAVE_SIZE_MAX)) {
      const wave = candidates.splice(0, size).map(async (user) => {
        const subject = user.standing?.subject;
        const has = await this.#ports.ask(user, value);
        if (has === false && subject) lacking.push({ user_id: user.id, subject, group_id, value });
        return has;
      });
      // With a witness, the others who lack the value are left to their own checks, which will remove them.
      if ((await Promise.all(wave)).includes(true)) return true;
    }
    for (const other of lacking) await this.#record(other, 'missing');
    return false;
  }

  async #record(question: Question, status: 'missing' | 'gone'): Promise<void> {
    const { groups, users, followings } = this.#ports.state();
    const group = groups.get(question.group_id);
    const user = users.get(question.user_id);
    if (group && user && followings.statusOf(group, user) !== status)
      await this.#ports.propose({ ...question, status });
  }
}
