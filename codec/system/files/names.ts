// File names that this system reserves. File systems reject further ones, which are tested
// (daemon/transfers/fetch/swarm/names.ts). These must not even be tested: `COM1` opens a device, and `a:b` an alternate
// data stream of the file `a`.
import { isRefusedByWindows } from '../../text/windows-names.ts';
import { SYSTEM } from '../base/kind.ts';

/** Reports whether the system reserves or forbids a name. It takes one name, not a path. */
export function isRefusedName(name: string, system = SYSTEM): boolean {
  return system === 'windows' && isRefusedByWindows(name);
}
