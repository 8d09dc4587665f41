import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { resolveTypedPath } from '../../../../codec/system/base/typed-path.ts';

const test = suite('typed path');
const env = { HOME: '/home/ann', USER: 'ann' };

test('each spelling of the home directory is expanded, and similar names are not', () => {
  const cases: [string, string][] = [
    ['~', '/home/ann'],
    ['~/mt', '/home/ann/mt'],
    ['~ann/mt', '/home/ann/mt'],
    ['$HOME/mt', '/home/ann/mt'],
    ['%USERPROFILE%\\a\\b', '/home/ann/a/b'],
    ['"~/a b"', '/home/ann/a b'],
    ['"/srv/a b"', '/srv/a b'],
    ['/srv/mt\r', '/srv/mt'],
    ['file:///srv/a%20b', '/srv/a b'],
    ['./~/mt', '/base/~/mt'],
    ['~$plan.docx', '/base/~$plan.docx'],
    ['~ann', '/base/~ann'],
    ['$HOMEWORK/a', '/base/$HOMEWORK/a'],
    ['"quoted"', '/base/"quoted"'],
  ];
  for (const [typed, path] of cases) assert.is(resolveTypedPath(typed, env, '/base'), path, typed);
});

test('data that an earlier release put into a directory named ~ stays in use', () => {
  const folder = mkdtempSync(join(tmpdir(), 'mt-tilde-'));
  try {
    mkdirSync(join(folder, '~', 'mt'), { recursive: true });
    assert.is(resolveTypedPath('~/mt', env, folder), join(folder, '~', 'mt'));
    assert.is(resolveTypedPath('~/other', env, folder), '/home/ann/other');
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test.run();
