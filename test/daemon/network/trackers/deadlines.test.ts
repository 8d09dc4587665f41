// The deadlines of reads at a busy tracker. The clock jumps ahead, so that a slow page takes no real time.
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { failsWith } from '../../../harness/fails-with.ts';
import { withClock } from '../../../harness/mock-clock.ts';
import { cleanUp, daemon, temporary, tracker } from '../../transfers/shares/sharing.ts';

const test = suite('deadlines of reads');
test.after.each(async () => {
  mock.restoreAll();
  await cleanUp();
});

const PAGE_COUNT = 8;
const PAGE_MS = 2_000;

async function clientOfBusyTracker() {
  const realNow = performance.now.bind(performance);
  let aheadMs = 0;
  mock.method(performance, 'now', () => realNow() + aheadMs);
  const one = await tracker({
    list_groups: ({ after }) => {
      aheadMs += PAGE_MS;
      const number = Number(after) + 1;
      return { groups: [], next: number < PAGE_COUNT ? String(number) : null };
    },
  });
  return daemon(temporary(), [one.address]).client;
}

test('each page renews the default deadline of a listing', async () => {
  const client = await clientOfBusyTracker();
  assert.is((await Array.fromAsync(client.pages('list_groups', {}))).length, PAGE_COUNT);
});

test('an explicit timeout covers all pages, and its error does not blame missing trackers', async () => {
  const client = await clientOfBusyTracker();
  await failsWith('TIMEOUT', client.listAll('list_groups', {}, { timeoutMs: 10_000 }));
});

test(
  'a read that outlasts one attempt is not abandoned at the only tracker',
  withClock(async (elapse) => {
    let reads = 0;
    const one = await tracker({
      list_groups: () => {
        if (++reads === 1) elapse(3_500);
        return { groups: [], next: null };
      },
    });
    assert.equal(await daemon(temporary(), [one.address]).client.listAll('list_groups', {}), []);
    assert.is(reads, 1);
  }),
);

test.run();
