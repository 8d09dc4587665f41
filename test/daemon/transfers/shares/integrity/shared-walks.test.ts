import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { SharedWalks } from '../../../../../daemon/transfers/shares/integrity/shared-walks.ts';

const test = suite('shared walks');
const root = mkdtempSync(join(tmpdir(), 'mt-walks-'));
test.after(() => rmSync(root, { recursive: true, force: true }));

test('one walk serves the searches that were queued before it, and a later search walks again', async () => {
  const home = join(root, 'home');
  mkdirSync(home, { mode: 0o700 });
  writeFileSync(join(home, 'early'), 'abc');
  writeFileSync(join(home, 'other size'), 'abcd');
  const walks = new SharedWalks();
  const find = async (path, search) => {
    const found = await Array.fromAsync(walks.near(join(home, path), 3, search, new AbortController().signal));
    walks.finish(search);
    return found.map(({ name }) => name).sort();
  };

  const first = walks.register();
  const second = walks.register();
  assert.equal(await find('deleted/a/1', first), ['early']);

  writeFileSync(join(home, 'late'), 'abc');
  const third = walks.register();
  walks.register();
  assert.equal(await find('deleted/b/2', second), ['early']);
  assert.equal(await find('deleted/b/3', third), ['early', 'late']);
});

test.run();
