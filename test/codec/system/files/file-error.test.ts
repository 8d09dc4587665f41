import { execFileSync } from 'node:child_process';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { fileError } from '../../../../codec/system/files/file-error.ts';
import { isErrno, fileError as userFileError } from '../../../../daemon/base/system/disk-error.ts';
import { testOrSkip } from '../../../harness/skip.ts';
import { whyNoTampering } from '../../../harness/syscalls.ts';

const test = suite('system errors');

testOrSkip(test, 'an exceeded quota is a full disk, and no bug of the program', whyNoTampering, () => {
  const script = 'try { fs.fsyncSync(1) } catch ({ code, errno }) { console.log(JSON.stringify({ code, errno })) }';
  const rules = ['status=none', 'trace=fsync', 'inject=fsync:error=EDQUOT'].flatMap((rule) => ['-e', rule]);
  const error = JSON.parse(
    execFileSync('strace', ['-qq', ...rules, process.execPath, '-e', script], { encoding: 'utf8' }),
  );
  assert.ok(isErrno(error));
  assert.is(userFileError(error, 'plan.txt').code, 'DISK_FULL');
  assert.is((fileError(error, 'It was not written') as { code: string }).code, 'DISK_FULL');
});

test.run();
