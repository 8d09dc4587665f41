// The bound on simultaneous downloads, each of which takes memory.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Downloads } from '../../../../daemon/gateway/http/downloads.ts';
import { CONCURRENCY, TIMEOUTS } from '../../../../daemon/gateway/http/limits.ts';

const test = suite('daemon/gateway downloads');

test('a full link refuses visitors until one stalls, and leaves room for other links and for members', async () => {
  const downloads = new Downloads(null, null);
  /** Resolves with the download if it runs, or with the error's code. */
  const begin = (kind: 'link' | 'member', id: string) =>
    new Promise((resolve) => {
      const download = { stalledMs: 0, cut: Promise.withResolvers(), isCut: false };
      const destroy = () => {
        download.isCut = true;
        download.cut.resolve();
      };
      const work = async () => {
        resolve(download);
        await download.cut.promise;
      };
      const exchange = { stalledMs: () => download.stalledMs, response: { destroy } };
      downloads.inSlot(exchange, { kind, id }, work).catch(({ code }) => resolve(code));
    });
  const fill = (id: string, length: number) => Promise.all(Array.from({ length }, () => begin('link', id)));
  const { each, total } = CONCURRENCY.linkDownloads;
  const running = await fill('busy', each);
  assert.is(await begin('link', 'busy'), 'OVERLOADED');
  running.push(...(await fill('other', total - each)));
  assert.equal([downloads.runningCount, await begin('link', 'third')], [total, 'OVERLOADED']);
  assert.type(await begin('member', 'ann'), 'object');

  running[7].stalledMs = TIMEOUTS.evictableMs;
  assert.type(await begin('link', 'third'), 'object');
  assert.equal(
    running.filter(({ isCut }) => isCut),
    [running[7]],
  );
});

test.run();
