import { execFileSync, spawnSync } from 'node:child_process';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { shellWord } from '../../../../codec/system/base/shell-word.ts';
import { testOrSkip } from '../../../harness/skip.ts';

const test = suite('shell word');

test('a shell reads back each word as it was', () => {
  const words = [
    'plain.txt',
    'a b',
    "it's",
    '',
    '-rf',
    '--',
    '$HOME',
    '`id`',
    '*',
    '[::1]:5000',
    '~',
    'a\nb',
    '"',
    '\\',
    'é',
    '#x',
    '!!',
  ];
  const said = execFileSync('sh', ['-c', `printf '%s\\0' ${words.map((word) => shellWord(word)).join(' ')}`], {
    encoding: 'utf8',
  });
  assert.equal(said.split('\0').slice(0, -1), words);
});

const HOSTILE = [
  "it's $(echo run) $x",
  '’; echo run; ‘',
  '`$x "y" & z',
  '“$(echo run)” | b',
  '@a',
  'a,b',
  '-a.txt',
  '=ls',
];

for (const shell of ['bash', 'zsh', 'fish']) {
  const refusal = spawnSync(shell, ['--version']).status === 0 ? null : `${shell} is not installed`;
  testOrSkip(test, `${shell} evaluates nothing in a name`, refusal, () => {
    const words = [...HOSTILE, "a\\'; echo run; \\", 'a\\\\b'];
    const line = `printf '%s\\n' ${words.map((word) => shellWord(word, 'linux')).join(' ')}`;
    assert.equal(execFileSync(shell, ['-c', line], { encoding: 'utf8' }).split('\n').slice(0, -1), words);
  });
}

test('PowerShell evaluates nothing in a name, and cmd.exe sees no operator outside double quotes', () => {
  assert.equal(
    HOSTILE.map((word) => shellWord(word, 'windows')),
    [
      "'it''s $(echo run) $x'",
      '"’; echo run; ‘"',
      '"```$x ""y"" & z"',
      '"`“`$(echo run)`” | b"',
      '"@a"',
      '"a,b"',
      '"-a.txt"',
      '=ls',
    ],
  );
});

test('a safe word stays unquoted, and one that could be a glob is quoted', () => {
  assert.equal(
    ['--v1.2/a+b@c,d=e:%', '[::1]:5000'].map((word) => shellWord(word)),
    ['--v1.2/a+b@c,d=e:%', "'[::1]:5000'"],
  );
});

test('on Windows paths stay as they are, and blanks are within double quotes', () => {
  const words = ['C:\\data\\peer-2', 'C:\\Users\\Ann Lee\\peer', '50%'].map((word) => shellWord(word, 'windows'));
  assert.equal(words, ['C:\\data\\peer-2', '"C:\\Users\\Ann Lee\\peer"', '"50%"']);
});

test.run();
