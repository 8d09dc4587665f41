import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isMtError } from '../../../codec/errors.ts';
import {
  joinUnits,
  parseCacheSize,
  parseCount,
  parseDays,
  parseQuota,
  parseRate,
  parseSize,
} from '../../../codec/text/typed-size.ts';

const test = suite('typed size');
const K = 2 ** 10;
const M = 2 ** 20;
const G = 2 ** 30;

function read(parse: typeof parseSize, text: string): { bytes: number; warns: boolean } {
  let warns = false;
  const bytes = parse('--x', text, (sentence) => {
    warns = /means bytes, not bits/.test(sentence);
  });
  return { bytes, warns };
}

test('sizes are parsed with any usual unit, decimal mark and digit grouping', () => {
  const cases: [string, number][] = [
    ['500 GB', 500 * G],
    ['500\u00a0gb\r', 500 * G],
    ['1,5G', 1.5 * G],
    ['0,125 MiB', M / 8],
    ['.5G', G / 2],
    ['1.500K', 1.5 * K],
    ['1,048,576', M],
    ['1.048.576', M],
    ['1 024 kB', M],
    ['1_024', K],
    ['1,024.5K', M + 512],
    ['2 gigabytes', 2 * G],
  ];
  for (const [text, bytes] of cases) assert.equal(read(parseSize, text), { bytes, warns: false }, text);
});

test('a small b keeps meaning bytes and warns; bits are spelled out', () => {
  const cases: [string, number, boolean][] = [
    ['10Mb/s', 10 * M, true],
    ['10mb', 10 * M, true],
    ['10MB/s', 10 * M, false],
    ['10MBps', 10 * M, false],
    ['10Mbit', 1_250_000, false],
    ['10 MBit/s', 1_250_000, false],
    ['10Mbps', 1_250_000, false],
    ['8Mibit/s', M, false],
    ['no limit', 0, false],
  ];
  for (const [text, bytes, warns] of cases) assert.equal(read(parseRate, text), { bytes, warns }, text);
});

test('an ambiguous comma is refused with both spellings', () => {
  assert.throws(
    () => parseSize('--room', '1,500G'),
    (error: unknown) => isMtError(error, 'INVALID_ARGUMENT') && error.suggestion === 'Write 1500G or 1.5G.',
  );
  for (const text of ['1,2,3', '1 5G', '.', '1.000,000.0']) assert.throws(() => parseSize('--room', text), isMtError);
});

test('a unit joins the number of a size option, and no other word does', () => {
  const cases = {
    'lab --room 500 GB dir': 'lab|--room|500 GB|dir',
    '--room=1,5 G': '--room=1,5 G',
    '--room 5000000 g dir': '--room|5000000|g|dir',
    '--room 5G M': '--room|5G|M',
    '--copies 2 G': '--copies|2|G',
    '-- --room 5 G': '--|--room|5|G',
  };
  for (const [line, expected] of Object.entries(cases)) {
    assert.is(joinUnits(line.split(' '), (option) => option === 'room').join('|'), expected);
  }
});

test('a count has no decimals, a day may have them, and room needs its unit', () => {
  for (const text of ['10000', '10.000', '10,000', '10 000', "10'000", ' 10000\r'])
    assert.is(parseCount('--x', text), 10_000, text);
  for (const text of ['', '0', '1.5', '10,00.0', '-1', '1e3', '2M'])
    assert.throws(() => parseCount('--x', text), isMtError, text);
  assert.equal(
    ['0.5', '0,5', '1.500'].map((text) => parseDays('--x', text, 1e9) / 3_600_000),
    [12, 12, 36],
  );
  for (const text of ['', '0', '1,500', '12']) assert.throws(() => parseDays('--x', text, 1e9), isMtError, text);
  assert.equal(
    ['0', '50B', '50 G', '65536'].map((text) => parseQuota('--x', text)),
    [0, 50, 50 * G, 64 * K],
  );
  for (const text of ['50', '10.000', '1,5']) assert.throws(() => parseQuota('--x', text), /would be only/, text);
});

test('a rate or a cache of a few bytes gets a warning', () => {
  const warnings: string[] = [];
  for (const parse of [parseRate, parseCacheSize])
    for (const text of ['50', '0', '50B', '5000']) parse('--x', text, (sentence) => warnings.push(sentence));
  assert.equal(warnings, Array(2).fill('--x 50 means only 50 bytes. Add a unit, such as 50M.'));
});

test.run();
