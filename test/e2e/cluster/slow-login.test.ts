// A password's hash takes longer than a daemon usually waits for one tracker.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { inWorld } from '../../harness/world.ts';

const test = suite('slow login');
const HASH_MS = 7_000;

/** Returns a preload that, once `journal` exists, delays each hash without using CPU, and adds a line for it there. */
function slowScrypt(journal: string): string {
  return `
    const crypto = require('node:crypto');
    const fs = require('node:fs');
    const journal = ${JSON.stringify(journal)};
    const { scrypt } = crypto;
    crypto.scrypt = (...args) => {
      if (!fs.existsSync(journal)) return scrypt(...args);
      fs.appendFileSync(journal, 'hash\\n');
      setTimeout(scrypt, ${HASH_MS}, ...args);
    };`;
}

test(
  'mt login with three trackers and a hash of 7 s succeeds with one hash',
  inWorld(async (world) => {
    const journal = join(world.dir, 'hashes.txt');
    const preload = join(world.dir, 'slow-scrypt.cjs');
    writeFileSync(preload, slowScrypt(journal));
    world.env.NODE_OPTIONS = `--require=${JSON.stringify(preload)}`;
    await world.startTrackers();
    const ann = await world.daemon('ann').start();
    await ann.ok('create_user', 'ann', 'pw-ann');

    writeFileSync(journal, '');
    const login = await ann.mt('login', 'ann', 'pw-ann'); // `ok` would add a --timeout

    assert.is(login.code, 0, login.stderr);
    assert.is(readFileSync(journal, 'utf8'), 'hash\n');
    await ann.ok('create_group', 'lab');
  }),
);

test.run();
