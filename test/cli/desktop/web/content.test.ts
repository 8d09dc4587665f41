// Previewing and opening a local file.
import { mkdtempDisposableSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { openDocument, servableOnDisk } from '../../../../cli/desktop/web/content.ts';
import { failsWith } from '../../../harness/fails-with.ts';

const test = suite('cli/desktop/web content');

test('a file that is overwritten while it is served gives none of its new bytes', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'mt-preview-'));
  const path = join(dir, 'f');
  const length = 2 ** 20;
  writeFileSync(path, 'a'.repeat(length));
  utimesSync(path, 1_000, 1_000);
  let served = '';
  const overwrite = async (bytes: Uint8Array) => {
    served += Buffer.from(bytes).toString();
    writeFileSync(path, 'b'.repeat(length));
  };
  const reading = (await servableOnDisk(path)).read({ first: 0, length }, overwrite, new AbortController().signal);
  const error = await reading.catch((thrown) => thrown).finally(() => rmSync(dir, { recursive: true }));
  assert.equal([error?.message, /^a+$/.test(served)], ['The file has changed', true]);
});

test('a program is not opened, also under the name of a document', async () => {
  using dir = mkdtempDisposableSync(join(tmpdir(), 'mt-open-'));
  for (const [name, text] of Object.entries({ 'run.exe': '', 'run.desktop': '', 'plan.pdf': '#!/bin/sh\n' })) {
    writeFileSync(join(dir.path, name), text);
    await failsWith('FORBIDDEN', openDocument(join(dir.path, name)));
  }
});

test.run();
