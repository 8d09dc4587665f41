// mt-trackerd --at-login and --no-at-login: installs or removes the entry that starts this tracker when its user logs
// in.

import { ownTrackerDir } from '../../codec/system/base/default-paths.ts';
import { IS_SINGLE_EXECUTABLE } from '../../codec/system/base/own-files.ts';
import {
  autostartName,
  BEFORE_LOGIN_COMMAND,
  installAutostart,
  removeAutostart,
} from '../../codec/system/desktop/autostart.ts';
import type { TrackerArguments } from './arguments.ts';

/** Installs the autostart entry. @throws MtError PERMISSION, DISK_FULL, INVALID_ARGUMENT */
export function startAtLogin(args: TrackerArguments, env: NodeJS.ProcessEnv): void {
  const words = [...(IS_SINGLE_EXECUTABLE ? ['trackerd'] : []), ...args.restartArgs];
  const { place, warning } = installAutostart(
    { name: nameOf(args, env), description: 'mini-torrent tracker', args: words, forks: false },
    env,
  );
  const sooner = BEFORE_LOGIN_COMMAND ? `To run it from boot on, without a login: ${BEFORE_LOGIN_COMMAND}\n` : '';
  process.stdout.write(`This tracker starts when you log in: ${place}\n${sooner}`);
  if (warning) process.stderr.write(`Warning: ${warning}\n`);
}

/** Removes the autostart entry. @throws MtError PERMISSION */
export function stopAtLogin(args: TrackerArguments, env: NodeJS.ProcessEnv): void {
  const wasThere = removeAutostart(nameOf(args, env), env);
  process.stdout.write(
    `This tracker ${wasThere ? 'no longer starts when you log in' : 'was not set to start at login'}.\n`,
  );
}

function nameOf({ dataDir }: TrackerArguments, env: NodeJS.ProcessEnv): string {
  return autostartName('mini-torrent-tracker', dataDir === ownTrackerDir(env) ? null : dataDir);
}
