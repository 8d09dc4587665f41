// Finds the default gateway on each operating system.

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { SYSTEM } from '../base/kind.ts';
import { systemProgram } from '../base/tools.ts';

const run = promisify(execFile);
/** The flag RTF_GATEWAY in /proc/net/route: the route uses a gateway. */
const TO_ROUTER = 2;

/** The gateway's IPv4 address; null if there is none or it is unknown. */
export async function defaultGateway(): Promise<string | null> {
  try {
    if (SYSTEM === 'linux') return readLinuxGateway();
    if (SYSTEM === 'macos') {
      const { stdout } = await run('/sbin/route', ['-n', 'get', 'default']);
      return /gateway: ([\d.]+)$/m.exec(stdout)?.[1] ?? null;
    }
    const { stdout } = await run(systemProgram('route'), ['print', '-4', '0.0.0.0'], { windowsHide: true });
    return /^\s*0\.0\.0\.0\s+0\.0\.0\.0\s+([\d.]+)\s/m.exec(stdout)?.[1] ?? null;
  } catch {
    return null;
  }
}

/** Returns the default gateway without waiting. @throws on other systems than Linux. */
export function readLinuxGateway(): string | null {
  return parseDefaultGateway(readFileSync('/proc/net/route', 'utf8'));
}

/**
 * Finds the default gateway in /proc/net/route. Columns: interface, destination, gateway, flags, two counts, metric,
 * mask. Addresses are in hex, in host byte order.
 */
export function parseDefaultGateway(table: string): string | null {
  const routers = table.split('\n').flatMap((line) => {
    const [, destination, gateway, flags, , , metric, mask] = line.trim().split(/\s+/);
    const isDefault =
      destination === '00000000' && mask === '00000000' && (Number.parseInt(flags!, 16) & TO_ROUTER) > 0;
    return isDefault ? [{ gateway: gateway!, metric: Number(metric) }] : [];
  });
  const [best] = routers.sort((a, b) => a.metric - b.metric);
  if (best === undefined) return null;
  const address = new Uint8Array(Uint32Array.of(Number.parseInt(best.gateway, 16)).buffer);
  return address.join('.');
}
