// The reconciler's rules, one case a line: base, local, remote, and the step that follows.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { parentOf } from '../../../../codec/group-path.ts';
import {
  assumedRemote,
  emptyRow,
  isEditOfMissing,
  type Local,
  NO_LOCAL,
  type Remote,
  type Row,
  type TreeView,
  UNCONFIRMED,
} from '../../../../daemon/folder/core/entries.ts';
import { baseAfterQuery, reconcile } from '../../../../daemon/folder/core/reconcile.ts';
import type { Policy, Step } from '../../../../daemon/folder/core/steps.ts';

const test = suite('reconcile');

/**
 * `-` nothing, `v1` a file with that content, `dir`, `>a` a link, `b1` a bundle, or a kind that only the disk has.
 * After it: `+x` executable, `@2` another mtime, `#2` another inode or entry id, `!` published again since, `?` an
 * unconfirmed base, `^` a mount point, `*1` a birth time.
 */
type Side = string;
type Entry = readonly [base: Side, local: Side, remote: Side, more?: Partial<Row>];

function parse(side: Side) {
  const word = /^[^+@#!?^*]*/.exec(side)![0];
  const kind = { v: 'file', b: 'bundle', d: 'directory', '>': 'link' }[word[0]!] ?? word;
  const content = kind === 'link' ? word.slice(1) : kind === 'file' || kind === 'bundle' ? word : '';
  const numberAfter = (sign: string) => Number(side.split(sign)[1]?.[0] ?? 1);
  return { kind, content, executable: side.includes('+x'), time: numberAfter('@'), id: numberAfter('#') };
}

function localOf(side: Side): Local | null {
  if (side === '-') return null;
  const { kind, content, executable, time, id } = parse(side);
  const note = side.includes('^') ? 'volume' : kind === 'ignored' ? '*.tmp' : '';
  const code = kind === 'problem' ? 'PERMISSION' : content;
  return {
    ...NO_LOCAL,
    kind: kind as Local['kind'],
    content: code,
    executable,
    mtime: `${time}000000`,
    inode: String(id),
    birth: side.split('*')[1] ?? '',
    note,
  };
}

function remoteOf(side: Side): Remote | null {
  if (side === '-') return null;
  const { kind, content, executable, time, id } = parse(side);
  const began = side.includes('?') ? UNCONFIRMED : side.includes('!') ? 9 : 1;
  const version = Number(content[1] ?? 0);
  return {
    kind: kind as Remote['kind'],
    content,
    executable,
    mtimeMs: time,
    id,
    began,
    revision: 1,
    version,
    size: 0,
    publisher: 'ann',
  };
}

function rowOf(path: string, [base, local, remote, more]: Entry): Row {
  const pair = base === '-' ? null : { local: localOf(base)!, remote: remoteOf(base)! };
  return { ...emptyRow(path), base: pair, local: localOf(local), remote: remoteOf(remote), state: 'dirty', ...more };
}

const TWO_WAY: Policy = {
  mode: 'two-way',
  ignoredBy: () => null,
  want: () => 'fetch',
  isSelected: () => true,
  mayEdit: () => true,
  mayRemove: () => true,
  nameProblem: () => null,
};

function inWords(step: Step): string {
  if (step.op === 'rest') return step.forget ? `${step.state}, no base` : step.state;
  if (step.op === 'problem') return step.problem.code;
  if (step.op === 'pull') return `pull ${step.path}${step.displace === 'archive' ? '' : ` (${step.displace})`}`;
  return `${step.op}${'from' in step ? ` from ${step.from}` : ''}${'executable' in step && step.executable ? ' +x' : ''}`;
}

/** The step for the first path. */
function decide(entries: Record<string, Entry>, policy: Partial<Policy> = {}): string {
  const rows = Object.entries(entries).map(([path, entry]) => rowOf(path, entry));
  const view: TreeView = {
    get: (path) => rows.find((row) => row.path === path) ?? emptyRow(path),
    children: (path) => rows.filter((row) => parentOf(row.path) === path),
    withInode: (inode) => rows.filter(({ base, local }) => (base?.local ?? local)?.inode === inode),
    withBaseId: (id) => rows.filter(({ base }) => base?.remote.id === id),
    holding: (hash) => rows.filter(({ base }) => base?.local.content === hash),
  };
  return inWords(reconcile(rows[0]!, view, { ...TWO_WAY, ...policy }));
}

function table(
  name: string,
  policy: Partial<Policy>,
  cases: readonly (readonly [Side, Side, Side, string, Row['marks']?])[],
): void {
  for (const [base, local, remote, expected, marks = {}] of cases) {
    test(`${name}: ${base} | ${local} | ${remote} ${Object.keys(marks)} → ${expected}`, () => {
      assert.is(decide({ f: [base, local, remote, { marks }] }, policy), expected);
    });
  }
}

table('two-way', {}, [
  ['v1', 'v1', 'v1', 'synced'],
  ['v1', '-', '-', 'synced, no base'],
  ['-', 'v1', '-', 'put'],
  ['v1', 'v2', 'v1', 'put'],
  ['v1', '-', 'v1', 'remove'],
  ['-', '-', 'v1', 'pull f'],
  ['v1', 'v1', 'v2', 'pull f'],
  ['v1', 'v1', '-', 'delete'],
  ['-', 'v1', 'v1', 'record'],
  ['v1', 'v2', 'v2', 'record'],
  ['v1', 'v1#2', 'v1', 'record'],
  ['-', 'v1', 'v2', 'pull f (conflict)'],
  ['v1', 'v2', 'v3', 'pull f (conflict)'],
  ['v1', 'v2', '-', 'put'],
  ['v1', '-', 'v2', 'pull f'],
  ['v1', '-', 'v1!', 'pull f'],
  ['v1?', '-', 'v1', 'pull f'],
  ['v1?', 'v2', 'v1', 'put'],
  ['-', 'dir', '-', 'mkdir'],
  ['-', '-', 'dir', 'pull f'],
  ['dir', '-', 'dir', 'remove'],
  ['dir', 'dir', '-', 'delete'],
  ['v1', 'dir', 'v1', 'mkdir'],
  ['v1', 'v1', 'dir', 'pull f'],
  ['dir', 'v1', 'dir', 'remove'],
  ['dir?', 'v1', 'dir', 'pull f (conflict)'],
  ['dir', 'dir', 'v1', 'delete'],
  ['v1', 'v2', 'dir', 'pull f (conflict)'],
  ['v1', 'dir', 'v2', 'move-aside'],
  ['-', 'dir', 'v1', 'move-aside'],
  ['-', 'dir', 'v1', 'pull f (conflict)', { unmovable: true }],
  ['-', '>a', '-', 'link'],
  ['>a', '>a', '>b', 'pull f'],
  ['>a', '>b', '>c', 'pull f (conflict)'],
  ['-', '-', '>../a', 'ignored, no base'],
  ['v1', 'v1', '>../a', 'FORBIDDEN'],
  ['b1', 'b1', 'b2', 'pull f'],
  ['b1', 'dir', 'b1', 'mkdir'],
  ['b1', 'dir', 'b2', 'pull f (conflict)'],
  ['b1', 'dir', 'dir', 'unpack-base'],
  ['b1', 'v1', 'dir', 'unpack-base'],
  ['b1', '-', 'dir', 'unpack-base'],
  ['v1', 'v1+x', 'v1', 'touch +x'],
  ['v1', 'v1@2', 'v1', 'touch'],
  ['v1', 'v1', 'v1+x', 'attributes +x'],
  ['v1', 'v1+x', 'v1@2', 'attributes +x'],
  ['v1', 'v2', 'v1+x', 'put +x'],
  ['v1', 'unsettled', 'v2', 'unsettled'],
  ['v1', 'problem', '-', 'PERMISSION'],
  ['v1', 'ignored', 'v2', 'ignore'],
  ['-', 'special', '-', 'ignored, no base'],
  ['v1', 'special', 'v1', 'FILE_EXISTS'],
  ['dir^', '-', 'dir', 'PATH_NOT_FOUND'],
  ['-', 'v1', '-', 'ask', { unverified: true }],
  ['-', 'v1', 'v2', 'ask', { unverified: true }],
  ['-', 'v1', '-', 'FORBIDDEN', { unshared: true }],
  ['v1?', 'v2', 'v1', 'pull f (unshared)', { corrupt: true }],
  ['v1', 'v2', 'v3', 'record', { incoming: [remoteOf('v2')!] }],
]);

table('without the right to edit', { mayEdit: () => false, mayRemove: () => false }, [
  ['-', 'v1', '-', 'put'],
  ['v1', 'v2', 'v1', 'FORBIDDEN'],
  ['v1', 'v2', 'v3', 'pull f (unshared)'],
  ['v1', '-', 'v1', 'pull f'],
  ['v1', 'v1@2', 'v1', 'record'],
  ['v1', 'v1+x', 'v1', 'FORBIDDEN'],
  ['-', 'dir', 'v1', 'pull f (conflict)'],
]);

table('send', { mode: 'send' }, [
  ['-', 'v1', '-', 'put'],
  ['v1', 'v2', 'v1', 'put'],
  ['v1', '-', 'v1', 'synced'],
  ['-', '-', 'v1', 'unselected'],
  ['v1', 'v1', 'v2', 'synced'],
  ['v1', 'v1', 'v1+x', 'record'],
  ['v1', 'v1+x', 'v2', 'record'],
  ['v1', 'v1@2', 'v2', 'record'],
  ['v1', 'v1', '-', 'NO_SUCH_SHARE'],
  ['v1', 'v2', '-', 'put'],
  ['v1', 'v2', 'v3', 'VERSION_CONFLICT'],
  ['-', 'v1', 'v2', 'FILE_EXISTS'],
  ['dir', 'v1', 'dir', 'FILE_EXISTS'],
]);

table('receive', { mode: 'receive' }, [
  ['-', '-', 'v1', 'pull f'],
  ['v1', 'v1', 'v2', 'pull f'],
  ['v1', 'v1', '-', 'delete'],
  ['v1', '-', 'v1', 'pull f'],
  ['-', 'v1', '-', 'ignored, no base'],
  ['v1', 'v2', '-', 'ignored, no base'],
  ['v1', 'v2', 'v1', 'FILE_EXISTS'],
  ['v1', 'v2', 'v3', 'FILE_EXISTS'],
  ['v1', 'v1+x', 'v1', 'record'],
]);

table('not selected', { want: () => 'evict', isSelected: () => false }, [
  ['-', '-', 'v1', 'unselected, no base'],
  ['v1', '-', 'v1', 'leaving'],
  ['v1?', '-', 'v1', 'unselected, no base'],
  ['v1', 'v1', 'v1', 'leaving'],
  ['v1', 'v1', 'v2', 'delete'],
  ['v1', 'v2', 'v1', 'put'],
  ['-', 'v1', '-', 'put'],
]);

table('ignored in the group', { ignoredBy: () => 'f' }, [
  ['-', '-', 'v1', 'ignore'],
  ['v1', '-', 'v1', 'ignore'],
  ['v1', 'v1', 'v2', 'ignore'],
  ['v1', 'v1', '-', 'ignore'],
]);

table('a name that this system refuses', { nameProblem: () => ({ message: 'reserved' }) }, [
  ['-', '-', 'v1', 'INVALID_NAME'],
]);

const is = (state: Row['state']) => ({ state });
const SEVERAL: readonly (readonly [string, Record<string, Entry>, string])[] = [
  ['a local rename', { new: ['-', 'v1', '-'], old: ['v1', '-', 'v1'] }, 'move from old'],
  [
    'a local rename of a file that the group has edited',
    { new: ['-', 'v1', '-'], old: ['v1', '-', 'v2'] },
    'move from old',
  ],
  ['a reused inode', { new: ['-', 'v2', '-'], old: ['v1', '-', 'v1'] }, 'put'],
  ['a hard link', { new: ['-', 'v1', '-'], old: ['v1', 'v1', 'v1'] }, 'put'],
  ['a rename and an edit', { new: ['-', 'v2*1', '-'], old: ['v1*1', '-', 'v1'] }, 'move from old'],
  ['the old name of a renamed and edited file', { old: ['v1*1', '-', 'v1'], new: ['-', 'v2*1', '-'] }, 'waiting'],
  ['a new file with the inode of a deleted one', { new: ['-', 'v2*2', '-'], old: ['v1*1', '-', 'v1'] }, 'put'],
  ['a rename and an edit on a disk without birth times', { new: ['-', 'v2', '-'], old: ['v1', '-', 'v1'] }, 'put'],
  [
    'an edited backup beside a new file of the old name',
    { new: ['-', 'v2*1', '-'], old: ['v1*1', 'v3#2', 'v1'] },
    'put',
  ],
  [
    'the same rename on both sides, and an edit here',
    { new: ['-', 'v2*1', 'v1'], old: ['v1*1', '-', '-'] },
    'rebase from old',
  ],
  ['a rename whose source is being debounced', { new: ['-', 'v1', '-'], old: ['v1', 'unsettled', 'v1'] }, 'moving'],
  ['a rename whose target is being debounced', { old: ['v1', '-', 'v1'], new: ['-', 'unsettled', '-'] }, 'waiting'],
  ['a rename of a file that the group has removed', { new: ['-', 'v1', '-'], old: ['v1', '-', '-'] }, 'put'],
  ['the same rename on both sides', { new: ['-', 'v1', 'v1'], old: ['v1', '-', '-'] }, 'rebase from old'],
  ['a rename in the group', { new: ['-', '-', 'v1'], old: ['v1', 'v1', '-'] }, 'rename from old'],
  [
    'a rename in the group of a file that is edited here',
    { new: ['-', '-', 'v1'], old: ['v1', 'v2', '-'] },
    'rename from old',
  ],
  [
    'a rename in the group of a file that is deleted here',
    { new: ['-', '-', 'v1'], old: ['v1', '-', '-'] },
    'pull new',
  ],
  ['an edit in a directory that the group removed', { 'd/f': ['v1#2', 'v2#2', '-'], d: ['dir', 'dir', '-'] }, 'put'],
  [
    'a new file of the group in a directory that is deleted here',
    { 'd/f': ['-', '-', 'v1#2'], d: ['dir', '-', 'dir', is('removing')] },
    'pull d (conflict)',
  ],
  [
    'a deleted directory with an unselected file',
    { d: ['dir', '-', 'dir'], 'd/f': ['-', '-', 'v1#2', is('unselected')] },
    'pull d',
  ],
  [
    'a removed directory with an ignored file',
    { d: ['dir', 'dir', '-'], 'd/f': ['-', 'ignored#2', '-', is('ignored')] },
    'lingering',
  ],
  [
    'a file in place of a directory with a new file',
    { d: ['dir', 'dir', 'v1#3'], 'd/f': ['-', 'v2#2', '-', is('waiting')] },
    'move-aside',
  ],
  ['a file below an unreadable directory', { 'd/f': ['v1#2', '-', 'v1#2'], d: ['dir', 'problem', 'dir'] }, 'waiting'],
  ['a file below a missing mount point', { 'd/f': ['v1#2', '-', 'v1#2'], d: ['dir^', '-', 'dir'] }, 'waiting'],
  [
    'a file below a file, as released data may have it',
    { 'd/f': ['-', '-', 'v1#2'], d: ['v2', 'v2', 'v2'] },
    'FILE_EXISTS',
  ],
];
for (const [name, entries, expected] of SEVERAL)
  test(`${name} → ${expected}`, () => assert.is(decide(entries), expected));

const ASKED: readonly (readonly [Entry, isPast: boolean, string, isGroupOlder?: boolean])[] = [
  [['-', 'v1', 'v2'], true, 'pull f'],
  [['-', 'v1', '-'], true, 'delete'],
  [['-', 'v1', 'v2'], false, 'pull f (conflict)'],
  [['-', 'v1', '-'], false, 'put'],
  [['v3?', 'v3', 'v1'], false, 'put', true],
  [['v3?', 'v3', 'v2'], false, 'pull f (conflict)'],
  [['v3?', 'v3', 'dir'], false, 'pull f (conflict)', true],
  [['v3?', 'v3', '-'], false, 'put'],
  [['v3?', 'v3', 'v4'], false, 'pull f (conflict)'],
  [['v1?', 'v2', 'v1'], false, 'put'],
];
for (const [[base, local, remote], isPast, expected, isGroupOlder] of ASKED) {
  test(`safe first sync: ${base} | ${local} | ${remote}, ${isPast ? 'an old copy' : 'unknown to the group'} → ${expected}`, () => {
    const row = rowOf('f', [base, local, remote]);
    const asked = baseAfterQuery(row, isPast, (row.remote?.revision ?? 0) - (isGroupOlder ? 0 : 1));
    assert.is(decide({ f: [base, local, remote, { base: asked }] }), expected);
  });
}

test('an edit of a missing entry names its base, unless the group may never have had that content', () => {
  const row = rowOf('f', ['v1?', 'v2', '-']);
  const undone = { ...row, base: { ...row.base, remote: assumedRemote(row.base.local) } };
  const savedOver = { ...row, marks: { replacedWhileOpen: true } };
  assert.equal([row, undone, savedOver].map(isEditOfMissing), [true, false, false]);
});

test.run();
