// Which new passwords the pages and prompts refuse, with the list that the build ships.
import { dictionary } from '@zxcvbn-ts/language-common';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { checkNewPassword, commonPasswordsText } from '../../../codec/text/new-password.ts';

const test = suite('new passwords');
const COMMON = commonPasswordsText('# the credit', dictionary['passwords-common']);
const verdictOf = async (password: string) =>
  (await checkNewPassword(password, 'Maximilian', () => COMMON))?.message ?? 'accepted';

test('each is refused with its reason', async () => {
  const cases: [RegExp, string[]][] = [
    [/at least 8 characters/, ['', '1234567', '🔑🔑🔑🔑', 'e\u0301'.repeat(7)]],
    [/your user name/, ['Maximilian', 'maximilian', 'MAXIMILIAN!']],
    [/too common/, ['password', 'PassWord', '12345678', 'Password1!', 'iloveyou ', 'qwertyuiop', 'changeme']],
    [/too common/, ['aaaaaaaa', '        ', 'abababab', '87654321', 'abcdefgh', '34567890']],
    [
      /accepted/,
      ['a password', 'correct horse', 'maximilian in 3 words', 'pässwörd mit ß', '# the credit', '.*(x|y)+$'],
    ],
  ];
  for (const [expected, passwords] of cases)
    for (const password of passwords) assert.match(await verdictOf(password), expected, password);
});

test('the first and the last of the list are found', async () => {
  const listed = COMMON.trimEnd().split('\n').slice(1);
  assert.ok(listed.length > 15_000);
  for (const password of [listed[0]!, listed.at(-1)!]) assert.match(await verdictOf(password), 'too common');
});

test.run();
