// The parts of thumbnails that need no gateway. test/e2e/gateway/thumbnails.test.ts has the others.
import { PassThrough, Readable } from 'node:stream';
import pino from 'pino';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isMostlyPictures } from '../../../../codec/http/pictures.ts';
import { ThumbnailDecoder } from '../../../../daemon/transfers/reader/thumbnail-decoder.ts';
import { readFrames, writeFrame } from '../../../../daemon/transfers/reader/thumbnail-frames.ts';
import { blackPng } from '../../../harness/pictures.ts';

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

test('a picture with too many pixels, a damaged one and a crash of the decoder each cost one thumbnail', async () => {
  const decoder = new ThumbnailDecoder(pino({ level: 'silent' }));
  const picture = blackPng(10, 10);
  try {
    assert.is(await decoder.decode(blackPng(11_000, 11_000)), null);
    assert.is(await decoder.decode(picture.subarray(0, 20)), null);
    assert.ok(await decoder.decode(picture));
    process.kill(decoder.pid!, 'SIGKILL');
    assert.is(await decoder.decode(picture), null);
    assert.ok(await decoder.decode(picture));
  } finally {
    decoder.close();
  }
});

test.run();
