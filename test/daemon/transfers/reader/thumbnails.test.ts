// The parts of thumbnails that need no decoder. test/e2e/gateway/thumbnails.test.ts has the others.
import { PassThrough, Readable } from 'node:stream';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isMostlyPictures } from '../../../../codec/http/pictures.ts';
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
