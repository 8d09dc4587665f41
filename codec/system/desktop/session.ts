// What a process can find out about the user's desktop session.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { orNull } from '../../or-null.ts';
import { runtimeDir } from '../base/default-paths.ts';
import { SYSTEM } from '../base/kind.ts';
import { findTool, runTool } from '../base/tools.ts';

type Env = NodeJS.ProcessEnv;

/** Matches the variables that xdg-open and a browser need. Values that systemd quotes as `$'…'` are skipped. */
const DISPLAY_VARIABLES =
  /^(DISPLAY|WAYLAND_DISPLAY|XAUTHORITY|XDG_CURRENT_DESKTOP|XDG_DATA_DIRS|KDE_SESSION_VERSION)=(?!\$')(.*)$/gm;

/** Whether this command was started at the computer's own screen. */
export function isAtDesktop(env: Env): boolean {
  if (env.SSH_CONNECTION) return false;
  return SYSTEM === 'linux' ? hasDisplay(env) : process.stderr.isTTY === true;
}

/** Returns the D-Bus session address; null if there is no session bus, as on every system but Linux. */
export function sessionBusAddress(env: Env): string | null {
  if (SYSTEM !== 'linux') return null;
  if (env.DBUS_SESSION_BUS_ADDRESS) return env.DBUS_SESSION_BUS_ADDRESS;
  const directory = runtimeDir(env);
  return directory && existsSync(join(directory, 'bus')) ? `unix:path=${join(directory, 'bus')}` : null;
}

/**
 * Copies the display variables from systemd into `env`. A user unit starts before the desktop, which passes them to
 * systemd later.
 */
export async function adoptDisplay(env: Env): Promise<void> {
  if (SYSTEM !== 'linux' || (hasDisplay(env) && !isInLoginUnit())) return;
  const { output } = await runTool('systemctl', ['--user', 'show-environment']);
  for (const [, name, value] of output.matchAll(DISPLAY_VARIABLES)) env[name!] = value;
}

/**
 * Reports whether the page's process must restart a crashed daemon. Windows restarts nothing that it starts at login.
 * systemd cannot identify the main process of a forking unit that leaves two (GuessMainPID in systemd.service(5)).
 */
export function mustRestartDaemon(): boolean {
  return SYSTEM === 'windows' || isInLoginUnit();
}

/** Whether this process belongs to the unit of `mt daemon start --at-login`. */
export function isInLoginUnit(): boolean {
  return /\/mini-torrent(-[0-9a-f]{8})?\.service$/m.test(orNull(() => readFileSync('/proc/self/cgroup', 'utf8')) ?? '');
}

/**
 * Wraps a command to run in its own systemd scope. Otherwise, stopping our unit would kill the browser or editor that
 * we start.
 */
export function outsideLoginUnit(command: readonly string[], isInUnit = isInLoginUnit()): readonly string[] {
  const run = isInUnit && existsSync(command[0]!) ? findTool('systemd-run') : null;
  return run ? [run, '--user', '--scope', '--collect', '--quiet', '--', ...command] : command;
}

function hasDisplay(env: Env): boolean {
  return Boolean(env.DISPLAY || env.WAYLAND_DISPLAY);
}
