// Which new passwords the pages and prompts refuse, with the list that the build ships.
import { dictionary } from '@zxcvbn-ts/language-common';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { checkNewPassword, commonPasswordsText } from '../../../codec/text/new-password.ts';

const test = suite('new passwords');
const COMMON = commonPasswordsText('# the credit', dictionary['passwords-common']);
const verdictOf = async (password: string) =>
  (await checkNewPassword(password, 'Maximilian', () => COMMON))?.message ?? 'accepted';

test('a password that is short, common or like the user name is refused with its reason', async () => {
  const cases: [RegExp, string[]][] = [
    [/at least 8 characters/, ['', '1234567', '🔑🔑🔑🔑', 'e\u0301'.repeat(7)]],
    [/your user name/, ['Maximilian', 'maximilian', 'MAXIMILIAN!']],
    [/your user name/, ['maximilian2027', '2027-Maximilian!', 'M4x1m1l14n99', 'nailimixam1', 'Maximílian 1.2.1990']],
    [/your user name/, ['maximilianmaximilian', 'iammaximilian', 'maximilian-password', 'maximilian123456789']],
    [/too common/, ['Summer2027!', 'password2027', '2027welcome']],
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

test('the words of a name count, and a short name spoils no good password', async () => {
  const cases: [name: string, password: string, isAccepted: boolean][] = [
    ['daniela.meier', 'Meier2027!', false],
    ['daniela.meier', 'MeierDaniela', false],
    ['zdenka2', 'zdenka2027', false],
    ['jo', 'jo20272027', false],
    ['jo', 'major tulip', true],
    ['ann', 'planning tulips', true],
    ['(ann', 'x7Kq2m9Zd', true],
  ];
  for (const [name, password, isAccepted] of cases)
    assert.is((await checkNewPassword(password, name, () => COMMON)) === null, isAccepted, password);
});

test('the first and the last of the list are found', async () => {
  const listed = COMMON.trimEnd().split('\n').slice(1);
  assert.ok(listed.length > 15_000);
  for (const password of [listed[0]!, listed.at(-1)!]) assert.match(await verdictOf(password), 'too common');
});

test.run();
