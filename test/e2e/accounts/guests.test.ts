// Guests, with real programs. The walk takes its requests and routes from the product's own tables.
import { readFileSync } from 'node:fs';
import * as assert from 'uvu/assert';
import * as v from 'valibot';
import { controlApi } from '../../../codec/control/control-api.ts';
import type { MtError } from '../../../codec/errors.ts';
import type { Address } from '../../../codec/ids.ts';
import { trackerApi } from '../../../codec/tracker/tracker-rpc.ts';
import { findBrowser, openBrowser } from '../../cli/page/browser.ts';
import { isAccessible } from '../../cli/page/visit.ts';
import { manifestOf } from '../../cluster/publisher.ts';
import { fc } from '../../harness/fast-check.ts';
import { Folder, runSideBySide, type Scene } from '../../harness/folders.ts';
import { fromSchema } from '../../harness/from-schema.ts';
import { basic, Gateway, linkTo, type Reply, type Visitor } from '../../harness/gateway.ts';
import { Member } from '../../harness/hostile-member.ts';
import { safety } from '../../harness/safety.ts';
import { SEED } from '../../harness/seed.ts';
import { tus } from '../../harness/tus.ts';
import { until } from '../../harness/until.ts';
import { DavApp } from '../../harness/webdav.ts';
import type { Daemon } from '../../harness/world.ts';
import { listPageRoutes } from '../../surface/page-routes.ts';

/** The id of the other group and of its owner. Its names and files contain it too. */
const MARKER = 'marker';
const ABSENT = 'absent';
const SAMPLE_COUNT = 3;

/** The requests that no guest may make. A new one belongs here, or in one of the product's two lists. */
const CLOSED = new Set(
  `create_group join_group store_group archive_group add_member accept_request reject_request remove_member list_requests
  add_members remove_members transfer_ownership allow_edits change_role make_admin change_ignore_rules purge preview_purge purge_versions preview_purge_versions set_display_name
  invite invite_guest preview_guest find_next_owner revoke_invitation list_invitations
  create_link revoke_link resume_link extend_link set_link_hidden allow_links list_links list_linked_files list_deliveries list_suspended_links
  keep_member follow_group unfollow_group plan_follow plan_unfollow plan_guest
  plan_suspension plan_forgetting plan_leaving plan_removal plan_store_off note_fetch list_leftovers delete_leftover report_leftover`.split(
    /\s+/,
  ),
);
const isClosed = (method: string): boolean => CLOSED.has(method) || /^operator_(?!role$)/.test(method);
/** Whether an account's name is taken is public. */
const ABOUT_NAMES = /^(create_user|find_user|list_differences|rewind)$/;
/** In the guest's own group, these would end the walk or its folder. */
const ENDING = /^(leave_group|logout)$/;

const CANDIDATES: readonly unknown[] = [
  '0123456789abcdef',
  '/9j/4AAQ',
  ...['a', '123456', '0'.repeat(12), '0'.repeat(32), '0'.repeat(40), '0'.repeat(64), '/a', 1, 1_000, 3_600_000],
  ...[16, 20, 32, 64].map((length) => new Uint8Array(length)),
];

/** Generates valid requests that name this group and person, and otherwise do not depend on them. */
async function requestsOf(schema: v.GenericSchema, group: string, person: string, more: object = {}) {
  const fixed: Record<string, unknown> = {
    group_id: group,
    group_ids: group,
    further_groups: group,
    user_id: person,
    id: person,
    by: person,
    successor: person,
    path: 'plan.txt',
    file_name: 'plan.txt',
    text: 'txt',
    host: '127.0.0.1',
    limit: 100,
    manifest: manifestOf('a'),
  };
  const all = fromSchema(schema, [...CANDIDATES, '127.0.0.1'], (field) => (field in fixed ? [fixed[field]] : []));
  const whole = { recovery_hashes: Array.from({ length: 10 }, () => new Uint8Array(32)), after: null, ...more };
  const valid = (await fc.sample(all, { numRuns: 60, seed: SEED }))
    .map((one) => ({
      ...one!,
      ...Object.fromEntries(Object.entries(whole).filter(([name]) => name in (one as object))),
    }))
    .filter((one) => v.is(schema, one));
  // One request of each shape that names something, such as each kind of `of`, comes before the others.
  const shapeOf = (one: object) => `${JSON.stringify(one).match(new RegExp(`"(${group}|${person}|user|group)"`, 'g'))}`;
  const shapes = [...new Map(valid.map((one) => [shapeOf(one), one]))].sort(([a], [b]) => b.length - a.length);
  return shapes.slice(0, SAMPLE_COUNT).map(([, one]) => one);
}

/** Formats a message with its bytes as text, and without the clock's reading. */
function textOf(value: unknown): string {
  return JSON.stringify(value, (key, part) => {
    if (key === 'now' && typeof part === 'number') return 0;
    const bytes = part?.type === 'Buffer' ? part.data : part instanceof Uint8Array && part;
    return bytes ? Buffer.from(bytes).toString('latin1') : part;
  });
}

/**
 * Sends requests about the marker, about what does not exist, and about the guest's own group.
 * @returns the answers.
 */
async function compare(
  method: string,
  own: string,
  requests: (group: string, person: string) => object[] | Promise<object[]>,
  send: (request: object) => Promise<string>,
): Promise<string[]> {
  const answers: string[] = [];
  const pairs = [[await requests(MARKER, MARKER), await requests(ABSENT, ABSENT)]];
  if (!ENDING.test(method)) pairs.push([await requests(own, MARKER), await requests(own, ABSENT)]);
  for (const [marked, plain] of pairs) {
    for (const [at, request] of plain!.entries()) {
      const answer = await send(request);
      answers.push(answer);
      safety.not.match(answer, new RegExp(MARKER, 'i'), `${method}: ${answer}`);
      const twin = marked![at] as { group_id?: string };
      if (!textOf(twin).includes(MARKER) || (ABOUT_NAMES.test(method) && twin.group_id !== MARKER)) continue;
      safety.is((await send(twin)).replaceAll(MARKER, ABSENT), answer, `${method} ${textOf(twin)}`);
    }
  }
  return answers;
}

async function walkTracker(guest: Member, own: string, address: Address): Promise<void> {
  // Logging out comes last.
  const methods = Object.entries(trackerApi).sort(([a], [b]) => Number(a === 'logout') - Number(b === 'logout'));
  for (const [method, { params }] of methods) {
    // A login as somebody else is no guest's request, and the stream of calls begins with no event.
    if (/^(create_user|(browser_)?login|watch_calls)$/.test(method)) continue;
    const send = (request: object) =>
      new Promise<unknown>((resolve) => {
        const sent = { ...request, ...('request' in request && { request: guest.requester.request }) };
        const call = guest.rpc.call(method as never, sent as never, { timeoutMs: 60_000, onEvent: resolve });
        call.then(resolve, (error: MtError) => resolve(error.toWire()));
      }).then(textOf);
    // Nobody is sent to a generated address.
    const holder = { fingerprint: '0'.repeat(64), address };
    const more = { session: guest.session, address, addresses: [], holder, reach: { addresses: [] } };
    const answers = await compare(method, own, (...names) => requestsOf(params, ...names, more), send);
    assert.ok(answers.length > 0, `no request was generated for ${method}`);
    for (const answer of answers)
      safety.is(answer.includes('not_for_guests'), isClosed(method), `${method}: ${answer}`);
  }
}

async function walkGateway(browser: Visitor, own: string, user: string): Promise<void> {
  const source = readFileSync(new URL('../../../daemon/gateway/http/member-routes.ts', import.meta.url), 'utf8');
  const routes = new Set([...(await listPageRoutes(browser)), ...source.match(/[A-Z]+ \/api\/[\w/-]+(?=')/g)!]);
  const brief = ({ status, text }: Reply): string => `${status} ${text}`;
  const ofFile = (group_id: string) => [{ group_id, path: 'plan.txt' }];
  assert.ok(routes.size > 80);
  for (const route of routes) {
    const [method, path] = route.split(' ') as [string, string];
    const name = path.split('/').at(-1)!;
    if (name === 'logout') continue;
    const schema = path.includes('/ask/') && controlApi[name as keyof typeof controlApi].params;
    const requests = schema ? (...names: [string, string]) => requestsOf(schema, ...names) : ofFile;
    const answers = await compare(name, own, requests, async (request) => {
      if (method === 'POST')
        return brief(await browser.post(path, { ...request, ...(name === 'upload' && { size: 1 }) }));
      const query = new URLSearchParams({ ...request, tag: 'a', expect: '0', mtime_ms: '1' });
      return brief(await browser.send(`${path}?${query}`, { method, body: method === 'PUT' ? 'a' : '' }));
    });
    assert.ok(answers.length > 0, `no request was generated for ${route}`);
    for (const answer of answers) assert.not.match(answer, /^429|NOT_LOGGED_IN/, `${route}: ${answer}`);
  }
  await compare('tus', own, ofFile, async (request) =>
    brief(await tus(browser).create('/api/uploads', 1, { ...request, expect: '0', mtime_ms: '1' })),
  );
  const headers = { ...basic(user, `pw-${user}`), depth: '1' };
  const places = (group: string) => ['/dav/', `/dav/${group}/`, `/dav/${group}/a.txt`].map((path) => ({ path }));
  const drive = browser.gateway.visitor();
  assert.match((await drive.send('/dav/', { method: 'PROPFIND', headers })).text, own);
  for (const method of 'OPTIONS PROPFIND GET HEAD PUT MKCOL MOVE COPY DELETE LOCK UNLOCK PROPPATCH'.split(' ')) {
    await compare(method, own, places, async (request) =>
      brief(await drive.send((request as { path: string }).path, { method, headers })),
    );
  }
}

async function walkSnapshots({ visitor, password }: DavApp, own: string): Promise<void> {
  const headers = { ...basic('', password), depth: '1' };
  assert.is((await visitor.send(`/snapshots/${own}/ours/plan.txt`, { headers })).text, 'ours');
  const places = (group: string, name: string) =>
    ['', `${group}/`, `${group}/${name}/`, `${group}/${name}/plan.txt`].map((path) => ({ path, group_id: group }));
  for (const method of ['OPTIONS', 'PROPFIND', 'GET', 'HEAD', 'PUT']) {
    await compare(method, own, places, async (request) => {
      const { path } = request as { path: string };
      const { status, text } = await visitor.send(`/snapshots/${path}`, { method, headers });
      return `${status} ${text}`;
    });
  }
}

async function admitGuest({ world, ann, group }: Scene, name: string): Promise<Daemon> {
  const { code, guest } = await ann.ok<{ code: string; guest: boolean }>('invite', group, '--guest');
  assert.is(guest, true);
  const daemon = await world.daemon(name).start();
  const joined = await daemon.typing(`pw-${name}\n`, 'join', code, name, '--password-stdin', '--json');
  safety.equal(await daemon.ok('whoami'), { user_id: name, guest: true }, joined.stdout);
  return daemon;
}

runSideBySide('guests', [
  {
    name: 'no request, stream or route tells a guest anything about another group',
    async run(scene) {
      const { world, ann, group } = scene;
      const gateway = await Gateway.of(world);
      await scene.pair({ 'plan.txt': 'ours' });
      await ann.ok('snapshot', group, 'ours');
      const gus = await admitGuest(scene, 'gus');
      const tracker = world.trackerAddress(1);
      const guest = await Member.join({ tracker, address: tracker, user: 'gus', isNew: false });
      const events: unknown[] = [];
      const watching = { onEvent: (event: unknown) => void events.push(event) };
      const stream = guest.rpc.call('watch_session', { session: guest.session }, watching).catch(() => {});

      const stranger = await world.person(MARKER);
      await world.group(MARKER, stranger, ann);
      await stranger.ok('display_name', 'Marker Person');
      await stranger.ok('display_name', 'Marker Group', '--group', MARKER);
      const other = new Folder(stranger, MARKER);
      other.write({ 'plan.txt': MARKER, 'marker.txt': MARKER, 'marker-gone.txt': 'gone' });
      await other.sync();
      await other.ok('wait');
      await other.ok('remove_file', 'marker-gone.txt');
      await other.ok('snapshot', MARKER);
      await other.ok('lock', 'marker.txt');
      await linkTo(other, 'marker.txt');
      await new Folder(ann, MARKER).sync();

      safety.equal(await guest.rpc.call('find_user', { user_id: 'MARKER' }), { user_id: null, similar: null });
      await walkSnapshots(await DavApp.make(gateway, new Folder(gus, group), '--snapshots'), group);
      await walkGateway(await gateway.browserOf({ name: 'gus' }), group, 'gus');
      await stranger.ok('logout');
      await walkTracker(guest, group, tracker);
      await stream;
      guest.close();
      assert.match(textOf(events), group);
      safety.not.match(textOf(events), MARKER);
    },
  },
  {
    name: 'a guest syncs, is listed as a guest, cannot become the last member, and sees when access ends',
    async run(scene) {
      const { world, ann, bob, group } = scene;
      const [anns] = await scene.pair({ 'plan.txt': 'plan', 'old.txt': 'old' });
      await anns.ok('remove_file', 'old.txt');
      const { stderr } = await ann.mt('invite', group, '--guest');
      assert.match(stderr.replace(/\s+/g, ' '), /history since they joined.*Anybody can create an account/);
      await ann.fails('USAGE', 'invite', '--guest');
      const guest = await admitGuest(scene, 'gil');
      const folder = await new Folder(guest, group).sync();
      await folder.untilHas('plan.txt', 'plan');
      folder.write({ 'loads.txt': 'loads' });
      await anns.untilHas('loads.txt', 'loads');
      await folder.ok('wait');
      for (const command of ['status', 'ls', 'sync', 'computers']) await guest.ok(command);
      const gateway = await Gateway.of(world);
      assert.is(await (await DavApp.make(gateway, folder, '--write')).put('dav.txt', 'dav'), 201);
      await (await gateway.browserOf(guest)).upload(group, 'page.txt', 'page');
      await anns.untilHas('page.txt', 'page');
      assert.match((await ann.mt('list_members', group)).stdout, /gil\s+member \(guest\)/);

      await bob.ok('leave_group', group, '--yes');
      assert.match((await ann.fails('NEEDS_ATTENTION', 'leave_group', group)).message, 'gil');
      await ann.ok('remove_member', group, 'gil');
      await until('the folder says why it has stopped', async () =>
        (await guest.mt('sync', group)).stdout.includes('no longer have access'),
      );
      safety.is(folder.read('loads.txt'), 'loads');
      await guest.mt('trackerd', 'users', 'guest', 'gil', '--off', '--tracker-info', world.trackerInfo);
      assert.equal(await guest.ok('whoami'), { user_id: 'gil' });
    },
  },
  {
    name: 'a guest reaches nothing that was retired before it joined, even if the gateway has it cached',
    async run(scene) {
      const { world, ann, group } = scene;
      const [anns, bobs] = await scene.pair({ 'plan.txt': 'first offer', 'margins.txt': 'secret' });
      const gateway = await Gateway.of(world);
      const download = (path: string) =>
        `/api/download?${new URLSearchParams({ group_id: group, path, version: '1' })}`;
      const ofAnn = await gateway.browserOf(ann);
      for (const path of ['plan.txt', 'margins.txt']) assert.is(await ofAnn.status(download(path)), 200);
      const { cursor } = await ann.ok<{ cursor: string }>('changes', group);
      const revision = JSON.parse(Buffer.from(cursor, 'base64url').toString()).since;
      anns.write({ 'plan.txt': 'plan' });
      await anns.ok('remove_file', 'margins.txt');
      await bobs.untilHas('plan.txt', 'plan');

      const guest = await admitGuest(scene, 'gina');
      const ofGuest = await gateway.browserOf(guest);
      for (const path of ['plan.txt', 'margins.txt']) {
        safety.is(await ofGuest.status(download(path)), 404);
        await guest.fails('NO_SUCH_FILE', 'download_file', group, path, '--version', '1');
        await guest.fails('NO_SUCH_FILE', 'restore_file', group, path);
        await guest.fails('INVALID_ARGUMENT', 'cat', group, path, '--at', `r${revision}`);
      }
      await guest.fails('INVALID_ARGUMENT', 'rewind', group, '--to', `r${revision}`, '--yes');
      for (const words of [['history'], ['list_files', '--removed']])
        safety.not.match(textOf(await guest.ok(...words, group)), 'margins');

      const folder = new Folder(guest, group);
      folder.write({ 'plan.txt': 'first offer', 'margins.txt': 'secret' });
      await folder.sync();
      await folder.untilHas('plan.txt', 'plan');
      await folder.ok('wait');
      safety.equal(textOf(await ann.ok('list_files', group)).match(/"file_name":"[^"]*"/g), ['"file_name":"plan.txt"']);
    },
  },
  {
    name: "a later guest reads no purged name and no other guest's fetch, and its folder follows a later purge",
    async run(scene) {
      const { ann, group } = scene;
      const [anns] = await scene.pair({ 'plan.txt': 'plan', 'Staff/Dismissal of Tom.txt': 'secret' });
      await anns.ok('remove_file', 'Staff/');
      await anns.ok('purge', 'Staff/', '--yes');
      assert.match((await ann.mt('invite', group, '--guest')).stderr.replace(/\s+/g, ' '), 'see each other');
      const rival = await admitGuest(scene, 'rival');
      await rival.ok('download_file', group, 'plan.txt');
      const guest = await admitGuest(scene, 'greg');
      const folder = await new Folder(guest, group).sync();
      await folder.untilHas('plan.txt', 'plan');

      const secrets = [/Staff/, /"fetched","user_id":"rival"/];
      const ofOwner = textOf(await ann.ok('history', group));
      const ofGuest = textOf(await guest.ok('history', group));
      for (const secret of secrets) {
        assert.match(ofOwner, secret);
        safety.not.match(ofGuest, secret);
      }
      safety.not.match(textOf(await guest.ok('list_seeders', group, 'plan.txt')), 'rival');

      // A cursor is not signed, so a guest can move one back to before the purge.
      const { cursor } = await guest.ok<{ cursor: string }>('changes', group);
      const position = { ...JSON.parse(Buffer.from(cursor, 'base64url').toString()), since: 1, needed: 1 };
      const earlier = Buffer.from(JSON.stringify(position)).toString('base64url');
      const changes = textOf(await guest.ok('changes', group, '--after', earlier));
      assert.match(changes, /"reset":false.*plan\.txt/);
      safety.not.match(changes, 'Staff');
      await ann.ok('create_group', 'unseen');
      const unseen = await ann.ok<{ cursor: string }>('changes', 'unseen');
      await guest.fails('NO_SUCH_GROUP', 'changes', 'unseen', '--after', unseen.cursor, '--follow');

      const tracker = scene.world.trackerAddress(1);
      const client = await Member.join({ tracker, address: tracker, user: 'greg', isNew: false });
      const feed = await client.rpc.call('changes', {
        session: client.session,
        group_id: group,
        since: 0,
        after: null,
      });
      client.close();
      safety.equal(
        feed.changes.map(({ path }) => path),
        ['plan.txt'],
      );

      await anns.ok('remove_file', 'plan.txt');
      await anns.ok('purge', 'plan.txt', '--yes');
      await folder.ok('wait');
      safety.is(folder.read('plan.txt'), null);
    },
  },
  {
    name: "the page invites a guest as a reader, and the guest's page offers no group, link or invitation",
    skip: findBrowser() === null ? 'there is no browser here (install chromium)' : null,
    async run(scene) {
      await scene.pair({ 'plan.txt': 'plan' });
      const { url } = await Gateway.of(scene.world);
      await using browser = await openBrowser(findBrowser()!);
      const open = async (address: string, action: string, name: string, password: string) => {
        const page = await (await browser.newContext({ ignoreHTTPSErrors: true, reducedMotion: 'reduce' })).newPage();
        page.setDefaultTimeout(60_000);
        await page.goto(address);
        await page.getByLabel('User name').fill(name);
        await page.getByLabel('Password', { exact: true }).fill(password);
        await page.getByRole('button', { name: action, exact: true }).click();
        await page
          .getByRole('link', { name: new RegExp(`^${scene.group}`) })
          .first()
          .click();
        await page.getByRole('link', { name: 'People' }).click();
        return page;
      };
      const ann = await open(url, 'Log in', 'ann', 'pw-ann');
      await ann.getByRole('button', { name: 'Invite' }).click();
      await ann.getByRole('combobox', { name: 'Role' }).selectOption('reader');
      await ann.getByLabel(/^Guest/).check();
      await ann.getByText('and the history since they joined').waitFor();
      await isAccessible(ann);
      await ann.getByRole('button', { name: 'Make invitation' }).click();
      const guest = await open(
        await ann.getByLabel('Invitation address').inputValue(),
        'Join',
        'gwen',
        'a long password of hers',
      );
      await guest.getByRole('row', { name: /gwen \(guest\).*reader/ }).waitFor();
      for (const text of ['New group', 'Links', 'Invite', 'Add colleague', 'Other groups'])
        await guest.getByText(text, { exact: true }).waitFor({ state: 'detached' });
    },
  },
]);
