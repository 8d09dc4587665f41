// Finds the groups to which somebody has added the user since the last notification. What was announced is stored, so
// that an addition is announced once, also if the computer was off.

import type { OwnGroup } from '../../codec/tracker/people-api.ts';
import { announcementsOf, isRecent } from '../render/people.ts';
import { Announced, AS_LINES } from './announced.ts';

export class AdditionNotifier {
  readonly #announced: Announced<string>;

  constructor(file: string) {
    this.#announced = new Announced(file, AS_LINES);
  }

  /** Returns the notifications that are due, and records them as announced. */
  takeDue(groups: readonly OwnGroup[], nowMs: number): string[] {
    const recent = announcementsOf(groups).filter((addition) => isRecent(addition, nowMs));
    const due = recent.filter(({ key }) => !this.#announced.items.includes(key));
    if (due.length > 0) this.#announced.save(recent.map(({ key }) => key));
    return due.map(({ text }) => text);
  }
}
