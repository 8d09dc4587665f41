// Distinguishes a start by double-click from a start in a terminal or a script.

import { spawnSync } from 'node:child_process';
import { fstatSync } from 'node:fs';
import { isatty } from 'node:tty';
import { SYSTEM } from '../base/kind.ts';
import { systemProgram } from '../base/tools.ts';

/**
 * Reports whether a file manager or launcher started this process. Always false on macOS, where the Finder runs an
 * executable in a Terminal window, as if it had been typed.
 */
export function isLaunchedFromDesktop(env: NodeJS.ProcessEnv): boolean {
  if (SYSTEM === 'windows') {
    const filter = ['/FI', `PID eq ${process.ppid}`, '/FO', 'CSV', '/NH'];
    const { stdout } = spawnSync(systemProgram('tasklist'), filter, {
      encoding: 'utf8',
      windowsHide: true,
    });
    return /^"explorer\.exe"/i.test(stdout ?? '');
  }
  if (SYSTEM !== 'linux' || !(env.DISPLAY || env.WAYLAND_DISPLAY)) return false;
  // A launcher connects stdin to /dev/null, and nobody reads the output from a pipe.
  return (
    ![0, 1, 2].some((descriptor) => isatty(descriptor)) && fstatSync(0).isCharacterDevice() && !fstatSync(1).isFIFO()
  );
}
