// The parts of thumbnails that need no decoder. test/e2e/gateway/thumbnails.test.ts has the others.
import { PassThrough, Readable } from 'node:stream';
import { setImmediate as settled } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isMostlyPictures } from '../../../../codec/http/pictures.ts';
import { FairSemaphore } from '../../../../daemon/transfers/reader/fair-semaphore.ts';
import { readFrames, writeFrame } from '../../../../daemon/transfers/reader/thumbnail-frames.ts';

const test = suite('thumbnails');

async function framesIn(chunks: readonly Buffer[], sizeMax: number): Promise<string[]> {
  const texts: string[] = [];
  for await (const frame of readFrames(Readable.from(chunks), sizeMax)) texts.push(frame.toString());
  return texts;
}

test('frames arrive whole wherever the stream is cut, and a large one is refused', async () => {
  const texts = ['', 'one', '', '', 'three', ''];
  const stream = new PassThrough();
  for (const text of texts) writeFrame(stream, Buffer.from(text));
  const bytes: Buffer = Buffer.concat(await stream.end().toArray());
  for (let at = 0; at <= bytes.length; at++)
    assert.equal(await framesIn([bytes.subarray(0, at), bytes.subarray(at)], 5), texts);
  assert.instance(await framesIn([bytes], 4).catch((error: unknown) => error), RangeError);
});

test('requesters take turns, none holds all, and a job that is aborted leaves the queue', async () => {
  const turns = new FairSemaphore({ total: 3, each: 2 });
  const begun = new Map<string, () => void>();
  const gone = new AbortController();
  const add = (name: string, signal = new AbortController().signal) =>
    turns.use(name[0]!, signal, () => new Promise<void>((end) => begun.set(name, end))).catch(() => 'left');
  const left = ['a1', 'a2', 'a3', 'a4', 'a5', 'b1', 'b2', 'c1'].map((name) =>
    add(name, name === 'a4' ? gone.signal : undefined),
  )[3];
  await settled();
  assert.equal([...begun.keys()], ['a1', 'a2', 'b1']);
  gone.abort();
  assert.is(await left, 'left');
  for (const end of begun.values()) await settled(end());
  assert.equal([...begun.keys()], ['a1', 'a2', 'b1', 'a3', 'b2', 'c1', 'a5']);
});

test('a directory is a grid if most of it is pictures', () => {
  const cases = {
    'a.JPG b.heic c.MOV d.mp4 e.mp4': true,
    'a.png b.tif notes.txt': true,
    'a.png b.png notes.txt old/': false,
    'a.png/ b.png/': false,
    'logo.png': false,
  };
  for (const [names, isGrid] of Object.entries(cases)) {
    const entries = names
      .split(' ')
      .map((name) => ({ path: name.replace('/', ''), kind: name.endsWith('/') ? 'directory' : 'file' }));
    assert.is(isMostlyPictures(entries), isGrid, names);
  }
});

test.run();
