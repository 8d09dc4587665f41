// What must work wherever the server and the laptop are.
import { existsSync } from 'node:fs';
import type { Test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Finding } from '../../../cli/doctor/checks.ts';
import { type Cell, inCell, REVERSE_PROXIES, refusalOf, type Team, type UserComputer } from '../../harness/anywhere.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

const MIB = 1024 ** 2;

/** The relay on the tracker's port, and the tunnel. */
export function isInCi([server, laptop]: Cell): boolean {
  return laptop === 'home' && (server === 'office' || server === 'nginx');
}

/** With CASE=text, only if its name contains the text. */
export function testIn(
  test: Test,
  cell: Cell,
  what: string,
  body: (team: Team) => Promise<void>,
  options?: string[],
): void {
  const name = `server: ${cell[0]}, laptop: ${cell[1]}: ${what}`;
  if (name.includes(process.env.CASE ?? '')) testOrSkip(test, name, refusalOf(cell), inCell(cell, body, options));
}

export function testCell(test: Test, cell: Cell): void {
  testIn(test, cell, 'files go both ways', async (team) => {
    const { server, desk, laptop } = team;
    await Promise.all([server, laptop].map((one) => one.ok('sync', 'lab', 'Team')));
    if (cell[1] === 'carried') await carryHome(team);
    await exchange(server, laptop, 'first');

    await Promise.all([server.ok('sync', 'lab', '--pause'), desk.ok('sync', 'lab', 'Team')]);
    const sha1 = await exchange(desk, laptop, 'second');
    assert.not(existsSync(server.path('Team/second-1.bin')));

    // The gateway fetches from the laptop.
    await desk.ok('daemon', 'stop');
    const { download_url } = await laptop.ok<{ download_url: string }>('link', 'lab', 'second-1.bin');
    const visitor = cell[0] === 'office' ? ['--connect-to', '::10.1.0.2:8443'] : [];
    const fetched = await desk.run('curl', '-fsSLk', ...visitor, '-o', 'linked', download_url);
    assert.is(fetched.code, 0, fetched.stderr);
    await desk.receives('linked', sha1);
    assert.is(await usesTunnel(laptop), cell[0] in REVERSE_PROXIES || ['guest', 'proxy'].includes(cell[1]));
  });
}

/** A small and a large file in each direction. @returns the SHA-1 of `NAME-1.bin`, which `other` wrote. */
async function exchange(one: UserComputer, other: UserComputer, name: string): Promise<string> {
  const send = async (from: UserComputer, to: UserComputer, stem: string): Promise<string> => {
    const small = from.write(`${stem}.txt`, 900);
    const large = from.write(`${stem}.bin`, 5 * MIB);
    await Promise.all([to.receives(`${stem}.txt`, small), to.receives(`${stem}.bin`, large)]);
    return large;
  };
  return (await Promise.all([send(one, other, `Team/${name}-0`), send(other, one, `Team/${name}-1`)]))[1];
}

async function carryHome({ server, laptop, internet }: Team): Promise<void> {
  internet.limitDownlink('laptop', 'office', MIB / 2);
  const sha1 = server.write('Team/film', 24 * MIB);
  const receivedBytes = (): number => Number(internet.run('laptop', 'cat /sys/class/net/eth0/statistics/rx_bytes'));
  await until('the transfer is under way', () => receivedBytes() > MIB, { everyMs: 300 });
  assert.not(existsSync(laptop.path('Team/film')));
  internet.carryLaptopTo('away');
  await laptop.receives('Team/film', sha1);
}

export async function usesTunnel(computer: UserComputer): Promise<boolean> {
  const connection = async () => {
    const { tracker } = await computer.ok<{ tracker: { connected: boolean; tunnelled?: true } }>('status');
    return tracker.connected && tracker;
  };
  return (await until('a tracker is connected', connection, { everyMs: 500 })).tunnelled === true;
}

export async function findingOf(computer: UserComputer, name: string): Promise<Finding | undefined> {
  const { checks } = JSON.parse((await computer.mt('doctor', '--json')).stdout) as { checks: Finding[] };
  return checks.find(({ check }) => check === name);
}
