// What a synced folder offers to the data plane, over real files: a table of contents that tests fill.

import { lstatSync, mkdirSync, realpathSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { encodeManifest, type Manifest, manifestHash } from '../../codec/content/manifest.ts';
import { type FileIdentity, identityOf } from '../../daemon/base/system/file-identity.ts';
import type { ContentKey, Holder, LocalCopy } from '../../daemon/storage/local-content/holder.ts';

export class TestFolder implements Holder {
  readonly root: string;
  /** By hash. */
  readonly contents = new Map<string, FileIdentity & { relative: string; manifest: Uint8Array; tree?: Uint8Array }>();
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
    this.contents.set(hash, { relative, manifest: encoded, ...identity });
    return { hash, path };
  }

  rename(hash: string, relative: string): void {
    const file = this.contents.get(hash)!;
    renameSync(join(this.root, file.relative), join(this.root, relative));
    this.contents.set(hash, { ...file, relative });
  }

  *find({ manifestHash }: ContentKey): Generator<LocalCopy> {
    const hash = Buffer.from(manifestHash).toString('hex');
    const file = this.contents.get(hash);
    if (!file) return;
    const { root } = this;
    const { relative, manifest } = file;
    const report = () => void this.reported.push(hash);
    yield { ...file, path: join(root, relative), within: { root, relative }, manifest: () => manifest, report };
  }
}
