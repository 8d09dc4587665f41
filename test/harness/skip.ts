// A test that cannot run here says why; test/gate.ts refuses a skip without a reason.
import type { Callback, Test } from 'uvu';
import { reportToGate } from '../gate/events.ts';

/** Registers the test where `reason` is null, else skips it and prints the reason. */
export function testOrSkip<T>(test: Test<T>, name: string, reason: string | null, body: Callback<T>): void {
  if (reason === null) {
    test(name, body);
    return;
  }
  test.skip(name, body);
  reportToGate({ type: 'skip', name, reason });
  console.log(`\nSKIP ${name}: ${reason}`);
}

/** The reason for a test that needs something which other systems lack, such as `/proc`. */
export function onlyOnLinux(what: string): string | null {
  return process.platform === 'linux' ? null : `only Linux has ${what}`;
}
