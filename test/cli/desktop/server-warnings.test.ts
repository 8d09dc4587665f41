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
  ['so does one of a later release', () => [warning('NEWER')], [0, DAY, 2 * DAY]],
  ['advice about a policy comes once', () => [warning('PASSWORD_ONLY')], [0]],
  ['one that returns is new', (at) => (at === 0 || at === 9 ? [warning('OFFSITE')] : []), [0, 9]],
  ['a restart is not announced', (at) => (at % 2 ? [warning('NOT_RUNNING')] : []), []],
  ['files on their way take an hour', (at) => (at < 99 ? [{ ...warning('NOT_STORED'), is_passing: true }] : []), [60]],
  ['unknown health repeats no advice', (at) => [warning(at === 5 ? 'HEALTH_UNKNOWN' : 'PASSWORD_ONLY')], [0]],
];
for (const [name, warningsAt, expected] of CASES) test(name, () => assert.equal(announcedAt(warningsAt), expected));

test("the icon shows a warning, but no advice, and this computer's standstill comes first", () => {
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
