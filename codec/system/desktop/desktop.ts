// Desktop integration for each operating system.

import { spawn } from 'node:child_process';
import { escapeForNotifySend } from '../../text/notification-markup.ts';
import { SYSTEM } from '../base/kind.ts';
import { systemProgram } from '../base/tools.ts';
import { outsideLoginUnit } from './session.ts';

const OPENERS = {
  linux: ['xdg-open'],
  /** Reads a script from stdin. */
  macos: ['osascript'],
  windows: ['rundll32', 'url.dll,FileProtocolHandler'],
} as const;

/** Advice on enabling time synchronisation. */
export const CLOCK_ADVICE = {
  linux: 'timedatectl set-ntp true',
  macos: 'System Settings, General, Date & Time, "Set time and date automatically"',
  windows: 'Settings, Time & language, "Set time automatically"',
}[SYSTEM];

/**
 * Shows the address in the user's browser. A computer without a screen has nothing to open, and that is no error.
 * @param url on Linux, every user of the computer can read it meanwhile.
 */
export function openBrowser(url: string): void {
  const [command, ...words] = OPENERS[SYSTEM];
  const isScript = SYSTEM === 'macos';
  const [program, ...args] = outsideLoginUnit([systemProgram(command), ...words, ...(isScript ? [] : [url])]);
  const child = spawn(program!, args, {
    stdio: [isScript ? 'pipe' : 'ignore', 'ignore', 'ignore'],
    detached: true,
  });
  child.on('error', () => {});
  child.stdin?.on('error', () => {}).end(`open location "${url}"\n`);
  child.unref();
}

/**
 * Each system's notification command. The text is passed in the environment or as an argument, never inside a script.
 */
const NOTIFIERS = {
  linux: (text: string) => ['notify-send', '--app-name=mini-torrent', '--', 'mini-torrent', escapeForNotifySend(text)],
  macos: (text: string) => appleScript('display notification (item 1 of argv) with title "mini-torrent"', text),
  windows: () => [
    'powershell',
    '-NoProfile',
    '-Command',
    `Add-Type -AssemblyName System.Windows.Forms, System.Drawing; $icon = New-Object System.Windows.Forms.NotifyIcon; $icon.Icon = [System.Drawing.SystemIcons]::Information; $icon.Visible = $true; $icon.ShowBalloonTip(10000, 'mini-torrent', $env:MT_TEXT, 'Info'); Start-Sleep 10; $icon.Dispose()`,
  ],
} as const;

/** Shows a desktop notification. A computer without the command shows none, and that is no error. */
export function notify(text: string): void {
  start(NOTIFIERS[SYSTEM](text), text);
}

/**
 * Shows a window that stays for a day, where notifications cannot be relied on: macOS posts ours as Script Editor's,
 * which usually lacks the permission.
 * @returns whether this is such a system.
 */
export function showAlert(text: string): boolean {
  if (SYSTEM !== 'macos') return false;
  const alert = 'display alert "mini-torrent" message (item 1 of argv) as warning giving up after 86400';
  start(appleScript(alert, text), text);
  return true;
}

function appleScript(statement: string, argument: string): string[] {
  return ['osascript', '-e', 'on run argv', '-e', statement, '-e', 'end run', '--', argument];
}

function start([command, ...words]: readonly string[], text: string): void {
  const child = spawn(systemProgram(command!), words, {
    stdio: 'ignore',
    windowsHide: true,
    env: { ...process.env, MT_TEXT: text },
  });
  child.on('error', () => {});
  child.unref();
}
