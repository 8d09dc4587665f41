import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { extendTrackerInfo, readTrackerInfo } from '../../../cluster/process/tracker-info-file.ts';

const test = suite<{ path: string }>('appending to the tracker file');
test.before.each((context) => {
  context.path = join(mkdtempSync(join(tmpdir(), 'mt-info-')), 'trackers.txt');
});
test.after.each(({ path }) => rmSync(join(path, '..'), { recursive: true }));

const rosterOf = (...hosts: string[]) => hosts.map((host, at) => ({ number: at + 1, host, port: 5353 }));
const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le');

test('it keeps what people saved, in their encoding, and appends each tracker once', ({ path }) => {
  const roster = rosterOf('192.0.2.1', '2001:db8::2', 'three.example');
  for (const bytes of [
    Buffer.from('192.0.2.1:5353\n'),
    Buffer.from(`192.0.2.1\n5353\nkey ${'ab'.repeat(32)} # ours`),
    Buffer.from('\ufeffTracker 1: 192.0.2.1:5353\r\n'),
    Buffer.from('# B\u00fcro\r\n192.0.2.1 5353'),
    utf16('192.0.2.1:5353\r\n'),
    utf16('192.0.2.1:5353').swap16(),
  ]) {
    writeFileSync(path, bytes);
    assert.equal([extendTrackerInfo(path, roster), extendTrackerInfo(path, roster)], [true, false]);
    assert.ok(readFileSync(path).subarray(0, bytes.length).equals(bytes));
    assert.equal(
      readTrackerInfo(path, path).addresses,
      roster.map(({ host, port }) => ({ host, port })),
    );
  }
});

test('it warns, and changes nothing, when the file would name an address twice or is gone', ({ path }) => {
  const roster = rosterOf('192.0.2.1', '192.0.2.2', '192.0.2.2');
  assert.match(`${extendTrackerInfo(path, roster)}`, 'could not be brought up to date');
  writeFileSync(path, '192.0.2.1:5353\n192.0.2.2:5353\n');
  assert.match(`${extendTrackerInfo(path, roster)}`, /twice.*founds a second cluster/);
  assert.is(readTrackerInfo(path, path).addresses.length, 2);
});

test.run();
