// Identifies the current boot, so that a program can tell whether its unsynced writes may have been lost.
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { uptime } from 'node:os';
import { SYSTEM } from './kind.ts';

/** No computer boots twice within it. */
const BOOT_MS_MIN = 10_000;

let known: Buffer | undefined;

/** 16 bytes, the same until the next boot. */
export function bootId(): Buffer {
  known ??= readBootId();
  return known;
}

function readBootId(): Buffer {
  try {
    const id = Buffer.from(
      ask()
        .toLowerCase()
        .replaceAll(/[^0-9a-f]/g, ''),
      'hex',
    );
    if (id.length === 16) return id;
  } catch {
    // It does not say.
  }
  // The time of the boot. A clock that is set meanwhile only makes pieces be hashed again.
  const bootedAt = Math.round((Date.now() - uptime() * 1_000) / BOOT_MS_MIN);
  return Buffer.from(hash('sha256', String(bootedAt), 'buffer').subarray(0, 16));
}

/** What the system calls this boot; '': Windows has no name for it. */
function ask(): string {
  if (SYSTEM === 'linux') return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8');
  if (SYSTEM === 'windows') return '';
  return execFileSync('sysctl', ['-n', 'kern.bootsessionuuid'], { encoding: 'utf8', stdio: 'pipe' });
}
