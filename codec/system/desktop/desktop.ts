// Desktop integration for each operating system.

import { spawn } from 'node:child_process';
import { SYSTEM } from '../base/kind.ts';
import { systemProgram } from '../base/tools.ts';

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
  const child = spawn(systemProgram(command), isScript ? words : [...words, url], {
    stdio: [isScript ? 'pipe' : 'ignore', 'ignore', 'ignore'],
    detached: true,
  });
  child.on('error', () => {});
  child.stdin?.on('error', () => {}).end(`open location "${url}"\n`);
  child.unref();
}

/** Each takes the text from the environment or as an argument, never as a part of its script. */
const NOTIFIERS = {
  linux: (text: string) => ['notify-send', '--app-name=mini-torrent', '--', 'mini-torrent', text],
  macos: () => ['osascript', '-e', 'display notification (system attribute "MT_TEXT") with title "mini-torrent"'],
  windows: () => [
    'powershell',
    '-NoProfile',
    '-Command',
    `Add-Type -AssemblyName System.Windows.Forms, System.Drawing; $icon = New-Object System.Windows.Forms.NotifyIcon; $icon.Icon = [System.Drawing.SystemIcons]::Information; $icon.Visible = $true; $icon.ShowBalloonTip(10000, 'mini-torrent', $env:MT_TEXT, 'Info'); Start-Sleep 10; $icon.Dispose()`,
  ],
} as const;

/** Shows a desktop notification. A computer without the command shows none, and that is no error. */
export function notify(text: string): void {
  const [command, ...words] = NOTIFIERS[SYSTEM](text);
  const child = spawn(systemProgram(command!), words, {
    stdio: 'ignore',
    windowsHide: true,
    env: { ...process.env, MT_TEXT: text },
  });
  child.on('error', () => {});
  child.unref();
}
