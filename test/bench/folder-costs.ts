// What a folder's everyday work costs in CPU time and disk writes, beside an earlier release. Both run at once, since a
// virtual machine's speed varies by more than they differ. The CPU time is that of two daemons and their tracker.
// Linux only.
//
//   npm run bench -- costs [--only sync|join] [--files 5000] [--rounds 3] [--release 0.6.0]
//
// `sync`: a first sync, single edits, and the page's poll without and with ignored files in one directory.
// `join`: what a laptop writes when it joins with the files on its disk.
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { DaemonClient } from '../../cli/client/daemon-client.ts';
import { Folder } from '../harness/folders.ts';
import { until } from '../harness/until.ts';
import { diskWritesMiB, IDLE_COLLECTION_MS, processorMsOf } from './process-costs.ts';
import { median, ourPair } from './side-by-side.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: 'sync' },
    files: { type: 'string', default: '5000' },
    rounds: { type: 'string', default: '3' },
    release: { type: 'string' },
  },
});
const FILES_PER_DIRECTORY = 10;
const EDITS = 6;
const POLLS = 30;
/** Longer than the time within which changes count as a burst. */
const PAUSE_MS = 3_000;

type Figures = Record<string, number>;

const filesOf = (pathOf: (index: number) => string): Record<string, string> =>
  Object.fromEntries(Array.from({ length: Number(values.files) }, (_, at) => [pathOf(at), `${at}\n`.repeat(200)]));
const FILES = filesOf((index) => `d${Math.floor(index / FILES_PER_DIRECTORY)}/${index}.txt`);

/** Waits until the folder is up to date, beyond the harness's limit for one command. */
async function rest({ member, group }: Folder): Promise<void> {
  const isDone = async () => (await member.mt('wait', group, '--timeout', '20')).code === 0;
  await until('it is up to date', isDone, { timeoutMs: 3_600_000 });
}

async function cpuMsOf(pids: readonly number[], work: () => Promise<unknown>): Promise<number> {
  const total = () => pids.reduce((sum, pid) => sum + processorMsOf(pid), 0);
  const before = total();
  await work();
  return total() - before;
}

async function measurePolls({ member, group: group_id }: Folder, suffix: string): Promise<Figures> {
  const daemon = new DaemonClient(member.socket, 60_000);
  const options = { signal: new AbortController().signal };
  const query = { scope: 'directory', text: 'd0', order: 'name', descending: false, after: null } as const;
  const figures: Figures = {};
  for (const [name, ask] of Object.entries({
    status: () => daemon.rpc('status', {}, options),
    folder: () => daemon.rpc('show_folder', { group_id, brief: true }, options),
    listing: () => daemon.rpc('list_entries', { group_id, ...query }, options),
  })) {
    await ask();
    const pollAll = async () => {
      for (let count = 0; count < POLLS; count++) await ask();
    };
    figures[`the page's ${name}${suffix}, CPU ms`] = (await cpuMsOf([member.program.pid], pollAll)) / POLLS;
  }
  daemon.close();
  return figures;
}

async function measureSync(a: Folder, b: Folder, pids: readonly number[], hasPolls: boolean): Promise<Figures> {
  await b.sync();
  const firstMs = await cpuMsOf(pids, async () => {
    await rest(await a.sync());
    await rest(b);
    await sleep(PAUSE_MS);
  });
  const restMs = await cpuMsOf(pids, () => sleep(IDLE_COLLECTION_MS));
  const editsMs = await cpuMsOf(pids, async () => {
    for (const path of Object.keys(FILES).slice(0, EDITS)) {
      a.write({ [path]: `edited ${path}` });
      await b.untilHas(path, `edited ${path}`);
      await sleep(PAUSE_MS);
    }
  });
  const figures = {
    'first sync, CPU s': firstMs / 1_000,
    'the rest after it, CPU s': restMs / 1_000,
    'an edit, CPU ms': editsMs / EDITS,
  };
  if (!hasPolls) return figures;
  const plain = await measurePolls(b, '');
  b.write(filesOf((index) => `d0/._Invoice ${index}.pdf`));
  await rest(b);
  await sleep(PAUSE_MS);
  return { ...figures, ...plain, ...(await measurePolls(b, ' with ignored files')) };
}

async function measureJoin(a: Folder, b: Folder): Promise<Figures> {
  const { pid } = b.member.program;
  await rest(await a.sync());
  b.write(FILES);
  const cpuMs = await cpuMsOf([pid], async () => rest(await b.sync('--yes')));
  return { 'written, MiB': diskWritesMiB(pid), 'CPU s': cpuMs / 1_000 };
}

const columns: Record<string, Figures[]> = {};
for (let round = 0; round < Number(values.rounds); round++) {
  const runs = [...new Set([undefined, values.release])].map(async (release) => {
    const { alice, bob, tracker, close } = await ourPair(release);
    const [a, b] = [alice, bob].map((member) => new Folder(member, 'lab')) as [Folder, Folder];
    a.write(FILES);
    const pids = [alice.program.pid, bob.program.pid, tracker.pid];
    const figures = await (values.only === 'join' ? measureJoin(a, b) : measureSync(a, b, pids, !release)).finally(
      close,
    );
    const name = release ?? 'today';
    console.error(name, JSON.stringify(figures));
    columns[name] = [...(columns[name] ?? []), figures];
  });
  await Promise.all(runs);
}
const cellsOf = (row: string) =>
  Object.entries(columns).map(([name, rounds]) => [name, median(rounds.map((figures) => figures[row]!))?.toFixed(1)]);
console.table(
  Object.fromEntries(Object.keys(columns.today![0]!).map((row) => [row, Object.fromEntries(cellsOf(row))])),
);
process.exit(0);
