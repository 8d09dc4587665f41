// Which texts are display names.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { displayNameProblem, nameWithId, normalizeDisplayName } from '../../../codec/text/display-name.ts';
import { escapeForNotifySend } from '../../../codec/text/notification-markup.ts';

const test = suite('codec/text display names');

test('names in any script pass, as people type them', () => {
  const names = [' Anna  Mu\u0308ller ', "O'Brien & <Sons>", 'R&D / 2027', 'علی\u200cرضا', '😀'.repeat(64), '.git'];
  for (const name of names) assert.is(displayNameProblem(normalizeDisplayName(name)), null, name);
  assert.is(normalizeDisplayName(names[0]!), 'Anna Müller');
});

test('empty, long, control and direction characters are refused', () => {
  const names = ['', ' ', '\u200b', 'x'.repeat(65), 'a\nb', 'a\u001b[2J', 'a\u2028b', 'a\u202eb', '\ud800', 'u\u0308'];
  for (const name of names) assert.type(displayNameProblem(name), 'string', JSON.stringify(name));
});

test('the id stands beside a name that differs from it', () => {
  assert.equal([nameWithId('a', 'Anna'), nameWithId('a', 'a'), nameWithId('a', null)], ['Anna (a)', 'a', 'a']);
});

test("a name stays text in a Linux desktop's notification", () => {
  assert.is(escapeForNotifySend('R&D <a href="x"> \\074b'), 'R&amp;D &lt;a href="x"&gt; \\\\074b');
});

test.run();
