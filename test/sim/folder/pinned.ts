// Shrunk scenarios, kept as text in pinned/. A seed would not do: it means other actions after each change of
// scenario.ts.
//
//   the scenario's name
//   {"third":"receive"}              the settings that differ from PLAIN
//   create:0:81:3 kill:2:7:0         the actions, as kind:computer:seed:steps
import { readFileSync, writeFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import type { Action, ActionKind, Scenario } from './scenario.ts';

/** `regressions` failed before a fix. `mutants` fail with the mutant of their name. */
type Collection = 'regressions' | 'mutants';

const PLAIN: Omit<Scenario, 'actions' | 'theme'> = {
  isAlone: false,
  third: 'two-way',
  hasRules: false,
  guardWeight: 1,
  disks: Array(3).fill({ ignoresCase: false, hasHardLinks: true }),
};

export function readPinned(collection: Collection): Map<string, Scenario> {
  const blocks = readFileSync(fileOf(collection), 'utf8').matchAll(/^(.+)\r?\n(.+)\r?\n(.+)$/gm);
  return new Map(
    blocks.map(([, name, settings, actions]) => [
      name!,
      { ...PLAIN, ...JSON.parse(settings!), actions: actions!.split(' ').map(actionOf) },
    ]),
  );
}

/** Adds the scenario, or replaces the one of that name. */
export function pin(collection: Collection, name: string, scenario: Scenario): void {
  const blocks = [...readPinned(collection).set(name, scenario)].map(([title, one]) => `${title}\n${textOf(one)}\n`);
  writeFileSync(fileOf(collection), blocks.join('\n'));
}

/** Relative to the project's root, so that a mutated copy of the sources uses the project's files. */
function fileOf(collection: Collection): string {
  return `test/sim/folder/pinned/${collection}.txt`;
}

function textOf({ actions, ...settings }: Scenario): string {
  const special = Object.entries(settings).filter(([key, value]) => !isDeepStrictEqual(value, Reflect.get(PLAIN, key)));
  const words = actions.map(({ kind, computer, seed, steps }) => [kind, computer, seed, steps].join(':'));
  return `${JSON.stringify(Object.fromEntries(special))}\n${words.join(' ')}`;
}

function actionOf(word: string): Action {
  const [kind, computer, seed, steps] = word.split(':');
  return { kind: kind as ActionKind, computer: Number(computer), seed: Number(seed), steps: Number(steps) };
}
