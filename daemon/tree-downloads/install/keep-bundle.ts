// Keeps the bundle that a directory equals, before its files are replaced one by one. The group knows only the whole
// bundle's hash, so the gate cannot protect those files.

import { constants, lstatSync } from 'node:fs';
import { copyFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { decodeTree } from '../../../codec/content/tree.ts';
import { MtError } from '../../../codec/errors.ts';
import { leafName } from '../../../codec/group-path.ts';
import { identityOf } from '../../base/system/file-identity.ts';
import { encodeTreeIndex, readTreeIndex } from '../../storage/disk/tree/tree-index.ts';
import { hasRecordedContent } from '../../transfers/download/old-content.ts';
import { flush } from '../base/flush.ts';
import type { HashedCopy } from '../base/inspect.ts';
import { makeDirectory } from '../base/write-subtree.ts';
import type { PlannedRun } from './tree-run.ts';

/** Copies the bundle, and sets the copy aside. */
export async function keepBundle(bundle: HashedCopy, run: PlannedRun): Promise<void> {
  const root = run.directory.path;
  const scratch = join(root, run.staging, 'old-bundle');
  run.lock.check();
  makeDirectory(join(root, run.staging), { mode: 0o700 });
  await rm(scratch, { recursive: true, force: true });

  const index = readTreeIndex(bundle.tree!);
  const { entries } = decodeTree(index.document);
  const directories = [
    scratch,
    ...entries.flatMap(({ kind, path }) => (kind === 'directory' ? join(scratch, path) : [])),
  ];
  const files = entries.flatMap(({ kind, path }) => (kind === 'directory' ? [] : join(scratch, path)));
  for (const directory of directories) makeDirectory(directory);
  for (const [at, file] of files.entries())
    await copyFile(join(root, index.files[at]!.path), file, constants.COPYFILE_FICLONE);
  await flush(scratch, files, directories);

  // The copy gets the bundle's own listing, since a disk without modes would give it another.
  const found = entries
    .filter(({ kind }) => kind !== 'directory')
    .map(({ path }) => ({ ...identityOf(lstatSync(join(scratch, path), { bigint: true })), path }));
  const { ino: inode } = lstatSync(scratch, { bigint: true });
  const copy = { ...bundle, path: scratch, inode, tree: encodeTreeIndex(index.document, found) };
  if (!(await hasRecordedContent(copy)))
    throw new MtError('DESTINATION_EXISTS', `${root} changed while it was read`, 'Repeat the command.');
  run.aside.keepLastCopy(leafName(run.source), scratch, bundle, copy);
}
