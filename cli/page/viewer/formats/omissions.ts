// Counts what a preview leaves out, for one sentence above it.
import { plural } from '../../../render/numbers.ts';

/** Counts the objects that a preview cannot show, by kind, for a note above it. */
export class Omissions {
  readonly #counts = new Map<string, number>();

  /** Counts omitted objects. @param noun must form its plural with an added s. */
  add(noun: string, count = 1): void {
    if (count > 0) this.#counts.set(noun, (this.#counts.get(noun) ?? 0) + count);
  }

  /** The "Not shown" sentence; empty if nothing is left out. */
  get sentences(): string[] {
    const all = [...this.#counts].map(([noun, count]) => plural(count, noun));
    return all.length > 0 ? [`Not shown: ${all.join(', ')}.`] : [];
  }
}
