import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { decodeLines, decodeText } from '../../../codec/text/typed-text.ts';
import { ENCODINGS } from '../../harness/encodings.ts';

const test = suite('typed text');
const TEXT = 'pässwort €\r\nпароль 🔑\n\nlast';

async function* inChunks(bytes: Buffer, size: number): AsyncGenerator<Buffer> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

for (const [name, encode] of Object.entries(ENCODINGS)) {
  test(`${name}: whole, and as lines in chunks of any size`, async () => {
    assert.is(decodeText(encode(TEXT)), TEXT);
    assert.is(decodeText(encode('пароль')), 'пароль');
    for (const size of [1, 2, 3, 5, 1_000]) {
      const lines: string[] = [];
      for await (const line of decodeLines(inChunks(encode(TEXT), size))) if (line !== '') lines.push(line);
      assert.equal(lines, ['pässwort €', 'пароль 🔑', 'last'], `chunks of ${size}`);
    }
  });
}

test('what is not UTF-8 is Windows-1252, and nothing fails', () => {
  assert.is(decodeText(Buffer.from('70e4738092', 'hex')), 'päs€’');
  const odd = ['', '61', 'fffe', 'fffe61', 'fffe0000ffffffff'].map((hex) => decodeText(Buffer.from(hex, 'hex')));
  assert.equal(odd, ['', 'a', '', '', '\uFFFD']);
});

test('a short line is read while the pipe stays open', async () => {
  async function* open(): AsyncGenerator<Buffer> {
    yield Buffer.from('q\n');
    throw new Error('read on');
  }
  assert.is((await decodeLines(open()).next()).value, 'q');
});

test.run();
