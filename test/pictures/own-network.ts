// A network namespace that looks like an office's network, and reaches nothing. The programs in it use their default
// ports, so pictures and transcripts show the addresses that a reader would see.
import { execFileSync, spawnSync } from 'node:child_process';
import { successorEnvironment } from '../gate/events.ts';
import { onlyOnLinux } from '../harness/skip.ts';

const INSIDE = 'MT_OWN_NETWORK';
const UNSHARE = ['--map-root-user', '--net'];
const NETWORK = `link add eth0 type veth peer name eth1
addr add 192.168.1.10/24 dev eth0
link set lo up
link set eth0 up
link set eth1 up
route add default via 192.168.1.1
`;

/**
 * Runs this program again in the namespace, and exits.
 * @returns null inside the namespace, or why there can be none.
 */
export function enterOwnNetwork(): string | null {
  if (process.env[INSIDE] === '1') {
    execFileSync('ip', ['-batch', '-'], { input: NETWORK });
    return null;
  }

  const refusal = onlyOnLinux('network namespaces');
  if (refusal !== null) return refusal;
  if (spawnSync('unshare', [...UNSHARE, 'ip', '-batch', '-'], { input: NETWORK }).status !== 0)
    return 'cannot make a network namespace here';

  const self = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const env = { ...successorEnvironment(), [INSIDE]: '1' };
  process.exit(spawnSync('unshare', [...UNSHARE, ...self], { stdio: 'inherit', env }).status ?? 1);
}

/** Gives the namespace one more address while the result is held. */
export function addAddress(address: string): Disposable {
  const change = (verb: string): void => void execFileSync('ip', ['addr', verb, `${address}/32`, 'dev', 'eth0']);
  change('add');
  return { [Symbol.dispose]: () => change('del') };
}
