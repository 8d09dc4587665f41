// The team in the README's pictures: four people who survey mountain lakes, each with a real daemon and a synced
// folder.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { Folder, settle } from '../harness/folders.ts';
import type { Vips } from '../harness/pictures.ts';
import { createStoredGroup, startStore } from '../harness/store.ts';
import type { Daemon, World } from '../harness/world.ts';
import { landscapeJpeg } from './landscape.ts';

const KB = 2 ** 10;
const MB = 2 ** 20;
export const PHOTOS = 'Field trip';
export const REPORT = 'Lake survey 2026.pdf';
/** Of landscapes that look good side by side. */
const PHOTO_SEEDS = [5, 6, 3, 9, 10, 7, 11, 0, 4, 2, 8, 1];
/** The files that no picture opens, with their sizes. */
const OTHER_FILES = {
  ann: { 'Budget 2027.xlsx': 48.3 * KB, 'Papers/Warming of alpine lakes.docx': 2.7 * MB },
  bob: { 'Drone video/North shore.mp4': 212.4 * MB, 'Packing list.md': 1.9 * KB },
  chen: { 'Measurements/Temperature.csv': 14.6 * MB, 'Sampling sites.gpx': 312.5 * KB },
  dana: { 'Poster draft.pptx': 8.2 * MB },
};
const DEGREES_BY_MONTH = { May: 6.1, June: 10.4, July: 14.8, August: 16.2, September: 12.5, October: 8.3 };

async function reportPdf(browser: Browser, photo: Uint8Array): Promise<Buffer> {
  const bars = Object.entries(DEGREES_BY_MONTH).map(
    ([month, degrees]) =>
      `<div style="flex: 1">${degrees} °C<div style="height: ${degrees * 7}px; background: #3f7fb5"></div>${month}</div>`,
  );
  const page = await browser.newPage();
  await page.setContent(`<body style="margin: 48px 64px; font: 16px/1.5 sans-serif; color: #222">
<h1 style="margin: 0">Lake survey 2026</h1><p style="margin-top: 0">Surface temperature at six sites, from May to October</p>
<img style="width: 100%; height: 280px; object-fit: cover" src="data:image/jpeg;base64,${Buffer.from(photo).toString('base64')}">
<h2>Monthly means</h2><div style="display: flex; gap: 20px; align-items: end; text-align: center">${bars.join('')}</div>
<p>The ice left the upper lake on 9 May, eleven days earlier than last year. All six loggers were recovered.</p>`);
  return page.pdf({ format: 'A4', printBackground: true }).finally(() => page.close());
}

/** Each person's folder of the group lab. Ann's and Dana's leave the video out. */
type Team = Readonly<Record<keyof typeof OTHER_FILES, Folder>>;

export async function makeTeam(world: World, browser: Browser, vips: typeof Vips): Promise<Team> {
  const people = await world.people('ann', 'bob', 'chen', 'dana');
  const store = await startStore(world, 'store');
  await store.ok('top_folder', store.path('groups'));
  await createGroup(world, 'lab', people.ann, [people.bob, people.chen, people.dana]);
  const ann = new Folder(people.ann, 'lab', join(world.env.HOME!, 'Team'));
  const bob = new Folder(people.bob, 'lab');
  const chen = new Folder(people.chen, 'lab');
  const dana = new Folder(people.dana, 'lab');
  for (const [name, folder] of Object.entries({ ann, bob, chen, dana }))
    for (const [path, size] of Object.entries(OTHER_FILES[name as keyof typeof people]))
      folder.file(path, Math.round(size));
  const photos = PHOTO_SEEDS.map((seed) => landscapeJpeg(vips, seed));
  for (const [at, photo] of photos.entries()) writeFileSync(dana.file(`${PHOTOS}/IMG_${2041 + at}.jpg`, 0).path, photo);
  writeFileSync(ann.path(REPORT), await reportPdf(browser, photos[4]!));
  for (const folder of [ann, dana]) await folder.sync('--skip', 'Drone video');
  await settle(await bob.sync(), await chen.sync(), dana, ann);
  return { ann, bob, chen, dana };
}

/** Gives Ann two more groups, and makes changes of several kinds in all three, one after another. */
export async function workInThreeGroups(world: World, { ann, bob, chen, dana }: Team): Promise<void> {
  await createGroup(world, 'grants', chen.member, [ann.member]);
  await createGroup(world, 'teaching', bob.member, [ann.member, dana.member]);
  const grants = new Folder(chen.member, 'grants');
  const teaching = new Folder(bob.member, 'teaching');
  grants.file('2027/Proposal.docx', KB);
  teaching.file('Timetable draft.xlsx', KB);
  teaching.file('Old reading list.pdf', 2 * KB);
  await settle(await grants.sync());
  await settle(await teaching.sync());
  const changes: [Folder, (folder: Folder) => unknown][] = [
    [teaching, (folder) => folder.file('Lectures/Lake ecology.pptx', KB)],
    [ann, (folder) => folder.file('Budget 2027.xlsx', 50 * KB)],
    [teaching, (folder) => folder.remove('Old reading list.pdf')],
    [grants, (folder) => folder.file('2027/Letter of support.pdf', KB)],
    [teaching, (folder) => folder.rename('Timetable draft.xlsx', 'Timetable.xlsx')],
    [dana, (folder) => folder.file('Measurements/Oxygen.csv', KB)],
    [grants, (folder) => folder.file('2027/Proposal.docx', 2 * KB)],
  ];
  for (const [folder, change] of changes) {
    change(folder);
    await settle(folder);
  }
}

async function createGroup(world: World, group: string, owner: Daemon, members: readonly Daemon[]): Promise<void> {
  await createStoredGroup(world, owner, group);
  for (const member of members) {
    await member.ok('join_group', group);
    await owner.ok('accept_request', group, member.name);
  }
}
