// File names that this system reserves. File systems reject further ones, which are tested
// (daemon/transfers/fetch/swarm/names.ts). These must not even be tested: `COM1` opens a device, and `a:b` an alternate
// data stream of the file `a`.
import { SYSTEM } from '../base/kind.ts';

const DEVICE = /^(?:con|prn|aux|nul|conin\$|conout\$|com[0-9¹²³]|lpt[0-9¹²³]) *(?:[.:]|$)/i;
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for.
const FORBIDDEN = /[<>:"/\\|?*\x00-\x1f]|[. ]$/;

/** Reports whether the system reserves or forbids a name. It takes one name, not a path. */
export function isRefusedName(name: string, system = SYSTEM): boolean {
  return system === 'windows' && (FORBIDDEN.test(name) || DEVICE.test(name));
}
