// What a process can find out about the user's desktop session.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { orNull } from '../../or-null.ts';
import { SYSTEM } from '../base/kind.ts';
import { runtimeDir } from '../base/places.ts';
import { findTool, runTool } from '../base/tools.ts';

type Env = NodeJS.ProcessEnv;

/** What xdg-open and a browser need. systemd quotes an unusual value as `$'…'`, and that is left out. */
const DISPLAY_VARIABLES =
  /^(DISPLAY|WAYLAND_DISPLAY|XAUTHORITY|XDG_CURRENT_DESKTOP|XDG_DATA_DIRS|KDE_SESSION_VERSION)=(?!\$')(.*)$/gm;

/** Whether this command was started at the computer's own screen. */
export function isAtDesktop(env: Env): boolean {
  if (env.SSH_CONNECTION) return false;
  return SYSTEM === 'linux' ? hasDisplay(env) : process.stderr.isTTY === true;
}

/** @returns null if there is no session bus, as on every system but Linux. */
export function sessionBusAddress(env: Env): string | null {
  if (SYSTEM !== 'linux') return null;
  if (env.DBUS_SESSION_BUS_ADDRESS) return env.DBUS_SESSION_BUS_ADDRESS;
  const directory = runtimeDir(env);
  return directory && existsSync(join(directory, 'bus')) ? `unix:path=${join(directory, 'bus')}` : null;
}

/** A systemd user unit starts before the desktop, which gives its display to systemd later. This copies it into `env`. */
export async function adoptDisplay(env: Env): Promise<void> {
  if (SYSTEM !== 'linux' || (hasDisplay(env) && !isInLoginUnit())) return;
  const { output } = await runTool('systemctl', ['--user', 'show-environment']);
  for (const [, name, value] of output.matchAll(DISPLAY_VARIABLES)) env[name!] = value;
}

/**
 * Whether restarting a crashed daemon is left to the page's process. Windows restarts nothing that it starts at login.
 * systemd cannot tell the main process of a forking unit that leaves two (GuessMainPID in systemd.service(5)).
 */
export function mustRestartDaemon(): boolean {
  return SYSTEM === 'windows' || isInLoginUnit();
}

/** Whether this process belongs to the unit of `mt daemon start --at-login`. */
export function isInLoginUnit(): boolean {
  return /\/mini-torrent(-[0-9a-f]{8})?\.service$/m.test(orNull(() => readFileSync('/proc/self/cgroup', 'utf8')) ?? '');
}

/** systemd ends all of a unit's processes with it, so a browser or an editor that we start gets a scope of its own. */
export function outsideLoginUnit(command: readonly string[], isInUnit = isInLoginUnit()): readonly string[] {
  const run = isInUnit && existsSync(command[0]!) ? findTool('systemd-run') : null;
  return run ? [run, '--user', '--scope', '--collect', '--quiet', '--', ...command] : command;
}

function hasDisplay(env: Env): boolean {
  return Boolean(env.DISPLAY || env.WAYLAND_DISPLAY);
}
