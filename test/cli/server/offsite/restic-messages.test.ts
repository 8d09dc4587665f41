import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { resticError } from '../../../../cli/server/offsite/restic-errors.ts';
import { messagesIn } from '../../../../cli/server/offsite/restic-messages.ts';

const test = suite("restic's messages");
const variables = { RESTIC_REPOSITORY: '/mnt/lab' };
const NAMES = ['Quotation.pdf', 'a: quota.txt', 'Forbidden City', 'timed out: (507)', 'x" permission denied.txt'];

/** As restic 0.14 and 0.18 print them. `@` stands for a file's name. */
const CASES: [command: string, lines: string[], code: string][] = [
  [
    'check',
    [
      'error for tree 5c0d6e4a:',
      '  tree 5c0d6e4a: file "@" blob 0 size could not be found',
      'Fatal: repository contains errors',
    ],
    'INTEGRITY',
  ],
  [
    'restore',
    ['ignoring error for /@: lchown /srv/@: operation not permitted', 'Fatal: There were 1 errors'],
    'NEEDS_ATTENTION',
  ],
  [
    'restore',
    ['ignoring error for /@: write /srv/@: no space left on device', 'Fatal: There were 1 errors'],
    'DISK_FULL',
  ],
  ['restore', ['ignoring error for /@: ciphertext verification failed', 'Fatal: There were 1 errors'], 'INTEGRITY'],
  ['restore', ['Fatal: Unexpected content in /srv/@, starting at offset 0'], 'INTEGRITY'],
  ['backup', ['error: open @: permission denied'], 'PERMISSION'],
  [
    'backup',
    [
      'error: open @: input/output error',
      'Save(<data/5c0d6e4a>) returned error: Put "https://b/x": dial tcp: i/o timeout',
    ],
    'TIMEOUT',
  ],
];

test("a file's name changes no diagnosis, and is in no message", () => {
  for (const [command, lines, expected] of CASES)
    for (const name of NAMES) {
      const said = lines.flatMap((line) => messagesIn(line.replaceAll('@', name), command));
      const { code, message } = resticError(said, variables);
      assert.equal([code, message.includes(name)], [expected, false], `${name} in ${lines[0]}`);
    }
});

test.run();
