import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { joinOtpWords } from '../../../cli/input/otp.ts';
import { withoutPassword } from '../../../cli/shell/history.ts';
import { safety } from '../../harness/safety.ts';

const test = suite('--otp');

test('a code that the shell split into words is rejoined, without the argument that follows it', () => {
  const cases: [line: string, words: string[]][] = [
    ['ann --otp 123 456', ['ann', '--otp', '123 456']],
    ['--otp=123 456 ann', ['--otp=123 456', 'ann']],
    ['--otp 7kq2 m9xd 0t4w hc5e ann', ['--otp', '7kq2 m9xd 0t4w hc5e', 'ann']],
    ['--otp 123456 007', ['--otp', '123456', '007']],
    ['ann --otp ۱۲۳ ۷۸۹', ['ann', '--otp', '۱۲۳ ۷۸۹']],
    ['ann --otp', ['ann', '--otp']],
  ];
  for (const [line, words] of cases) assert.equal(joinOtpWords(line.split(' ')), words);
});

test("no code reaches the shell's history", () => {
  for (const line of ['login --otp 123456 ann', 'login ann --otp=123456', 'second_factor off --otp 123 456'])
    safety.not.match(withoutPassword(line.split(' ')).join(' '), /\d/);
});

test.run();
