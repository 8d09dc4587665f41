// Describes a verified bundle's files as the entries of a subdirectory. Its manifest has no hash for each file.

import { decodeTree } from '../../../codec/content/tree.ts';
import { MtError } from '../../../codec/errors.ts';
import { sameFile } from '../../base/system/file-identity.ts';
import { readTreeIndex } from '../../storage/disk/tree/tree-index.ts';
import type { TreeScanner } from '../base/scan-tree.ts';
import type { SubtreeEntry } from '../base/write-subtree.ts';

/**
 * Hashes each file of the bundle in the scanner's directory.
 * @param tree the bundle's index as it was verified.
 * @throws MtError DESTINATION_EXISTS if a file has changed since.
 */
export async function readMembers(tree: Uint8Array, scanner: TreeScanner): Promise<SubtreeEntry[]> {
  const index = readTreeIndex(tree);
  const files = index.files.values();
  const members: SubtreeEntry[] = [];
  for (const { path, kind, size } of decodeTree(index.document).entries) {
    const member = { path, size, executable: kind === 'executable', target: '' };
    if (kind === 'directory') {
      members.push({ ...member, kind, hash: null });
      continue;
    }
    const file = files.next().value!;
    const { content } = await scanner.read(file.path);
    if (!content || !sameFile(content, file))
      throw new MtError('DESTINATION_EXISTS', `"${path}" changed while it was read`, 'Repeat the command.');
    members.push({ ...member, kind: 'file', hash: Buffer.from(content.hash, 'hex') });
  }
  return members;
}
