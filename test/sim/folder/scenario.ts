// A scenario is everything that a seed decides in advance: the disks, and a list of actions that can be shrunk.
import type { Mode } from '../../../daemon/folder/core/steps.ts';
import { Prng } from '../cluster/prng.ts';
import type { DriveAction } from './drive.ts';
import type { FAULTS } from './faults.ts';
import { LATE_STORE_FROM_SEED, lateStoreScenarioOf } from './store.ts';
import type { USER_ACTIONS } from './users.ts';

/** Actions that take time: run.ts plays them. */
type Episode = 'handOver' | 'rest' | 'keepWriting' | 'redirect' | 'loseMarker';
export type ActionKind = keyof typeof USER_ACTIONS | keyof typeof FAULTS | Episode | DriveAction;

export interface Action {
  readonly kind: ActionKind;
  readonly computer: number;
  /** Decides the action's paths, and the schedule until the next action. */
  readonly seed: number;
  readonly steps: number;
}

export interface Scenario {
  /**
   * One user works at a time, and another takes over only when everything is in sync. The result is then known exactly.
   */
  readonly isAlone: boolean;
  /** The mode of the third computer. Nobody works on one that only receives. */
  readonly third: Mode;
  /** The third computer is the server's store, which has a seat instead of a membership. */
  readonly hasStore?: true;
  /** The second computer's folder is hidden, and its user works in the drive. */
  readonly hasDrive?: true;
  /** Ignore rules come and go. */
  readonly hasRules: boolean;
  readonly theme: string;
  /** With 50, the guard holds from two files on. */
  readonly guardWeight: number;
  /** Without it, a full scan of these small folders takes one step. */
  readonly scanStepEntries?: number;
  readonly disks: readonly { ignoresCase: boolean; hasHardLinks: boolean }[];
  readonly actions: readonly Action[];
}

const kinds = (text: string) => text.split(' ') as ActionKind[];

const DAILY_WORK = kinds('create create mkdir edit rename remove');
const OTHER_WORK = kinds('symlink editKeepingMtime save copy chmod renameOver changeKind open writeThroughHandle');
const CRASHES = kinds('start start start killSoon handOver');
const OTHER_FAULTS = kinds('kill powerCut freeze hourPasses network loseMessages loseEvents renumberInodes browse');

/** What a seed concentrates on, so that the actions that matter to each other meet often. */
export const THEMES = {
  edits: kinds('edit remove changeKind'),
  backups: kinds('backUp restore wipe reinstall removeAndAdd loseMarker select'),
  recovery: kinds('backUpTrackers recoverTrackers rollBackTrackers rollBackTrackers rest'),
  access: kinds('makeReader lock lock lock endLocks restrictEdits'),
  selection: kinds('select select select copy open writeThroughHandle pause unplug wipe rest'),
  archive: kinds(
    'limitArchive monthPasses forgetVersions copy open writeThroughHandle hardLink deleteOnPage fillDisk rest rest',
  ),
  ignoring: kinds('ignoreHere ignoreHere ignoreInGroup edit kill rest'),
  copies: kinds('makeUnreadable keepWriting kill pause unplug limitRoom remove rest'),
  refusals: kinds('misname limitEntries membership membership editAll editAll rest'),
  retiring: kinds('retire retire logIn edit network kill rest'),
  purging: kinds('purge purge purge removeInGroup copy edit kill pause backUp restore rest rest'),
  bundles: kinds('uploadBundle rest network remove edit'),
};

/** The seeds from here on begin with a tree of directories, and half of their actions concern its renames. */
export const MOVES_FROM_SEED = 1_000_000;
const MOVES = kinds('renameDirectory renameDirectory renameDirectory rotate rotate create mkdir browse network kill');
const PLANTING = kinds('mkdir mkdir mkdir create create create create');

/**
 * From here on, a full scan reads one directory in each round, daemons restart often, and users work in a larger tree.
 */
export const SCANS_FROM_SEED = 2_000_000;
const SCANS = kinds('kill start start rescan rescan renameDirectory rotate rename edit edit create remove');

/**
 * A million seeds from here on go back to a backup of the trackers, beside every mode, while users keep files private
 * and the owner purges.
 */
export const RESTORES_FROM_SEED = 7_000_000;
const RESTORES = [
  kinds('edit edit edit kill start rest rest select'),
  kinds('ignoreInGroup ignoreInGroup edit editAll create rest rest'),
  kinds('keepPrivate keepPrivate renameDirectory renameDirectory changeGroupRule changeGroupRule rest rest'),
  kinds('purge purge renameDirectory rename copy kill kill start rest'),
];

function restoreScenarioOf(seed: number): Scenario {
  const prng = new Prng(~seed >>> 0);
  const scenario = themedScenarioOf(seed);
  const mixed = RESTORES[seed % RESTORES.length]!;
  const actionOf = (kind: ActionKind): Action => ({ kind, computer: 0, seed: prng.uint32(), steps: 0 });
  const work = scenario.actions.map((action) => (prng.chance(0.7) ? { ...action, kind: prng.pick(mixed) } : action));
  const restore = actionOf(prng.pick(kinds('recoverTrackers rollBackTrackers')));
  const actions = work
    .toSpliced(prng.int(work.length >> 1, work.length), 0, restore)
    .toSpliced(prng.int(0, 4), 0, actionOf('backUpTrackers'));
  return {
    ...scenario,
    theme: `restores ${scenario.theme}`,
    isAlone: false,
    third: prng.pick<Mode>(['two-way', 'receive', 'receive', 'send']),
    actions: [...[...PLANTING, 'rest' as const].map(actionOf), ...actions],
  };
}

/**
 * A million seeds from here on free files beside snapshots and departures, and change directories that were uploaded as
 * one item.
 */
export const LAST_COPIES_FROM_SEED = 8_000_000;
const LAST_COPIES = [
  kinds('snapshot select select select edit edit rest rest'),
  kinds('membership membership select select snapshot edit create rest rest'),
  kinds('uploadBundle ignoreHere ignoreInGroup browse browse edit edit editAll remove killSoon start rest rest'),
];

function lastCopiesScenarioOf(seed: number): Scenario {
  const prng = new Prng(~seed >>> 0);
  const scenario = themedScenarioOf(seed);
  const mixed = LAST_COPIES[seed % LAST_COPIES.length]!;
  const first = mixed.includes('uploadBundle') ? kinds('uploadBundle ignoreHere') : PLANTING;
  const planting = [...first, 'rest' as const].map((kind) => ({ kind, computer: 0, seed: prng.uint32(), steps: 0 }));
  const work = scenario.actions.map((action) => (prng.chance(0.7) ? { ...action, kind: prng.pick(mixed) } : action));
  const theme = `last copies ${scenario.theme}`;
  return { ...scenario, theme, isAlone: false, hasRules: true, actions: [...planting, ...work] };
}

/**
 * A million seeds from here on stop sharing and free single files, while users rename and delete them and their
 * directories.
 */
const MARKS_FROM_SEED = 9_000_000;
const MARKS = kinds(
  'stopShare stopShare freeFile renameDirectory renameDirectory rename remove create kill start rest',
);

function markScenarioOf(seed: number): Scenario {
  const prng = new Prng(~seed >>> 0);
  const scenario = themedScenarioOf(seed);
  const planting = [...PLANTING, 'rest' as const].map((kind) => ({ kind, computer: 0, seed: prng.uint32(), steps: 0 }));
  const work = scenario.actions.map((action) => (prng.chance(0.7) ? { ...action, kind: prng.pick(MARKS) } : action));
  // In half of the seeds the others start late, so that the first computer has the only copies.
  const stops = [1, 2].map((computer) => ({ kind: 'kill' as const, computer, seed: 1, steps: 0 }));
  const actions = [...(prng.chance(0.5) ? stops : []), ...planting, ...work];
  return { ...scenario, theme: `marks ${scenario.theme}`, isAlone: false, actions };
}

/**
 * A million seeds from here on keep files private with a .gitignore, whole or flawed, while others rename, edit and
 * delete that.
 */
export const GITIGNORES_FROM_SEED = 10_000_000;
const GITIGNORES = kinds('cover cover cover renameDirectory renameDirectory rename edit remove kill start rest rest');

function gitignoreScenarioOf(seed: number): Scenario {
  const prng = new Prng(~seed >>> 0);
  const scenario = themedScenarioOf(seed);
  const first = [...kinds('useGitignore'), ...PLANTING, 'rest' as const];
  const planting = first.map((kind) => ({ kind, computer: 0, seed: prng.uint32(), steps: 0 }));
  const work = scenario.actions.map((action) =>
    prng.chance(0.6) ? { ...action, kind: prng.pick(GITIGNORES) } : action,
  );
  return { ...scenario, theme: `gitignores ${scenario.theme}`, isAlone: false, actions: [...planting, ...work] };
}

/**
 * A million seeds from here on are those of the other ranges, in which users also end their folders and name them
 * again.
 */
export const ENDINGS_FROM_SEED = 11_000_000;

function endingScenarioOf(seed: number): Scenario {
  const prng = new Prng(~seed >>> 0);
  const scenario = scenarioOf(prng.pick(RANGES.filter((from) => from < ENDINGS_FROM_SEED)) + prng.int(0, 999_999));
  const computer = prng.int(0, 2);
  const actions = scenario.actions.flatMap((action): Action[] =>
    prng.chance(0.12)
      ? [action, { kind: 'unsync', computer, seed: prng.uint32(), steps: prng.pick([3, 30]) }]
      : [action],
  );
  return { ...scenario, theme: `${scenario.theme} endings`, isAlone: false, actions };
}

/** A million seeds from here on replace and link directories while a member who works in them is away. */
export const ABSENCES_FROM_SEED = 12_000_000;
const WORK_WHILE_AWAY = kinds('edit edit create create renameDirectory');
const REPLACING = kinds('rotate rotate rotate renameDirectory remove mkdir lock');

function absenceScenarioOf(seed: number): Scenario {
  const prng = new Prng(~seed >>> 0);
  const scenario = themedScenarioOf(seed);
  const actionOf = (kind: ActionKind, computer = 0): Action => ({ kind, computer, seed: prng.uint32(), steps: 0 });
  const away = prng.int(1, 2);
  const [leave, back] = prng.pick(['pause pause', 'unsync unsync', 'network network', 'kill start'].map(kinds));
  const actions = [
    ...[...PLANTING, 'rest' as const].map((kind) => actionOf(kind)),
    ...[leave!, 'rest' as const].map((kind) => actionOf(kind, away)),
    ...Array.from({ length: 3 }, () => actionOf(prng.pick(WORK_WHILE_AWAY), away)),
    ...Array.from({ length: 3 }, () => [actionOf(prng.pick(REPLACING)), actionOf('rest')]).flat(),
    actionOf(back!, away),
    ...scenario.actions.slice(0, 10),
  ];
  return { ...scenario, theme: `absences ${scenario.theme}`, isAlone: false, actions };
}

/** A million seeds from here on write files in stages, and meet unknown errors of the disk. */
const WRITERS_FROM_SEED = 13_000_000;
const WRITERS = kinds('redirect redirect failCalls failCalls failCalls rest');

function writerScenarioOf(seed: number): Scenario {
  const prng = new Prng(~seed >>> 0);
  const scenario = themedScenarioOf(seed);
  const planting = [...PLANTING, 'rest' as const].map((kind) => ({ kind, computer: 0, seed: prng.uint32(), steps: 0 }));
  const work = scenario.actions.map((action) => (prng.chance(0.3) ? { ...action, kind: prng.pick(WRITERS) } : action));
  return { ...scenario, theme: `writers ${scenario.theme}`, actions: [...planting, ...work] };
}

/** A million seeds from here on are those of the other ranges, with the server's store as the third computer. */
const STORE_FROM_SEED = 14_000_000;
/** What only a person does with a computer. */
const PERSONAL = kinds('lock makeReader stopShare freeFile limitRoom ignoreHere keepPrivate pause unsync');

function storeScenarioOf(seed: number): Scenario {
  const prng = new Prng(~seed >>> 0);
  const ranges = [RESTORES_FROM_SEED, RESTORES_FROM_SEED, ...RANGES.filter((from) => from < STORE_FROM_SEED)];
  const scenario = scenarioOf(prng.pick(ranges) + prng.int(0, 999_999));
  const actions = scenario.actions.flatMap((action): Action[] => {
    const own = action.computer === 2 && PERSONAL.includes(action.kind) ? { ...action, computer: 1 } : action;
    const kind = prng.pick(kinds('membership retire logIn logIn'));
    return prng.chance(0.05) ? [own, { kind, computer: 2, seed: prng.uint32(), steps: prng.pick([3, 30]) }] : [own];
  });
  return { ...scenario, theme: `store ${scenario.theme}`, third: 'receive', hasStore: true, actions };
}

/** A million seeds from here on have an operator, who suspends, resumes, removes and adds a person with last copies. */
const OPERATOR_FROM_SEED = 20_000_000;
const AFTER_RETIREMENT = kinds('resume resume logIn suspend rename renameDirectory edit remove rest');

function operatorScenarioOf(seed: number): Scenario {
  const prng = new Prng(~seed >>> 0);
  const on = (computer: number, all: readonly ActionKind[]): Action[] =>
    all.map((kind) => ({ kind, computer, seed: prng.uint32(), steps: prng.pick([0, 3, 30]) }));
  const round = (): Action[] => {
    const leaver = prng.int(0, 1);
    const others = [1 - leaver, 2];
    return [
      ...others.flatMap((computer) => (prng.chance(0.8) ? on(computer, ['kill']) : [])),
      ...on(leaver, [...kinds('start edit create rest'), prng.pick(kinds('suspend suspend retire'))]),
      ...others.flatMap((computer) => on(computer, ['start'])),
      ...Array.from({ length: prng.int(0, 5) }, () => on(prng.int(0, 2), [prng.pick(AFTER_RETIREMENT)])).flat(),
      ...on(leaver, kinds('removePerson rest addPerson')),
    ];
  };
  const actions = [...on(0, [...PLANTING, 'rest']), ...round(), ...round()];
  const store = prng.chance(0.3) && ({ third: 'receive', hasStore: true } as const);
  return { ...themedScenarioOf(seed), theme: 'operator', isAlone: false, actions, ...store };
}

/** A million seeds from here on have a user who works in the drive, beside two who work in folders. */
const DRIVE_FROM_SEED = 31_000_000;
const DRIVE_WORK = kinds('driveWrite driveWrite driveWrite driveAppend driveRemove driveRemove driveRename cleanDisk');
const BESIDE_DRIVE = kinds('create edit edit remove rename renameDirectory mkdir rest rest');
const DRIVE_FAULTS = kinds('kill start start start network pause loseEvents');

function driveScenarioOf(seed: number): Scenario {
  const prng = new Prng(~seed >>> 0);
  const scenario = themedScenarioOf(seed);
  const planting = [...PLANTING, 'rest' as const].map((kind) => ({ kind, computer: 0, seed: prng.uint32(), steps: 0 }));
  const work = scenario.actions.map((action): Action => {
    if (prng.chance(0.15)) return { ...action, kind: prng.pick(DRIVE_FAULTS) };
    if (prng.chance(0.6)) return { ...action, kind: prng.pick(DRIVE_WORK), computer: 1 };
    return { ...action, kind: prng.pick(BESIDE_DRIVE), computer: prng.pick([0, 2]) };
  });
  const setting = { theme: 'drive', isAlone: false, hasRules: false, hasDrive: true } as const;
  return { ...scenario, ...setting, actions: [...planting, ...work] };
}

/** The first seed of each kind of scenario. */
export const RANGES = [
  0,
  MOVES_FROM_SEED,
  SCANS_FROM_SEED,
  RESTORES_FROM_SEED,
  LAST_COPIES_FROM_SEED,
  MARKS_FROM_SEED,
  GITIGNORES_FROM_SEED,
  ENDINGS_FROM_SEED,
  ABSENCES_FROM_SEED,
  WRITERS_FROM_SEED,
  STORE_FROM_SEED,
  LATE_STORE_FROM_SEED,
  OPERATOR_FROM_SEED,
  DRIVE_FROM_SEED,
];

export function scenarioOf(seed: number): Scenario {
  if (seed >= DRIVE_FROM_SEED && seed < DRIVE_FROM_SEED + 1_000_000) return driveScenarioOf(seed);
  if (seed >= OPERATOR_FROM_SEED && seed < OPERATOR_FROM_SEED + 1_000_000) return operatorScenarioOf(seed);
  if (seed >= STORE_FROM_SEED && seed < STORE_FROM_SEED + 1_000_000) return storeScenarioOf(seed);
  if (seed >= LATE_STORE_FROM_SEED && seed < LATE_STORE_FROM_SEED + 1_000_000)
    return lateStoreScenarioOf(seed, themedScenarioOf(seed));
  if (seed >= WRITERS_FROM_SEED && seed < WRITERS_FROM_SEED + 1_000_000) return writerScenarioOf(seed);
  if (seed >= ABSENCES_FROM_SEED && seed < ABSENCES_FROM_SEED + 1_000_000) return absenceScenarioOf(seed);
  if (seed >= ENDINGS_FROM_SEED && seed < ENDINGS_FROM_SEED + 1_000_000) return endingScenarioOf(seed);
  if (seed >= LAST_COPIES_FROM_SEED && seed < LAST_COPIES_FROM_SEED + 1_000_000) return lastCopiesScenarioOf(seed);
  if (seed >= GITIGNORES_FROM_SEED && seed < GITIGNORES_FROM_SEED + 1_000_000) return gitignoreScenarioOf(seed);
  if (seed >= MARKS_FROM_SEED && seed < MARKS_FROM_SEED + 1_000_000) return markScenarioOf(seed);
  if (seed >= RESTORES_FROM_SEED && seed < RESTORES_FROM_SEED + 1_000_000) return restoreScenarioOf(seed);
  const scenario = themedScenarioOf(seed);
  if (seed < MOVES_FROM_SEED) return scenario;
  const prng = new Prng(~seed >>> 0);
  const isOfScans = seed >= SCANS_FROM_SEED;
  const [tree, mixed] = isOfScans ? [[...PLANTING, ...PLANTING], SCANS] : [PLANTING, MOVES];
  const planting = [...tree, 'rest' as const].map((kind) => ({ kind, computer: 0, seed: prng.uint32(), steps: 0 }));
  const actions = scenario.actions.map((action) => (prng.chance(0.5) ? { ...action, kind: prng.pick(mixed) } : action));
  const theme = `${isOfScans ? 'scans' : 'moves'} ${scenario.theme}`;
  return { ...scenario, theme, actions: [...planting, ...actions], ...(isOfScans && { scanStepEntries: 1 }) };
}

function themedScenarioOf(seed: number): Scenario {
  const prng = new Prng(seed);
  const names = Object.keys(THEMES) as (keyof typeof THEMES)[];
  const chosen = [names[seed % names.length]!, ...(prng.chance(0.3) ? [prng.pick(names)] : [])];
  const themed = chosen.flatMap((name) => THEMES[name]);
  const isAlone = prng.chance(0.5) && !['access', 'recovery', 'bundles'].includes(chosen[0]!);
  const disks = [0, 1, 2].map(() => ({ ignoresCase: prng.chance(0.25), hasHardLinks: prng.chance(0.8) }));
  // Each seed leaves some kinds out, so that the others meet more often.
  const some = (all: ActionKind[]) => all.filter(() => prng.chance(0.6));
  const work = [...DAILY_WORK, ...some(OTHER_WORK)];
  const faults = [...CRASHES, ...some(OTHER_FAULTS)];
  const faultShare = prng.pick([0, 0.2, 0.4]);
  const actions = Array.from({ length: prng.int(10, 40) }, (_, index) => ({
    kind: prng.pick(index > 2 && prng.chance(0.35) ? themed : prng.chance(faultShare) ? faults : work),
    computer: prng.int(0, 2),
    seed: prng.uint32(),
    steps: prng.pick([0, 0, 3, 10, 30, 80]),
  }));
  const third = prng.pick<Mode>(['two-way', 'two-way', 'two-way', 'receive', isAlone ? 'receive' : 'send']);
  const guardWeight = prng.pick([1, 1, chosen.includes('refusals') ? 50 : 1, 50]);
  return {
    theme: chosen.join(' '),
    isAlone,
    third,
    disks,
    actions,
    guardWeight,
    hasRules: chosen.includes('ignoring'),
  };
}
