// Starts the server at login: one entry, which replaces those of a separate tracker and gateway.

import { SYSTEM } from '../../codec/system/base/kind.ts';
import {
  BEFORE_LOGIN_COMMAND,
  hasAutostart,
  installAutostart,
  removeAutostart,
} from '../../codec/system/desktop/autostart.ts';

/** The name of the server's autostart entry. */
export const ENTRY_NAME = 'mini-torrent-server';
const SEPARATE = ['tracker', 'gateway'];

/** The advice on how to start at boot, without anybody at the computer. */
export const AT_BOOT_ADVICE = {
  linux: `To start at boot and outlive your logout, it also needs: ${BEFORE_LOGIN_COMMAND}`,
  macos: 'To start at boot, it also needs automatic login (System Settings, Users & Groups), which FileVault prevents.',
  windows: 'To start at boot, it also needs automatic sign-in. Signing out stops it.',
}[SYSTEM];

export function serverStartsAtLogin(): boolean {
  return hasAutostart(ENTRY_NAME, process.env);
}

/** Returns the programs that have their own autostart entries. */
export function separateEntries(): string[] {
  return SEPARATE.filter((program) => hasAutostart(`mini-torrent-${program}`, process.env));
}

/**
 * Installs the server's autostart entry.
 * @returns what was done, and a warning if it will have no effect.
 * @throws MtError PERMISSION, DISK_FULL
 */
export function enableServerAutostart(): { text: string; warning: string | null } {
  // On Windows, a program in the foreground would keep a console window open.
  const args = ['server', 'start', '--no-input', ...(SYSTEM === 'windows' ? [] : ['--foreground'])];
  const { place, warning } = installAutostart(
    { name: ENTRY_NAME, description: 'mini-torrent server', args, forks: false },
    process.env,
  );
  const replaced = SEPARATE.filter((program) => removeAutostart(`mini-torrent-${program}`, process.env));
  const also = replaced.length === 0 ? '' : `\nThat replaces the entry of the ${replaced.join(' and of the ')}.`;
  return { text: `The server starts when you log in: ${place}${also}\n${AT_BOOT_ADVICE}`, warning };
}

/** Removes the server's autostart entry. @returns what was done. @throws MtError PERMISSION */
export function disableServerAutostart(): string {
  return removeAutostart(ENTRY_NAME, process.env)
    ? 'It no longer starts when you log in.'
    : 'It was not set to start at login.';
}
