// When an operator's desktop announces the server's warnings, and what its icon shows.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { iconViewOf } from '../../../cli/desktop/menu.ts';
import { announcedTitlesOf, announceWarnings, type KnownWarning } from '../../../cli/desktop/server-warnings.ts';
import type { Health } from '../../../codec/tracker/health.ts';

const test = suite("the server's warnings on a desktop");
const DAY = 1_440;

type Warnings = Health['warnings'];
const warning = (code: string): Warnings[number] => ({ code, message: 'about management' });

/** Observes once a minute for three days. @returns the minutes with a notification. */
function announcedAt(warningsAt: (minute: number) => Warnings): number[] {
  let before: KnownWarning[] = [];
  return Array.from({ length: 3 * DAY }, (_, minute) => minute).filter((minute) => {
    const { known, due } = announceWarnings(before, warningsAt(minute), minute * 60_000);
    before = known;
    assert.not.match(due.join(), 'management');
    return due.length > 0;
  });
}

const CASES: [name: string, warningsAt: (minute: number) => Warnings, expected: number[]][] = [
  ['a warning comes at once, and then daily', () => [warning('OFFSITE'), warning('OFFSITE')], [0, DAY, 2 * DAY]],
  [
    "a warning with a later release's unknown code is announced at once, and then daily",
    () => [warning('NEWER')],
    [0, DAY, 2 * DAY],
  ],
  ['advice about a policy comes once', () => [warning('PASSWORD_ONLY')], [0]],
  [
    'a warning that ends and returns is announced again',
    (at) => (at === 0 || at === 9 ? [warning('OFFSITE')] : []),
    [0, 9],
  ],
  ['a restart is not announced', (at) => (at % 2 ? [warning('NOT_RUNNING')] : []), []],
  [
    'a warning about files that are still being stored is announced only after an hour',
    (at) => (at < 99 ? [{ ...warning('NOT_STORED'), is_passing: true }] : []),
    [60],
  ],
  [
    'files that keep arriving are never announced',
    () => [{ ...warning('NOT_STORED'), is_passing: true, is_progressing: true }],
    [],
  ],
  [
    "advice is not announced again after the server's health was briefly unknown",
    (at) => [warning(at === 5 ? 'HEALTH_UNKNOWN' : 'PASSWORD_ONLY')],
    [0],
  ],
];
for (const [name, warningsAt, expected] of CASES) test(name, () => assert.equal(announcedAt(warningsAt), expected));

test("the icon shows a server's warning but not its advice, and a stopped daemon takes precedence", () => {
  const serverTitles = announcedTitlesOf(
    announceWarnings([], [warning('OPEN_REGISTRATION'), warning('OFFSITE')], 0).known,
  );
  const { shape, text, menu } = iconViewOf([], { serverTitles });
  assert.equal(
    [shape, text, menu[1]!.action],
    ['warning', 'The off-site copy has failed or is incomplete', { kind: 'open_page' }],
  );
  assert.is(serverTitles.length, 1);
  assert.is(iconViewOf('not_running', { serverTitles }).shape, 'cross');
});

test.run();
