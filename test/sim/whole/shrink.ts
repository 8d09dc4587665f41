// Shortens a failing story: removes steps, and then flags, while the same kind of violation remains.
import { type Outcome, type PlayOptions, play } from './play.ts';
import type { Step } from './story.ts';

/** Candidates that are played side by side, since a story mostly waits. */
const WIDTH = 6;
/** A shorter wait than a verdict needs. The result is played again with the full one. */
const STEADY_MS = 2_000;

export function replay(steps: readonly Step[], options: PlayOptions): Promise<Outcome> {
  return play((_, index) => steps[index], options);
}

/** Returns the shortest failure that it finds before the deadline, on the clock of `performance.now()`. */
export async function shrink(failure: Outcome, options: PlayOptions, deadlineMs: number): Promise<Outcome> {
  const fails = ({ violation }: Outcome): boolean => violation?.kind === failure.violation!.kind;
  let { steps } = failure;

  /** Tries each edit, and keeps those after which the story still fails. */
  const tryEdits = async (edits: readonly Edit[]): Promise<void> => {
    const failsAfter = async (edit: Edit): Promise<boolean> => {
      const edited = edit(steps);
      return edited.length > 0 && fails(await replay(edited, { ...options, steadyMs: STEADY_MS }));
    };
    for (let at = 0; at < edits.length && performance.now() < deadlineMs; at += WIDTH) {
      const batch = edits.slice(at, at + WIDTH);
      const results = await Promise.all(batch.map(failsAfter));
      const good = batch.filter((_, index) => results[index]);
      const all: Edit = (story) => good.reduce((edited, edit) => edit(edited), story);
      if (good.length > 1 && (await failsAfter(all))) steps = all(steps);
      else for (const edit of good) if (edit === good[0] || (await failsAfter(edit))) steps = edit(steps);
    }
  };

  for (let size = Math.ceil(steps.length / WIDTH); ; size = Math.ceil(size / 2)) {
    await tryEdits(removals(steps, size));
    if (size === 1) break;
  }
  await tryEdits(
    ['hurry', 'large', 'inPlace', 'force', 'detach']
      .filter((flag) => steps.some(({ args }) => args[flag]))
      .map(withoutFlag),
  );

  const shortest = await replay(steps, options);
  return fails(shortest) ? shortest : failure;
}

type Edit = (steps: readonly Step[]) => readonly Step[];

/** Returns an edit for each run of this many steps, the last first. */
function removals(steps: readonly Step[], size: number): Edit[] {
  const edits: Edit[] = [];
  for (let at = 0; at < steps.length; at += size) {
    const removed = steps.slice(at, at + size);
    edits.unshift((story) => story.filter((step) => !removed.includes(step)));
  }
  return edits;
}

function withoutFlag(flag: string): Edit {
  return (story) => story.map((step) => ({ ...step, args: { ...step.args, [flag]: undefined } }));
}
