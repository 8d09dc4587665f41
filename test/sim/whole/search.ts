// Plays the stories of many seeds, a few at a time.
import { authorOf } from './author.ts';
import { type Outcome, type PlayOptions, play } from './play.ts';
import { formatStory } from './story.ts';

export interface Search extends PlayOptions {
  readonly start: number;
  readonly seeds: number;
  /** The distance between two seeds. */
  readonly stride?: number;
  /** The steps of each story. */
  readonly steps: number;
  /** Stories that run side by side, since each mostly waits. */
  readonly width: number;
  /** Features that every story has. */
  readonly features?: readonly string[];
  /** No story begins once this returns true. */
  isOver?(): boolean;
}

export async function search(options: Search, onOutcome: (seed: number, outcome: Outcome) => void): Promise<void> {
  let count = 0;
  const work = async (): Promise<void> => {
    while (count < options.seeds && !options.isOver?.()) {
      const seed = options.start + count++ * (options.stride ?? 1);
      const draw = authorOf(seed, options.features);
      onOutcome(seed, await play((world, index) => (index < options.steps ? draw(world) : undefined), options));
    }
  };
  await Promise.all(Array.from({ length: options.width }, work));
}

export function replayCommand({ steps }: Outcome, { tolerated = [] }: PlayOptions = {}): string {
  const tolerate = tolerated.length > 0 ? ` --tolerate ${tolerated}` : '';
  return `npm run sim -- whole${tolerate} --story '${formatStory(steps)}'`;
}
