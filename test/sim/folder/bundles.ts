// Directories that the owner uploads as one item, from outside any folder.
import { decodeManifest, manifestHash } from '../../../codec/content/manifest.ts';
import { encodeTree } from '../../../codec/content/tree.ts';
import type { Change } from '../../../codec/tracker/tree-rpc.ts';
import { encodeTreeIndex } from '../../../daemon/storage/disk/tree/tree-index.ts';
import type { FileSystem } from './file-system.ts';
import { hashOf } from './ledger.ts';
import type { Sim } from './sim.ts';
import { bundleManifest, ns } from './sim-disk.ts';
import { RULED_NAME } from './users.ts';

export interface Bundle {
  readonly manifest: Uint8Array;
  readonly document: Uint8Array;
  /** Parents first. A directory has the text null. */
  readonly entries: readonly (readonly [path: string, text: string | null])[];
}

/** @param isNextVersion as `--replace`. @param more further files. @returns false if the group has that name. */
export function uploadBundle(sim: Sim, name: string, isNextVersion = false, more: readonly string[] = []): boolean {
  if (!isNextVersion && sim.trackers.tree().some(({ path }) => path.toLowerCase() === name)) return false;
  const paths = ['a', 'b', 'c', 'c/a', ...(sim.scenario.theme.startsWith('last copies') ? [RULED_NAME] : []), ...more];
  const entries = paths.map((path) => [path, path === 'c' ? null : sim.ledger.newText()] as const);
  const kindOf = (text: string | null) => (text === null ? 'directory' : 'file');
  const document = encodeTree(entries.map(([path, text]) => ({ path, kind: kindOf(text), size: text?.length ?? 0 })));
  const files = entries.filter(([, text]) => text !== null);
  const manifest = bundleManifest(document, (path) => new Map(entries).get(path)!);
  const { size, sha1 } = decodeManifest(manifest);
  const hash = Buffer.from(manifestHash(manifest));
  sim.bundles.set(hash.toString('hex'), { manifest, entries, document });
  const content = {
    manifest_hash: new Uint8Array(hash),
    size,
    sha1: new Uint8Array(sha1),
    piece_size: 65_536,
    piece_count: 1,
  };
  sim.trackers.share(name, content, isNextVersion);
  if (!sim.trackers.entryAt(name)) for (const [, text] of files) sim.ledger.live.delete(text!);
  return true;
}

/** @returns the tree index, with the stamps of the new files. */
export function unpack(fs: FileSystem, { entries, document }: Bundle, destination: string): Uint8Array {
  if (fs.find(destination)) fs.remove(destination);
  fs.add(destination, fs.newNode('directory', ''));
  const stamps = entries.flatMap(([path, text]) => {
    const node = fs.newNode(text === null ? 'directory' : 'file', text ?? '');
    fs.add(`${destination}/${path}`, Object.assign(node, { durableText: node.text }));
    const mtimeNs = BigInt(ns(node.mtimeMs));
    return text === null ? [] : { path, inode: BigInt(node.inode), mtimeNs, sizeBytes: text.length };
  });
  fs.flushNames();
  return encodeTreeIndex(document, stamps);
}

/** The files of these entries of the group, with those inside bundles. */
export function filesIn(
  sim: Sim,
  entries: readonly Change[] = sim.trackers.tree(),
): { path: string; hash: string; entry: Change }[] {
  return entries.flatMap((entry) => {
    if (!entry.hash) return [];
    const hash = Buffer.from(entry.hash).toString('hex');
    const members = sim.bundles.get(hash)?.entries;
    if (!members) return { path: entry.path, hash, entry };
    return members.flatMap(([inner, text]) =>
      text === null ? [] : { path: `${entry.path}/${inner}`, hash: hashOf(text), entry },
    );
  });
}

/** The hash of the bundle that has this file. */
export function bundleOf({ bundles }: Sim, hash: string): string | undefined {
  return [...bundles].find(([, { entries }]) =>
    entries.some(([, text]) => text !== null && hashOf(text) === hash),
  )?.[0];
}

export function isInBundle(sim: Sim, hash: string): boolean {
  return bundleOf(sim, hash) !== undefined;
}
