import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { freeBytes, isOnSystemVolume } from '../../../../codec/system/files/disks.ts';

const test = suite('disks');

test('free space is counted in fragments, where the system tells their size', () => {
  const virtiofs = { blocks: 1_000, bavail: 10, bsize: 1_048_576, frsize: 4_096 };
  assert.is(freeBytes(virtiofs), 40_960);
  assert.is(freeBytes({ ...virtiofs, frsize: 0 }), 10_485_760);
  assert.is(freeBytes({ ...virtiofs, blocks: 0 }), null);
});

const STORED = { dev: 7, size: 4_096, blocks: 8 };

for (const { name, system, real, file = STORED, systemDev = 7, expect } of [
  { name: 'a file on the data volume', system: 'macos', real: '/Users/ann/f', expect: true },
  {
    name: 'a new part file',
    system: 'macos',
    real: '/Users/ann/f',
    file: { dev: 7, size: 0, blocks: 0 },
    expect: true,
  },
  { name: 'another volume', system: 'macos', real: '/Volumes/nas/f', file: { ...STORED, dev: 8 }, expect: false },
  { name: 'a placeholder', system: 'macos', real: '/Users/ann/f', file: { ...STORED, blocks: 0 }, expect: false },
  { name: 'a file that is gone', system: 'macos', real: '/Users/ann/f', file: null, expect: false },
  { name: 'a file on the system drive', system: 'windows', real: 'C:\\f', expect: true },
  { name: 'another drive', system: 'windows', real: 'G:\\f', file: { ...STORED, dev: 8 }, expect: false },
  { name: 'a share with the same serial number', system: 'windows', real: '\\\\clone\\c$\\f', expect: false },
  {
    name: 'no serial numbers',
    system: 'windows',
    real: 'G:\\f',
    file: { ...STORED, dev: 0 },
    systemDev: 0,
    expect: false,
  },
  { name: 'the root, which may be NFS', system: 'linux', real: '/f', expect: false },
] as const) {
  test(`${system}: ${name} is ${expect ? '' : 'not '}known to be local`, async () => {
    const stat = async (path: string) =>
      path === 'f' ? (file ?? Promise.reject(new Error('ENOENT'))) : { ...STORED, dev: systemDev };
    assert.is(await isOnSystemVolume('f', system, { realpath: async () => real, stat }), expect);
  });
}

test.run();
