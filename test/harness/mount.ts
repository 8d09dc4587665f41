// Small file systems of their own for tests: full and read-only disks are real ones.
import { execFileSync } from 'node:child_process';
import { appendFileSync, closeSync, mkdirSync, mkdtempSync, openSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { configDir } from '../../codec/system/base/default-paths.ts';

/** Why nothing can be mounted here; null: it can. */
export function mountRefusal(): string | null {
  const dir = mkdtempSync(join(tmpdir(), 'mt-mount-'));
  try {
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=64k', 'tmpfs', dir], { stdio: 'pipe' });
    execFileSync('umount', [dir], { stdio: 'pipe' });
    return null;
  } catch (error) {
    return `cannot mount a tmpfs here (${(error as Error).message.split('\n')[0]})`;
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

/** A tmpfs (or another file system without a device) at `dir` while `body` runs. */
export async function withMount(
  dir: string,
  options: string,
  body: () => Promise<void>,
  type = 'tmpfs',
): Promise<void> {
  mkdirSync(dir, { recursive: true });
  execFileSync('mount', ['-t', type, '-o', options, type, dir]);
  try {
    await body();
  } finally {
    execFileSync('umount', ['-l', dir]);
  }
}

/**
 * While `body` runs, `dir` is a FUSE file system that refuses shared memory maps, as sshfs and SMB do with some
 * options.
 */
export function withUnmappableDisk(dir: string, body: () => Promise<void>): Promise<void> {
  return withBindfs(dir, ['-o', 'direct_io'], body);
}

/** While `body` runs, `dir` is a bindfs mount with these options. */
export async function withBindfs(dir: string, options: readonly string[], body: () => Promise<void>): Promise<void> {
  for (const folder of [dir, `${dir}.content`]) mkdirSync(folder, { recursive: true });
  execFileSync('bindfs', [...options, `${dir}.content`, dir], { stdio: 'pipe' });
  try {
    await body();
  } finally {
    execFileSync('umount', ['-l', dir]);
  }
}

/** Lets the programs with this environment confirm their copies on a FUSE mount. */
export function listAsWriteThrough(env: NodeJS.ProcessEnv, mountPoint: string): void {
  mkdirSync(configDir(env), { recursive: true });
  appendFileSync(join(configDir(env), 'write-through-mounts'), `${mountPoint}\n`);
}

/** Why there can be no such disk here; null: there can. */
export async function whyNoUnmappableDisk(): Promise<string | null> {
  const dir = mkdtempSync(join(tmpdir(), 'mt-disk-'));
  try {
    await withUnmappableDisk(join(dir, 'disk'), async () => {});
    return null;
  } catch (error) {
    return `bindfs cannot mount here (${(error as Error).message.split('\n')[0]})`;
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

/**
 * Disks that come from Windows and cameras: how each is made on a device, and mounted. All of them take `Readme` and
 * `README` for one name.
 */
const FOREIGN = {
  /** Knows no `?`, no `name.` and no `con`, as Windows does. */
  ntfs: { make: 'mkntfs -F -Q -q', mount: 'lowntfs-3g -o windows_names,ignore_case' },
  exfat: { make: 'mkfs.exfat', mount: 'mount.exfat-fuse' },
  vfat: { make: 'mkfs.vfat', mount: 'mount -t vfat -o utf8=1' },
} as const;
const FOREIGN_BYTES = 64 * 1024 * 1024;

export type ForeignDisk = keyof typeof FOREIGN;

/** Why there can be no such disk here; null: there can. */
export async function whyNoDisk(kind: ForeignDisk): Promise<string | null> {
  const dir = mkdtempSync(join(tmpdir(), 'mt-disk-'));
  try {
    await withForeignDisk(kind, join(dir, 'disk'), async () => {});
    return null;
  } catch (error) {
    return `no ${kind} can be made and mounted here (${(error as Error).message.split('\n')[0]})`;
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

/** A new disk of that kind at `dir` while `body` runs. */
export async function withForeignDisk(kind: ForeignDisk, dir: string, body: () => Promise<void>): Promise<void> {
  const run = (command: string, ...more: string[]) => {
    const [program, ...words] = command.split(' ');
    return execFileSync(program!, [...words, ...more], { encoding: 'utf8', stdio: 'pipe' }).trim();
  };
  mkdirSync(dir, { recursive: true });
  const image = `${dir}.img`;
  closeSync(openSync(image, 'w'));
  truncateSync(image, FOREIGN_BYTES);
  const device = run('losetup -f --show', image);
  try {
    run(FOREIGN[kind].make, device);
    run(FOREIGN[kind].mount, device, dir);
    try {
      await body();
    } finally {
      run('umount -l', dir);
    }
  } finally {
    run('losetup -d', device);
    rmSync(image);
  }
}

/** Why no file can be made immutable here; null: it can. */
export function whyNoImmutable(): string | null {
  const dir = mkdtempSync(join(tmpdir(), 'mt-chattr-'));
  try {
    for (const change of ['+i', '-i']) execFileSync('chattr', [change, dir], { stdio: 'pipe' });
    return null;
  } catch (error) {
    return `chattr +i does not work here (${(error as Error).message.split('\n')[0]})`;
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

/** While `body` runs, the file cannot be replaced, like one that a program has open on Windows. */
export async function withImmutable(path: string, body: () => Promise<void>): Promise<void> {
  execFileSync('chattr', ['+i', path]);
  try {
    await body();
  } finally {
    execFileSync('chattr', ['-i', path]);
  }
}
