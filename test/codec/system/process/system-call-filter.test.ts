// The filter's numbers against the kernel's headers, and its verdicts for both processors, in a small interpreter of
// classic BPF.
import { existsSync, readFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { REFUSED_CALLS, systemCallFilter } from '../../../../codec/system/process/system-call-filter.ts';
import { testOrSkip } from '../../../harness/skip.ts';

const test = suite('the system call filter');
const PROCESSORS = [
  { name: 'x64', audit: 0xc000003e, header: '/usr/include/x86_64-linux-gnu/asm/unistd_64.h' },
  { name: 'arm64', audit: 0xc00000b7, header: '/usr/include/asm-generic/unistd.h' },
] as const;
const AUDIT_I386 = 0x40000003;
const VERDICTS = new Map([
  [0x7fff0000, 'allow'],
  [0x50001, 'EPERM'],
  [0x50026, 'ENOSYS'],
]);

function verdictOf(filter: Buffer, call: number, audit: number): string | undefined {
  let loaded = 0;
  for (let at = 0; ; at += 8) {
    const op = filter.readUInt16LE(at);
    const operand = filter.readUInt32LE(at + 4);
    if (op === 0x06) return VERDICTS.get(operand);
    if (op === 0x20) loaded = operand === 0 ? call : audit;
    else at += 8 * filter[at + ((op === 0x15 ? loaded === operand : loaded >= operand) ? 2 : 3)]!;
  }
}

for (const [column, { name, audit, header }] of PROCESSORS.entries()) {
  testOrSkip(test, `${name}: the numbers are the kernel's`, existsSync(header) ? null : `there is no ${header}`, () => {
    const text = readFileSync(header, 'utf8');
    for (const [call, numbers] of Object.entries(REFUSED_CALLS)) {
      const defined = new RegExp(`^#define __NR(?:3264)?_${call} (\\d+)$`, 'm').exec(text)?.[1];
      assert.is(numbers[column], defined === undefined ? null : Number(defined), call);
    }
  });

  test(`${name}: it refuses the listed calls, later ones and those of other processors`, () => {
    const filter = systemCallFilter(name)!;
    const refused = new Set(Object.values(REFUSED_CALLS).map((numbers) => numbers[column]));
    for (let call = 0; call < 600; call++) {
      assert.is(verdictOf(filter, call, audit), call >= 452 ? 'ENOSYS' : refused.has(call) ? 'EPERM' : 'allow');
      assert.is(verdictOf(filter, call | 0x40000000, audit), 'ENOSYS', 'x32');
      assert.is(verdictOf(filter, call, AUDIT_I386), 'ENOSYS');
    }
  });
}

test('another processor has no filter', () => assert.is(systemCallFilter('riscv64'), null));

test.run();
