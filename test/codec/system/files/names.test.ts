import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isRefusedName } from '../../../../codec/system/files/names.ts';

const test = suite('names of a system');

test('Windows has no file for devices, streams, wildcards, and names that end in a dot or space', () => {
  for (const name of [
    'CON',
    'con.txt',
    'nul',
    'COM1',
    'lpt9.tar.gz',
    'com¹',
    'aux .txt',
    'a:b',
    'a?',
    'a|b',
    'x.',
    'x ',
    'a\tb',
  ]) {
    assert.ok(isRefusedName(name, 'windows'), name);
  }
  for (const name of ['console', 'com10', 'a.con', '.hidden', 'über uns.txt', 'x.y']) {
    assert.not(isRefusedName(name, 'windows'), name);
  }
  for (const name of ['CON', 'a:b', 'x.']) assert.not(isRefusedName(name, 'linux'), name);
});

test.run();
