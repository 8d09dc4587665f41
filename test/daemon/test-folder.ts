// What a synced folder offers to the data plane, over real files: a table of contents that tests fill.
import { lstatSync, mkdirSync, realpathSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { encodeManifest, type Manifest, manifestHash } from '../../codec/content/manifest.ts';
import type { ServableShare } from '../../daemon/store/share-store.ts';
import { identityOf } from '../../daemon/system/file-identity.ts';
import type { ContentFile, FolderContents } from '../../daemon/transfer/folder-ports.ts';

export class TestFolder implements FolderContents {
  readonly root: string;
  /** By hash. */
  readonly contents = new Map<string, ContentFile & { manifest: Uint8Array; tree?: Uint8Array }>();
  /** Hashes that were reported as changed. */
  readonly reported: string[] = [];

  constructor(root: string) {
    mkdirSync(root, { recursive: true });
    this.root = realpathSync(root);
  }

  put(relative: string, content: Buffer, manifest: Manifest): { hash: string; path: string } {
    const path = join(this.root, relative);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content);
    const encoded = encodeManifest(manifest);
    const hash = Buffer.from(manifestHash(encoded)).toString('hex');
    const identity = identityOf(lstatSync(path, { bigint: true }));
    this.contents.set(hash, { root: this.root, relative, manifest: encoded, ...identity });
    return { hash, path };
  }

  rename(hash: string, relative: string): void {
    const file = this.contents.get(hash)!;
    renameSync(join(this.root, file.relative), join(this.root, relative));
    this.contents.set(hash, { ...file, relative });
  }

  findFile(_groupId: string, hash: string): ContentFile | null {
    return this.contents.get(hash) ?? null;
  }

  copiesOf(): ServableShare[] {
    return [];
  }

  isUnpublished(): boolean {
    return false;
  }

  findShare(groupId: string, fileName: string, hash: string): ServableShare | null {
    const file = this.contents.get(hash);
    if (!file) return null;
    return { ...file, groupId, fileName, path: join(this.root, file.relative), manifestHash: Buffer.from(hash, 'hex') };
  }

  reportChanged(_groupId: string, hash: string): void {
    this.reported.push(hash);
  }
}
