import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { hasCause } from '../../../../codec/causes/causes.ts';
import { isMtError } from '../../../../codec/errors.ts';
import { openDaemonDatabase } from '../../../../daemon/storage/database/database.ts';

const test = suite("the daemon's database of a later release");

test('it is refused with its cause, and stays unchanged', () => {
  const directory = mkdtempSync(join(tmpdir(), 'mt-newer-'));
  try {
    const path = join(directory, 'peer.sqlite');
    const db = openDaemonDatabase(path);
    db.pragma('user_version = 1000');
    db.close();
    const bytes = readFileSync(path);
    assert.throws(
      () => openDaemonDatabase(path),
      (error: unknown) => isMtError(error) && hasCause(error.reason, 'newer_data'),
    );
    assert.ok(readFileSync(path).equals(bytes));
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test.run();
