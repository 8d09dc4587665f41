// mt gateway --at-login and --no-at-login: installs or removes the entry that starts this gateway when its user logs
// in.
import {
  autostartName,
  BEFORE_LOGIN_COMMAND,
  installAutostart,
  removeAutostart,
} from '../../../codec/system/desktop/autostart.ts';
import { defaultDataDir, type GatewayArguments } from './arguments.ts';

/**
 * Installs or removes the autostart entry.
 * @returns a message for the user.
 * @throws MtError PERMISSION, DISK_FULL, INVALID_ARGUMENT
 */
export function setAtLogin({ atLogin, dataDir, restartArgs }: GatewayArguments, env: NodeJS.ProcessEnv): string {
  const name = autostartName('mini-torrent-gateway', dataDir === defaultDataDir(env) ? null : dataDir);
  if (!atLogin) {
    return `The gateway ${removeAutostart(name, env) ? 'no longer starts when you log in' : 'was not set to start at login'}.`;
  }
  const entry = { name, description: 'mini-torrent gateway', args: ['gateway', ...restartArgs], forks: false };
  const { place, warning } = installAutostart(entry, env);
  if (warning) process.stderr.write(`Warning: ${warning}\n`);
  const sooner = BEFORE_LOGIN_COMMAND ? `\nTo run it from boot on, without a login: ${BEFORE_LOGIN_COMMAND}` : '';
  return `The gateway starts when you log in: ${place}${sooner}`;
}
