// A story is a list of steps. Its text is what a failure prints, and what `--story` replays:
//
//   ann publish path=src/a n=1; bob get name=a to=dl/a update hurry; bob logout
export const PEOPLE = ['ann', 'bob', 'cat'] as const;
export type Person = (typeof PEOPLE)[number];

export interface Step {
  readonly who: Person;
  readonly kind: string;
  /** With `hurry`, the next step begins at once, instead of when the daemons have come to rest. */
  readonly args: Readonly<Record<string, string | number | boolean | undefined>>;
}

export function formatStep({ who, kind, args }: Step): string {
  const words = Object.entries(args)
    .filter(([, value]) => value !== undefined && value !== false)
    .map(([key, value]) => (value === true ? key : `${key}=${value}`));
  return [who, kind, ...words].join(' ');
}

export function formatStory(steps: readonly Step[]): string {
  return steps.map(formatStep).join('; ');
}

export function parseStory(text: string): Step[] {
  return text.split(';').map((line) => {
    const [name, kind = '', ...words] = line.trim().split(/\s+/);
    const who = PEOPLE.find((person) => person === name);
    if (!who) throw new Error(`The step "${line.trim()}" must begin with one of: ${PEOPLE.join(', ')}`);
    return { who, kind, args: Object.fromEntries(words.map(parseArgument)) };
  });
}

function parseArgument(word: string): [string, string | number | boolean] {
  const [key, value] = word.split('=');
  if (value === undefined) return [key!, true];
  return [key!, /^\d+$/.test(value) ? Number(value) : value];
}
