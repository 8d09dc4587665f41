// Stands in for `systemctl --user` and `loginctl`, since a test machine has no user manager to spare. It runs the
// unit's real command.
import { mkdirSync, writeFileSync } from 'node:fs';
import type { Computer } from './server.ts';

const SYSTEMCTL = `#!/bin/sh
unit="$HOME/.config/systemd/user/mini-torrent-server.service"
echo "$2" >> "$HOME/systemctl.log"
case "$2" in
  show) echo "FragmentPath=$unit" ;;
  start) setsid $(sed -n 's/^ExecStart=//p' "$unit") >> "$HOME/journal" 2>&1 < /dev/null & echo $! > "$HOME/main-pid" ;;
  is-active) grep -qs '^State:.[^Z]' "/proc/$(cat "$HOME/main-pid")/status" ;;
esac
`;
const LOGINCTL = `#!/bin/sh
if [ -e "$HOME/linger" ]; then echo Linger=yes; else echo Linger=no; fi
`;

/**
 * In the computer's home, `main-pid` names the unit's process, `systemctl.log` lists the verbs, and a file `linger`
 * turns lingering on.
 */
export function fakeSystemd(computer: Computer): void {
  mkdirSync(computer.path('bin'));
  writeFileSync(computer.path('bin', 'systemctl'), SYSTEMCTL, { mode: 0o755 });
  writeFileSync(computer.path('bin', 'loginctl'), LOGINCTL, { mode: 0o755 });
  computer.env.PATH = `${computer.path('bin')}:${process.env.PATH}`;
}
