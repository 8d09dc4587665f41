// Ages and local times as people type them.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { parseTime } from '../../../codec/text/typed-time.ts';

const test = suite('moments');
const at = (local: string) => new Date(local).getTime();
const NOW = at('2026-03-01T15:00:00');

const READ = {
  '2026-03-01T13:00:00': ['2h', '2 h', '2H', '2hours', '2 hours ago', '2hrs', '120min', '-2h', ' 2h\r', '２h'],
  '2026-03-01T13:30:00': ['1h30m', '1h 30min', '1.5h', '1,5h', '1 hour and 30 minutes ago', '13:30', '1:30 PM'],
  '2026-03-01T14:00:00': [
    '2pm',
    '2 p.m.',
    'today 14:00',
    'today at 2pm',
    'an hour ago',
    '2026-03-01T14:00',
    '2026/3/1 2pm',
  ],
  '2026-03-01T12:00:00': ['noon', '12pm'],
  '2026-03-01T00:00:00': ['today', 'midnight', '12am', '2026-03-01'],
  '2026-02-28T15:00:00': ['yesterday', 'Yesterday', '1d', 'a day ago'],
  '2026-02-28T09:15:00': ['yesterday 9:15', 'yesterday at 9:15am'],
  '2026-02-27T09:15:00.250Z': [
    '2026-02-27T09:15:00.250Z',
    '2026-02-27 10:15:00.250123+0100',
    '2026-02-27 09:15:00.25 UTC',
  ],
};
for (const [meant, forms] of Object.entries(READ)) {
  test(`${forms.join(' | ')} is parsed as ${meant}`, () => {
    for (const form of forms) assert.is(parseTime(form, NOW), at(meant), form);
  });
}

test('an unclear time is refused with the reason', () => {
  for (const [cause, forms] of [
    [/ambiguous/, ['1M', '3/4', '03.04.2026', '3-4-26']],
    [/future/, ['4pm', '2026-03-02']],
    [/not a valid/, ['2026-02-30', '13pm', '25:00', '2026-13-01']],
  ] as const) {
    for (const form of forms) assert.throws(() => parseTime(form, NOW), cause, form);
  }
});

test('text in no known time format parses as null, so that it can name a snapshot', () => {
  for (const form of ['', '2', '1h30', '2 months', 'last week', 'monday', '1,500s', 'submitted', 'h']) {
    assert.is(parseTime(form, NOW), null, form);
  }
});

test.run();
