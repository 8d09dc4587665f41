// npm run bench -- operator [--people 2000] [--groups 500] [--rows 1000000]: how long the tracker works on each of an
// operator's questions, and on changes to a department that 200 groups follow. A tracker has one thread, so that time
// is also how long it stalls. The state is the real one, in an SQLite database in memory, so the network, the gateway
// and a cold disk are not included. It fails if one page or command takes more than 100 ms.

import { parseArgs } from 'node:util';
import { noManifests } from '../../cluster/state/model/manifests.ts';
import { listAudit } from '../../cluster/state/queries/audit-queries.ts';
import { listLastCopies } from '../../cluster/state/queries/computer-queries.ts';
import {
  listAllComputers,
  listAllGroups,
  listAllLinks,
  listPeople,
} from '../../cluster/state/queries/console-queries.ts';
import { planLeaving, planRemoval, planSuspension } from '../../cluster/state/queries/offboarding.ts';
import { PAGE_ITEMS_MAX } from '../../codec/limits.ts';
import { FOLLOWERS_MAX, GROUPS_REACHED_MAX, MEMBERSHIPS_AT_ONCE_MAX } from '../../codec/tracker/following-api.ts';
import { TestFolder } from '../cluster/state/folder.ts';
import { asOperator } from '../cluster/state/operator.ts';
import { invitationOf } from '../cluster/state/sign-on-firm.ts';
import { fingerprintOf, ok, START_MS, StateWorld, secretHashOf } from '../cluster/state/world.ts';

const STALL_MS_MAX = 100;
const GROUPS_PER_PERSON = 5;
const FILES_PER_GROUP = 20;
const DEPARTMENT_SIZE = 30;
const ROWS_PER_CHANGE = 1_000;

const { values } = parseArgs({
  options: {
    people: { type: 'string', default: '2000' },
    groups: { type: 'string', default: '500' },
    rows: { type: 'string', default: '1000000' },
  },
});
const personCount = Number(values.people);
const groupCount = Number(values.groups);
const rowCount = Number(values.rows);
const personAt = (at: number): string => `person-${at % personCount}`;
const groupAt = (at: number): string => `group-${at % groupCount}`;

function buildFirm(): StateWorld {
  const world = StateWorld.ofToday().people('ops', ...Array.from({ length: personCount }, (_, at) => personAt(at)));
  ok(world.runCluster('set_gateway_url', { url: 'https://files.example.org' }));
  for (let at = 0; at < groupCount; at++) {
    const group_id = groupAt(at);
    ok(world.run(personAt(at), 'create_group', { group_id, team: true }));
    const folder = new TestFolder(world, personAt(at), group_id);
    folder.commit(Array.from({ length: FILES_PER_GROUP }, (_, file) => folder.putAsPulled(`shared/${file}`)));
    const key = { secret_hash: secretHashOf(group_id), fingerprint: fingerprintOf(group_id) };
    const limits = { life_ms: 1e9, files_max: 0, bytes_max: 0, password: null };
    ok(world.run(personAt(at), 'create_link', { group_id, path: 'shared', mode: 'fixed', ...key, ...limits }));
  }
  for (let at = 0; at < personCount * GROUPS_PER_PERSON; at++) {
    const group = world.state.groups.get(groupAt(at))!;
    const user_id = personAt(Math.floor(at / GROUPS_PER_PERSON));
    if (group.members.has(user_id)) continue;
    ok(world.run(user_id, 'join_group', { group_id: group.id }));
    ok(world.run(group.owner.id, 'accept_request', { group_id: group.id, user_id }));
  }
  const recovery_hashes = Array.from({ length: 10 }, (_, at) => secretHashOf(`recovery ${at}`));
  const password_version = world.state.users.get('ops')!.password.version;
  ok(world.run('ops', 'second_factor_on', { password_version, secret: secretHashOf('app'), step: 1, recovery_hashes }));
  ok(world.runCluster('set_operator', { user_id: 'ops', on: true }));
  return world;
}

/** Written directly, since a million commands would take minutes. */
function addAuditRows({ state }: StateWorld): void {
  const row = { elapsed: 0, log_index: 0, type: 'downloaded', address: '192.0.2.7', user: '', tally: '', count: 0 };
  for (let first = 0; first < rowCount; first += ROWS_PER_CHANGE) {
    state.change(noManifests, () => {
      for (let at = first; at < Math.min(rowCount, first + ROWS_PER_CHANGE); at++) {
        const { id, number } = state.groups.get(groupAt(at))!;
        const who = { actor: personAt(at), fingerprint: 'ab'.repeat(32) };
        const what = { group_id: id, tree: number, path: `shared/${at}`, detail: '{}' };
        state.audit.table.insert({ ...row, ...who, ...what, at: START_MS - rowCount + at, position: 0 });
      }
    });
  }
}

type Page = { readonly after: string | null; readonly limit: number };

/** Reads every page. @returns the time of the slowest. */
function measure(name: string, read: (page: Page) => { readonly next: string | null }): number {
  const timesMs: number[] = [];
  let after: string | null = null;
  do {
    const beganMs = performance.now();
    after = read({ after, limit: PAGE_ITEMS_MAX }).next;
    timesMs.push(performance.now() - beganMs);
  } while (after !== null);
  const slowestMs = Math.max(...timesMs);
  const cells = [timesMs[0]!, slowestMs, timesMs.reduce((a, b) => a + b)].map((ms) => ms.toFixed(1));
  console.log(`| ${name} | ${timesMs.length} | ${cells.join(' | ')} |`);
  return slowestMs;
}

/** Times one person's arrival in a department, and their removal with a last copy and a link in each project. */
function measureFollowing(world: StateWorld): number[] {
  const { state } = world;
  const sales = { group_id: 'sales' };
  const newcomer = { ...sales, user_id: 'newcomer' };
  const projects = Array.from({ length: Math.min(FOLLOWERS_MAX, groupCount) }, (_, at) => groupAt(at));
  world
    .people('newcomer')
    .group('sales', ...(Array.from({ length: DEPARTMENT_SIZE }, (_, at) => personAt(at)) as [string]));
  for (const group_id of projects)
    ok(asOperator(world, 'operator_follow_group', { group_id, from: 'sales', role: 'member', except: [] }));

  const arrival = measure(
    `an arrival in ${projects.length} following groups`,
    once(() => ok(asOperator(world, 'operator_add_member', { ...newcomer, role: null }))),
  );
  for (const group_id of projects) {
    const folder = new TestFolder(world, 'newcomer', group_id);
    folder.send([folder.put('draft', `draft of ${group_id}`)]);
    const key = { secret_hash: secretHashOf(`draft ${group_id}`), fingerprint: fingerprintOf(`draft ${group_id}`) };
    const limits = { life_ms: 1e9, files_max: 0, bytes_max: 0, password: null };
    ok(world.run('newcomer', 'create_link', { group_id, path: 'shared', mode: 'fixed', ...key, ...limits }));
  }
  const owner = world.actor(personAt(0));
  return [
    arrival,
    measure("the owner's preview of that person's removal", (page) =>
      listLastCopies(state, owner, { ...page, ...newcomer, fingerprint: null }),
    ),
    measure(
      "the operator's",
      once(() => planLeaving(state, state.groups.get('sales')!, 'newcomer', viewer)),
    ),
    measure(
      'the removal',
      once(() => ok(world.run(personAt(0), 'remove_member', { ...newcomer, last_copies: projects.length }))),
    ),
    measure('the later entries that drop the lost files', () => {
      world.runCluster('expire', { sessions: [] });
      return { next: state.jobs.size > 0 ? '' : null };
    }),
  ];
}

/** Times the largest commands for several people: a project starts and stops following a department of everybody. */
function measureLargeFollowing(world: StateWorld): number[] {
  const people = Array.from({ length: Math.min(MEMBERSHIPS_AT_ONCE_MAX, personCount) }, (_, at) => personAt(at));
  world.group('everybody', ...(people as [string])).group('project', personAt(0));
  const key = { group_id: 'project', from: 'everybody' };
  const follow = (role: 'member' | 'reader') =>
    once(() => ok(asOperator(world, 'operator_follow_group', { ...key, role, except: [] })));
  return [
    measure(`following a group of ${people.length}`, follow('member')),
    measure('changing their role', follow('reader')),
    measure(
      'removing them',
      once(() => ok(asOperator(world, 'operator_unfollow_group', { ...key, stay: false, last_copies: 0 }))),
    ),
  ];
}

/** Times the use of the largest invitation: to several departments, each with all the followers that it may have. */
function measureLargeInvitation(world: StateWorld): number {
  const owner = personAt(0);
  const departments = Array.from({ length: GROUPS_REACHED_MAX / FOLLOWERS_MAX }, (_, at) => `department-${at}`);
  ok(world.runCluster('set_limits', { groups_per_user: 9_999, files_per_user: 9_999, by_invitation: true }));
  for (const from of departments) {
    world.group(from, owner);
    for (let at = 1; at < FOLLOWERS_MAX; at++) {
      const group_id = `${from}-${at}`;
      ok(world.group(group_id, owner).run(owner, 'follow_group', { group_id, from, role: 'member', except: [] }));
    }
  }
  const code = invitationOf('departments');
  ok(world.run(owner, 'invite', { group_id: null, further_groups: departments, ...code, uses: 1, life_ms: 1e9 }));
  return measure(
    `the use of an invitation to ${GROUPS_REACHED_MAX} groups`,
    once(() => ok(world.run('newcomer', 'accept_invitation', code))),
  );
}

const world = buildFirm();
addAuditRows(world);
const { state } = world;
const ops = world.actor('ops');
const everybody = { since: null, user_id: null, group_id: null };
const leaver = state.users.get(personAt(0))!;
const viewer = { seesPaths: () => false, isServer: () => false, nowMs: Date.now() };
const once = (work: () => unknown) => () => {
  work();
  return { next: null };
};

console.log(`${personCount} people, ${groupCount} groups, ${rowCount} audit rows\n`);
console.log('| | pages | first, ms | slowest, ms | all, ms |\n|---|---|---|---|---|');
const slowest = [
  measure('people', (page) => listPeople(state, ops, page, START_MS)),
  measure('a search of people', (page) => listPeople(state, ops, { ...page, part: 'nobody' }, START_MS)),
  measure('computers', (page) => listAllComputers(state, ops, { ...page, user_id: null }, START_MS)),
  measure('groups', (page) => listAllGroups(state, ops, page, viewer.isServer)),
  measure('links', (page) => listAllLinks(state, ops, { ...page, user_id: null }, START_MS)),
  measure("one person's audit trail", (page) => listAudit(state, ops, { ...page, ...everybody, user_id: leaver.id })),
  measure("one group's audit trail", (page) => listAudit(state, ops, { ...page, ...everybody, group_id: groupAt(0) })),
  measure('the export', (page) => listAudit(state, ops, { ...page, ...everybody })),
  measure(
    'the preview of a suspension',
    once(() => planSuspension(state, leaver, viewer)),
  ),
  measure(
    'the preview of a removal',
    once(() => planRemoval(state, leaver, null, viewer)),
  ),
  ...measureFollowing(world),
  ...measureLargeFollowing(world),
  measureLargeInvitation(world),
];
if (Math.max(...slowest) > STALL_MS_MAX) process.exitCode = 1;
