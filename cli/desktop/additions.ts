// Finds the groups to which somebody has added the user since the last notification. What was announced is stored, so
// that an addition is announced once, also if the computer was off.
import { readFileSync } from 'node:fs';
import { orNull } from '../../codec/or-null.ts';
import { replaceFileSync } from '../../codec/system/files/durable.ts';
import type { OwnGroup } from '../../codec/tracker/people-api.ts';
import { announcementsOf, isRecent } from '../render/people.ts';

/** Produces one notification each time that somebody adds the user to a group. */
export class AdditionNotifier {
  readonly #file: string;
  #announced: readonly string[];

  constructor(file: string) {
    this.#file = file;
    this.#announced = orNull(() => readFileSync(file, 'utf8').split('\n')) ?? [];
  }

  /** Returns the notifications that are due, and records them as announced. */
  takeDue(groups: readonly OwnGroup[], nowMs: number): string[] {
    const recent = announcementsOf(groups).filter((one) => isRecent(one, nowMs));
    const due = recent.filter(({ key }) => !this.#announced.includes(key));
    if (due.length === 0) return [];
    this.#announced = recent.map(({ key }) => key);
    // On a full disk this fails, and the list stays in memory.
    orNull(() => replaceFileSync(this.#file, this.#announced.join('\n')));
    return due.map(({ text }) => text);
  }
}
