// Syncthing as a contender of bench/transfer.ts. It also encrypts and checks SHA-256. The clock runs from resuming the
// downloaders' folders.
import { spawnSync } from 'node:child_process';
import { existsSync, linkSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../harness/free-ports.ts';
import { until } from '../harness/until.ts';
import { Syncthing } from './syncthing.ts';
import { type Contender, type Payload, type Run, type Scenario, timeRun } from './transfer-scenarios.ts';

const WAIT = { timeoutMs: 300_000, everyMs: 200 };

export function syncthingContender(): Contender | { missing: string } {
  return spawnSync('syncthing', ['--version']).error ? { missing: 'it is not installed' } : { name: 'syncthing', run };
}

async function run(scenario: Scenario, payload: Payload): Promise<Run> {
  if (scenario.uploadLimit > 0) throw new Error('it is not measured with a rate limit');
  const count = scenario.seeders + scenario.leechers;
  const addresses = (await freePorts(2 * count)).map((port) => `127.0.0.1:${port}`);
  const places = addresses
    .slice(0, count)
    .map((listen, i) => ({ listen, dialled: listen, gui: addresses[count + i]! }));
  const dir = mkdtempSync(join(payload.dir, 'syncthing-'));
  const start = Syncthing.prepare(dir, places);
  const all = places.map((_, index) => start(index, { isPaused: true }));
  const seeders = all.slice(0, scenario.seeders);
  const leechers = all.slice(scenario.seeders);
  try {
    for (const one of all)
      await until('all are connected', async () => (await one.connectionCount()) === count - 1, WAIT);
    for (const one of seeders) {
      linkSync(payload.path, join(one.folder, 'payload'));
      await one.resume();
      await until('the seeder has the file', () => one.hasBytes(scenario.sizeBytes), WAIT);
    }
    const copies = leechers.map(({ folder }) => join(folder, 'payload'));
    const ready = {
      seederPids: seeders.map(({ pid }) => pid),
      leecherPids: () => leechers.map(({ pid }) => pid),
      begin: () => Promise.all(leechers.map((one) => one.resume())),
      isDone: () => copies.every((copy) => existsSync(copy)),
      copies,
    };
    return await timeRun(ready, scenario, payload);
  } finally {
    await Promise.all(all.map((one) => one.close()));
    rmSync(dir, { recursive: true, force: true, maxRetries: 5 });
  }
}
