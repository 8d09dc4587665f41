import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { decodeLines, decodeText } from '../../../codec/text/typed-text.ts';
import { ENCODINGS, OTHER_ENCODINGS } from '../../harness/encodings.ts';

const test = suite('typed text');
const TEXT = 'pässwort €\r\nпароль 🔑\n\nlast';

async function* inChunks(bytes: Buffer, size: number): AsyncGenerator<Buffer> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

for (const [name, encode] of Object.entries(ENCODINGS)) {
  test(`${name}: whole, and as lines in chunks of any size`, async () => {
    assert.is(decodeText(encode(TEXT), 'It'), TEXT);
    assert.is(decodeText(encode('пароль'), 'It'), 'пароль');
    for (const size of [1, 2, 3, 5, 1_000]) {
      const lines: string[] = [];
      for await (const line of decodeLines(inChunks(encode(TEXT), size))) if (line !== '') lines.push(line);
      assert.equal(lines, ['pässwort €', 'пароль 🔑', 'last'], `chunks of ${size}`);
    }
  });
}

for (const [name, encode] of Object.entries(OTHER_ENCODINGS)) {
  test(`${name} is refused with its cause, whole and as lines`, async () => {
    const bytes = encode('pässwort\n');
    assert.throws(() => decodeText(bytes, 'a.txt'), /^a\.txt is neither UTF-8/);
    assert.match(await Array.fromAsync(decodeLines(inChunks(bytes, 3))).then(String, String), 'is neither UTF-8');
  });
}

test('a short line is read while the pipe stays open', async () => {
  async function* open(): AsyncGenerator<Buffer> {
    yield Buffer.from('q\n');
    throw new Error('read on');
  }
  assert.is((await decodeLines(open()).next()).value, 'q');
});

test.run();
