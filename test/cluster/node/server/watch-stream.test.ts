// A stream of news that its caller gave up before it began.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ServerContext } from '../../../../cluster/node/server/context.ts';
import { runStream } from '../../../../cluster/node/server/watch-stream.ts';
import { MtError } from '../../../../codec/errors.ts';
import type { CallContext } from '../../../../codec/wire/rpc.ts';

const test = suite('watch stream');

test('a stream that is cancelled at the read barrier never opens, and frees its slot', async () => {
  let pass = () => {};
  let taken = 0;
  const engine = { readBarrier: () => new Promise<void>((resolve) => (pass = resolve)) };
  const take = () => {
    taken++;
    return () => void taken--;
  };
  const context = { engine, budgets: { streams: { take } } } as unknown as ServerContext;
  const stop = new AbortController();
  const call = { signal: stop.signal, timeoutMs: 1_000 } as unknown as CallContext<never>;
  let isOpened = false;
  const open = () => {
    isOpened = true;
    return { deliver: () => {}, stop: () => {} };
  };
  const stream = runStream(context, { remote: '127.0.0.1' } as never, call, open);
  assert.is(taken, 1);
  stop.abort(new MtError('CANCELLED', 'the download is complete'));
  pass();
  const error = await stream.then(
    () => null,
    (caught: MtError) => caught.code,
  );
  assert.equal({ error, isOpened, taken }, { error: 'CANCELLED', isOpened: false, taken: 0 });
});

test.run();
