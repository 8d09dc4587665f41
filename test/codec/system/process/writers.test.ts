// The read lease that tells of a writer.
import { closeSync, constants, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { errnoOf } from '../../../../codec/system/base/errno.ts';
import { loadLibc } from '../../../../codec/system/process/libc.ts';
import { isLeaseRefused } from '../../../../codec/system/process/writers.ts';
import { testOrSkip } from '../../../harness/skip.ts';

const test = suite('leases');
const libc = loadLibc();

testOrSkip(
  test,
  'a writer that arrives during the lease does not end the process',
  libc ? null : 'there are no leases',
  () => {
    const directory = mkdtempSync(join(tmpdir(), 'mt-lease-'));
    const path = join(directory, 'file');
    writeFileSync(path, 'text');
    const outcomes: string[] = [];
    const { func } = libc!;
    // A writer opens the file after each system call.
    libc!.func = (...declaration) => {
      const call = func(...declaration);
      return (...values) => {
        const result = call(...values);
        try {
          closeSync(openSync(path, constants.O_WRONLY | constants.O_NONBLOCK));
          outcomes.push('opened');
        } catch (error) {
          outcomes.push(errnoOf(error));
        }
        return result;
      };
    };
    const fd = openSync(path, 'r');
    const isRefused = isLeaseRefused(fd);
    closeSync(fd);
    rmSync(directory, { recursive: true });
    assert.equal([isRefused, outcomes.slice(-2)], [false, ['EAGAIN', 'opened']]);
  },
);

test.run();
