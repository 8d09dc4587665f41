// The entries of the application menu and of file managers, in the formats of Linux and macOS. Pure.
import { shellWord } from '../base/shell-word.ts';

/** The label of this program's item in a file manager's context menu. */
export const SHOW_LABEL = 'Show in mini-torrent';
export const DEBIAN_EXECUTABLE = '/usr/bin/mini-torrent';
/** The program without a console that runs mt.exe on Windows (cli/packaging/launcher.nsi). */
export const LAUNCHER_NAME = 'mini-torrent.exe';
/** What opening a download or a package's menu entry runs. */
export const INSTALL_AND_OPEN: readonly string[] = ['desktop', 'install', '--open'];

/** Returns the application's .desktop file (Desktop Entry Specification). TryExec hides it once the program is gone. */
export function applicationEntry(program: readonly string[], args: readonly string[]): string {
  return `[Desktop Entry]
Type=Application
Name=mini-torrent
Comment=Share folders with your group
TryExec=${entryString(program.at(-1)!)}
Exec=${execValue([...program, ...args])}
Icon=mini-torrent
Terminal=false
Categories=Network;FileTransfer;
`;
}

/** Returns a service menu for KDE's Dolphin. Every file type inherits from application/octet-stream. */
export function dolphinMenu(program: readonly string[]): string {
  return `[Desktop Entry]
Type=Service
MimeType=application/octet-stream;inode/directory;
Actions=show;
X-KDE-ServiceTypes=KonqPopupMenu/Plugin
X-KDE-Protocols=file
X-KDE-RequiredNumberOfUrls=1
X-KDE-Priority=TopLevel

[Desktop Action show]
Name=${SHOW_LABEL}
Icon=mini-torrent
Exec=${execValue([...program, 'desktop', 'show'])} %f
`;
}

/**
 * Returns a GNOME Files script that shows the first selected file. In a search result, only the variable has its path.
 */
export function nautilusScript(program: readonly string[]): string {
  return `#!/bin/sh
path=$(printf '%s' "$NAUTILUS_SCRIPT_SELECTED_FILE_PATHS" | head -n 1)
exec ${shellLine(program)} desktop show "\${path:-$PWD/$1}"
`;
}

/** The files of an application bundle that runs a command, by their paths below Contents. */
export function macApplication(command: readonly string[]): Record<string, string> {
  return {
    'Info.plist': `<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">
<plist version="1.0">
<dict>
  <key>CFBundleName</key><string>mini-torrent</string>
  <key>CFBundleIdentifier</key><string>invalid.mini-torrent.launcher</string>
  <key>CFBundlePackageType</key><string>APPL</string>
  <key>CFBundleExecutable</key><string>mini-torrent</string>
  <key>LSArchitecturePriority</key><array><string>arm64</string><string>x86_64</string></array>
  <key>LSUIElement</key><true/>
</dict>
</plist>
`,
    'MacOS/mini-torrent': `#!/bin/sh\nexec ${shellLine(command)}\n`,
  };
}

/** The value of a desktop entry's Exec key. */
function execValue(command: readonly string[]): string {
  // The specification forbids `=` in the first word, and GLib looks that word up before it has read `%%`.
  const words = /[%=]/.test(command[0]!) ? ['/bin/sh', '-c', 'exec "$0" "$@"', ...command] : command;
  const quote = (word: string): string => (/^[\w/.-]+$/.test(word) ? word : `"${word.replaceAll(/["`$\\]/g, '\\$&')}"`);
  return entryString(words.map(quote).join(' ')).replaceAll('%', '%%');
}

function entryString(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}

function shellLine(words: readonly string[]): string {
  return words.map((word) => shellWord(word, 'linux')).join(' ');
}
