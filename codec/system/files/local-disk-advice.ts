// Words the advice for a data directory that cannot stay on its file server.

import { resolve, sep } from 'node:path';
import { stateDir } from '../base/default-paths.ts';
import { SYSTEM } from '../base/kind.ts';
import { ownUid } from '../base/users.ts';

const MANUAL = 'mt help install/a-home-directory-on-a-file-server';

/** Returns the end of a sentence that says how to use a local directory instead of `dir`, and cites the manual. */
export function localDiskAdvice(dir: string): string {
  const local = SYSTEM === 'windows' ? 'C:\\mini-torrent' : `/var/tmp/mini-torrent-${ownUid()}`;
  // The sockets and the records of the last start are in the state directory too, so all of it must move.
  const isInStateDir = `${resolve(dir)}${sep}`.startsWith(`${stateDir(process.env)}${sep}`);
  if (!isInStateDir) return `use a local disk, for example with: --data-dir ${local}`;
  const example =
    SYSTEM === 'windows' ? `set XDG_STATE_HOME=${local}` : `mkdir -m 700 ${local} && export XDG_STATE_HOME=${local}`;
  return `use a local disk, for example with "${example}". See: ${MANUAL}`;
}
