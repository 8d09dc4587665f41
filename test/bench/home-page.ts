// npm run bench -- home-page [--groups 20] [--files 100000]: how long the page's Home, its search and a History take
// for a member of every group. The state is the real one, in an SQLite database in memory, and each answer is encoded,
// decoded and checked as on the wire. The network, the browser and a cold disk are not included. It fails if a median
// of Home is above 300 ms.
import { parseArgs } from 'node:util';
import type * as v from 'valibot';
import { ActivityFeed } from '../../cli/render/activity-feed.ts';
import { listActivity, listRecent } from '../../cluster/state/queries/activity-queries.ts';
import { browse } from '../../cluster/state/queries/browse-queries.ts';
import { activityPageSchema, recentSchema } from '../../codec/tracker/activity-rpc.ts';
import { browseReads } from '../../codec/tracker/browse-rpc.ts';
import { decodeCbor, encodeCbor } from '../../codec/wire/cbor.ts';
import { searchGroups } from '../../daemon/folder/browse/search.ts';
import { TestFolder } from '../cluster/state/folder.ts';
import { ok, StateWorld } from '../cluster/state/world.ts';

const HOME_MS_MAX = 300;
const RUNS = 5;
const FILES_PER_COMMIT = 250;
const WORDS = ['offer', 'invoice', 'minutes', 'plan', 'photo', 'contract', 'letter', 'budget', 'report', 'Übersicht'];

const { values } = parseArgs({
  options: { groups: { type: 'string', default: '20' }, files: { type: 'string', default: '100000' } },
});
const groupIds = Array.from({ length: Number(values.groups) }, (_, at) => `group-${at}`);
const filesPerGroup = Math.ceil(Number(values.files) / groupIds.length);

function buildFirm(): StateWorld {
  const world = StateWorld.ofToday().people('ann');
  const pathAt = (at: number): string => `clients/${Math.floor(at / 50)}/${WORDS[at % WORDS.length]} ${at}.pdf`;
  const folders = groupIds.map((group_id) => {
    ok(world.run('ann', 'create_group', { group_id, team: true }));
    return new TestFolder(world, 'ann', group_id);
  });
  for (const folder of folders) {
    for (let first = 1; first < filesPerGroup; first += FILES_PER_COMMIT) {
      const length = Math.min(FILES_PER_COMMIT, filesPerGroup - first);
      folder.commit(Array.from({ length }, (_, at) => folder.putAsPulled(pathAt(first + at))));
    }
  }
  // With a recent change in every group, Home can skip none.
  for (const folder of folders) folder.commit([folder.putAsPulled(pathAt(0))]);
  return world;
}

function sent<S extends v.GenericSchema>(schema: S, answer: object): v.InferOutput<S> {
  return decodeCbor(encodeCbor(answer), schema, 'answer');
}

/** @returns the median. */
async function measure(name: string, work: () => unknown): Promise<number> {
  const timesMs: number[] = [];
  for (let run = 0; run < RUNS; run++) {
    const beganMs = performance.now();
    await work();
    timesMs.push(performance.now() - beganMs);
  }
  const medianMs = timesMs.toSorted((a, b) => a - b)[Math.floor(RUNS / 2)]!;
  console.log(`| ${name} | ${timesMs[0]!.toFixed(1)} | ${medianMs.toFixed(1)} |`);
  return medianMs;
}

const world = buildFirm();
const { state } = world;
const ann = world.actor('ann');
const search = (text: string) => () =>
  searchGroups(async (params) => sent(browseReads.browse.result, browse(state, ann, params)), groupIds, text);
const everything = { group_id: groupIds[0]!, user_id: null, directory: '' };
const newFeed = (): ActivityFeed =>
  new ActivityFeed(async (range) => sent(activityPageSchema, listActivity(state, ann, { ...everything, ...range })));

console.log(`${groupIds.length} groups, ${groupIds.length * filesPerGroup} files\n`);
console.log('| | first, ms | median, ms |\n|---|---|---|');
const ofHome = [
  await measure('recent changes', () => sent(recentSchema, listRecent(state, ann))),
  await measure('a search for one file in each group', search('4321')),
  await measure('a search that matches a tenth of the files', search('invoice')),
  await measure('a search that matches every file', search('pdf')),
];
await measure('opening a History after an import', () => newFeed().refresh());
const open = newFeed();
await open.refresh();
await measure('the poll of an open History', () => open.refresh());
if (Math.max(...ofHome) > HOME_MS_MAX) process.exitCode = 1;
