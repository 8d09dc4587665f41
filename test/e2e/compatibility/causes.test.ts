// Troubles between releases: those that 0.6.0 has stored, and data of a later release.
// With SHOTS=directory it saves screenshots.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import Database from 'better-sqlite3';
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { findBrowser } from '../../cli/page/browser.ts';
import { visit } from '../../cli/page/visit.ts';
import { type Folder, settle } from '../../harness/folders.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { sceneOfRelease, upgradeWorld } from '../../harness/upgrade.ts';
import { inWorld, type World } from '../../harness/world.ts';

const test = suite('causes between releases');
const DOCUMENT = 'Notes on the gateway project.odt';
const LOCK_FILE = `.~lock.${DOCUMENT}#`;

const causesOf = async (folder: Folder) => (await folder.status()).troubles.map(({ cause }) => cause).sort();
const iconOf = async ({ member }: Folder) => JSON.parse((await member.mt('desktop', 'status', '--json')).stdout).text;

/** Without a browser, the rest is still checked. */
async function onPage(world: World, { member }: Folder, text: string, then?: (page: Page) => Promise<void>) {
  if (findBrowser() === null) return;
  await visit(world, member, async ({ page, server }) => {
    page.setDefaultTimeout(60_000);
    await page.getByText(text).first().waitFor();
    if (process.env.SHOTS) await page.screenshot({ path: join(process.env.SHOTS, `${text.slice(0, 8)}.png`) });
    await then?.(page);
    await page.close();
    await server.kill();
  });
}

async function storedTroubles(world: World, a: Folder, b: Folder): Promise<void> {
  b.write({ [LOCK_FILE]: 'bob', 'a\\b.txt': 'x' });
  a.write({ [DOCUMENT]: 'by ann' });
  await b.untilTrouble(DOCUMENT, /open here/);
  await b.untilTrouble('a\\b.txt', /backslash/);
  assert.equal(await causesOf(b), [undefined, undefined]);
  await upgradeWorld(world);
  await until('both have a cause', async () => (await causesOf(b)).join() === 'bad_name,document_open', {
    everyMs: 200,
  });

  await onPage(world, b, `If it is not open, delete ${LOCK_FILE}`);
  for (const name of [LOCK_FILE, 'a\\b.txt']) b.remove(name);
  await settle(b, a);
}

/** @returns the version that it had. */
function setVersion(database: string, version: number): number {
  const db = new Database(database);
  const before = db.pragma('user_version', { simple: true }) as number;
  db.pragma(`user_version = ${version}`);
  db.close();
  return before;
}

async function newerDatabase(world: World, a: Folder, b: Folder): Promise<void> {
  const { member: bob } = b;
  await bob.program.stop();
  const directory = bob.path('data/folders');
  const database = join(directory, readdirSync(directory).find((name) => name.endsWith('.sqlite'))!);
  const version = setVersion(database, 1_000);
  const bytes = readFileSync(database);
  b.write({ 'meanwhile.txt': 'by bob' });
  const content = b.content();
  await bob.start();

  assert.equal(await causesOf(b), ['newer_data']);
  assert.match((await bob.mt('status')).stdout.replaceAll(/\s+/g, ' '), 'A newer version of mini-torrent');
  assert.match((await bob.fails('NEEDS_ATTENTION', 'unsync', 'lab')).message, 'A newer version');
  await bob.fails('NEEDS_ATTENTION', 'sync', 'lab', bob.path('second'));
  const doctor = await bob.mt('doctor', '--json');
  const findings = (JSON.parse(doctor.stdout) as { checks: { check: string; level: string; detail: string }[] }).checks;
  const finding = findings.find(({ check }) => check === 'folder')!;
  assert.match(`${finding.level}: ${finding.detail}`, /^broken: .*A newer version of mini-torrent/);
  assert.is(await iconOf(b), 'lab: This version of mini-torrent is too old for its data');
  await onPage(world, b, 'A newer version of mini-torrent has used this computer');

  await bob.program.stop();
  safety.ok(readFileSync(database).equals(bytes), 'the database is unchanged');
  safety.equal(b.content(), content);
  setVersion(database, version);
  await bob.start();
  await a.untilHas('meanwhile.txt', 'by bob');
}

async function retirement(world: World, a: Folder, b: Folder): Promise<void> {
  const { computers } = await a.ok<{ computers: { user_id: string; computer_id: string }[] }>('computers');
  await a.ok('computers', '--forget', computers.find(({ user_id }) => user_id === 'bob')!.computer_id);
  await until('the folder is retired', async () => (await causesOf(b)).join() === 'retired', { everyMs: 200 });
  assert.is(await iconOf(b), 'lab: This computer was retired');
  await onPage(world, b, 'This computer was retired from lab', async (page) => {
    await page.getByRole('button', { name: 'Stop syncing' }).click();
    await page.getByText('Its files stay on this computer').waitFor();
  });
  safety.is(b.read('meanwhile.txt'), 'by bob');
}

test(
  "stored troubles get their causes, newer data is announced and left alone, and a retired computer's page has its button",
  inWorld(async (world) => {
    const scene = await sceneOfRelease(world, '0.6.0');
    const [a, b] = await scene.pair({ [DOCUMENT]: 'one' }, { team: false });
    await storedTroubles(world, a, b);
    await newerDatabase(world, a, b);
    await retirement(world, a, b);
  }, 1),
);

test.run();
