import { createPublicKey } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import pino from 'pino';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import {
  fingerprintOf,
  makeClusterKeyPem,
  makeDaemonIdentity,
  parseClusterKeyPem,
} from '../../../../codec/auth/identity.ts';
import { MtError, noQuorum } from '../../../../codec/errors.ts';
import type { Address } from '../../../../codec/ids.ts';
import type { TrackerApi } from '../../../../codec/tracker/tracker-rpc.ts';
import type { Handlers } from '../../../../codec/wire/rpc.ts';
import { TrackerClient } from '../../../../daemon/network/trackers/client.ts';
import { dialTracker } from '../../../../daemon/network/trackers/dial-tracker.ts';
import { makeTrackerPort } from '../../../../daemon/network/trackers/tracker-port.ts';
import { ClusterTrust } from '../../../../daemon/network/trackers/trust.ts';
import { openDaemonDatabase } from '../../../../daemon/storage/database/database.ts';
import { SettingsTable } from '../../../../daemon/storage/database/settings-table.ts';
import { timed } from '../../../harness/budget.ts';
import { failsWith } from '../../../harness/fails-with.ts';
import { until } from '../../../harness/until.ts';
import { CLUSTER_KEY, ScriptedTracker } from '../../scripted-tracker.ts';

const test = suite('tracker-client');
const SESSION = 'a'.repeat(32);
const clusterFingerprint = fingerprintOf(parseClusterKeyPem(CLUSTER_KEY)[0]!);
const identity = await makeDaemonIdentity(Date.now());

let cleanups: (() => unknown)[] = [];
test.after.each(async () => {
  for (const cleanup of cleanups.reverse()) await cleanup();
  cleanups = [];
});

async function tracker(
  number: number,
  handlers: Partial<Handlers<TrackerApi>> = {},
  key?: string,
): Promise<ScriptedTracker> {
  const started = await ScriptedTracker.start(number, handlers, key);
  cleanups.push(() => started.stop());
  return started;
}

interface ClientOptions {
  pins?: string[];
  trustFirstUse?: boolean;
  directory?: string;
  hasLocalTracker?: boolean;
}

function client(addresses: Address[], options: ClientOptions = {}) {
  const directory = options.directory ?? temporary();
  const db = openDaemonDatabase(join(directory, 'store.sqlite'));
  const settings = new SettingsTable(db);
  const trust = new ClusterTrust(settings, options.pins ?? [clusterFingerprint], options.trustFirstUse ?? false);
  const made = new TrackerClient({ identity, trust, settings, addresses, hasLocalTracker: options.hasLocalTracker });
  made.setSession(SESSION);
  const close = async () => {
    await made.close();
    if (db.open) db.close();
  };
  cleanups.push(close);
  return { client: made, trust, settings, close };
}

function temporary(): string {
  const directory = mkdtempSync(join(tmpdir(), 'mt-client-'));
  cleanups.push(() => rmSync(directory, { recursive: true }));
  return directory;
}

const never = () => new Promise<never>(() => {});

test('a command goes over a broken link to another tracker under the same request id', async () => {
  const first = await tracker(1, { create_group: () => first.dropAll() as never });
  const second = await tracker(2, { create_group: () => ({}) });
  const { client: daemon } = client([first.address]);
  await until('connected', () => daemon.tracker?.number === 1);
  daemon.setMembers([{ number: 2, address: second.address }]);
  await daemon.command('create_group', { group_id: 'g' });
  assert.is(second.requests.length, 1);
  assert.equal(second.requests[0], first.requests[0]);
});

test("a restored server's programs never use the old server's tracker, but do use added trackers", async () => {
  const old = await tracker(1, { create_group: () => ({}) });
  const local = await tracker(1, { create_group: () => ({}) });
  const added = await tracker(2, { create_group: () => ({}) });
  const { client: daemon } = client([old.address, local.address], { hasLocalTracker: true });
  daemon.setMembers([{ number: 1, address: old.address }]);
  await daemon.command('create_group', { group_id: 'a' });

  await local.stop();
  await until('disconnected', () => daemon.tracker === null);
  await failsWith('TRACKER_UNREACHABLE', daemon.command('create_group', { group_id: 'b' }, { timeoutMs: 300 }));
  assert.equal({ old: old.requests.length, local: local.requests.length }, { old: 0, local: 1 });

  const { address } = old;
  await old.stop();
  daemon.setMembers([
    { number: 1, address },
    { number: 2, address: added.address },
  ]);
  await daemon.command('create_group', { group_id: 'c' });
  assert.is(added.requests.length, 1);
});

test('sequences count up, and what was answered is acknowledged', async () => {
  let release = () => {};
  const one = await tracker(1, {
    create_group: ({ group_id }) =>
      group_id === 'slow' ? new Promise((resolve) => (release = () => resolve({}))) : {},
  });
  const { client: daemon } = client([one.address]);
  const slow = daemon.command('create_group', { group_id: 'slow' });
  await until('the slow one is there', () => one.requests.length === 1);
  await daemon.command('create_group', { group_id: 'b' });
  release();
  await slow;
  await daemon.command('create_group', { group_id: 'c' });
  assert.equal(
    one.requests.map(({ seq, acked }) => [seq, acked]),
    [
      [1, 1],
      [2, 1],
      [3, 3],
    ],
  );
});

test('without a reachable tracker, a command fails with TRACKER_UNREACHABLE at its deadline', async () => {
  const gone = await tracker(1);
  const { address } = gone;
  await gone.stop();
  const { client: daemon } = client([address]);
  const startedAt = performance.now();
  await failsWith('TRACKER_UNREACHABLE', daemon.command('create_group', { group_id: 'g' }, { timeoutMs: 300 }));
  assert.ok(performance.now() - startedAt >= 290);
});

test('no quorum anywhere: NO_QUORUM, after asking all', async () => {
  const refuse = () => {
    throw new MtError('NO_QUORUM', 'no majority');
  };
  const one = await tracker(1, { create_group: refuse });
  const two = await tracker(2, { create_group: refuse });
  const { client: daemon } = client([one.address, two.address]);
  await failsWith('NO_QUORUM', daemon.command('create_group', { group_id: 'g' }, { timeoutMs: 2_000 }));
  assert.ok(one.requests.length > 0);
  assert.ok(two.requests.length > 0);
});

test('retries at a tracker without a quorum are spaced by a backoff', async () => {
  let asked = 0;
  const refuse = () => {
    asked++;
    throw new MtError('NO_QUORUM', 'Too few trackers are running');
  };
  const one = await tracker(1, { create_group: refuse });
  const gone = await tracker(2);
  const { address } = gone;
  await gone.stop();
  const { client: daemon } = client([one.address, address]);
  await failsWith('NO_QUORUM', daemon.command('create_group', { group_id: 'g' }, { timeoutMs: 3_000 }));
  assert.ok(asked >= 3 && asked <= 20, `${asked} times in 3 s`);
  assert.is(daemon.connectionError?.code ?? 'NO_QUORUM', 'NO_QUORUM');
});

test('trackers that wait for their cluster are not redialled for each retry, and a member is found', async () => {
  let asked = 0;
  const refuse = () => {
    asked++;
    throw new MtError('NO_QUORUM', 'not formed');
  };
  const forming = [await tracker(1, { list_groups: refuse }), await tracker(2, { list_groups: refuse })];
  for (const one of forming) one.clusterId = null;
  const { client: daemon } = client(forming.map(({ address }) => address));
  const listing = daemon.listAll('list_groups', {}, { timeoutMs: 60_000 });
  await until('it has asked often', () => asked >= 15);
  const dials = forming[0]!.dialCount + forming[1]!.dialCount;
  assert.ok(dials <= 8, `${dials} dials`);
  daemon.hints = [(await tracker(3, { list_groups: () => ({ groups: [], next: null }) })).address];
  assert.equal(await listing, []);
});

test('sent and never answered: OUTCOME_UNKNOWN', async () => {
  const one = await tracker(1, { create_group: never });
  const { client: daemon } = client([one.address]);
  await until('connected', () => daemon.tracker !== null);
  await failsWith('OUTCOME_UNKNOWN', daemon.command('create_group', { group_id: 'g' }, { timeoutMs: 2_000 }));
});

test('an unanswered read fails with NO_QUORUM, not OUTCOME_UNKNOWN', async () => {
  const one = await tracker(1, { list_groups: never });
  const { client: daemon } = client([one.address]);
  await until('connected', () => daemon.tracker !== null);
  await failsWith('NO_QUORUM', daemon.listAll('list_groups', {}, { timeoutMs: 300 }));
});

test('a command that was sent once fails with OUTCOME_UNKNOWN, even if its retries fail', async () => {
  const one = await tracker(1, { create_group: () => one.dropAll() as never });
  const { client: daemon } = client([one.address]);
  await until('connected', () => daemon.tracker !== null);
  const two = await tracker(2, {
    create_group: () => {
      throw new MtError('NO_QUORUM', 'no majority');
    },
  });
  daemon.setMembers([{ number: 2, address: two.address }]);
  const work = failsWith('OUTCOME_UNKNOWN', daemon.command('create_group', { group_id: 'g' }, { timeoutMs: 2_000 }));
  await until('it was sent', () => one.requests.length >= 1);
  await one.stop();
  await work;
});

test('an expired client is replaced when nothing was sent under it, and never after', async () => {
  const expired = new MtError('CLIENT_EXPIRED', 'unknown client');
  let calls = 0;
  const one = await tracker(1, {
    create_group: () => {
      if (++calls === 1) throw expired;
      return {};
    },
    join_group: () => one.dropAll() as never,
  });
  const { client: daemon } = client([one.address]);
  await daemon.command('create_group', { group_id: 'g' });
  assert.is.not(one.requests[0]!.client_id, one.requests[1]!.client_id);

  const work = failsWith('OUTCOME_UNKNOWN', daemon.command('join_group', { group_id: 'g' }, { timeoutMs: 2_000 }));
  await until('sent', () => one.requests.length >= 3);
  const two = await tracker(2, {
    join_group: () => {
      throw expired;
    },
  });
  daemon.setMembers([{ number: 2, address: two.address }]);
  await one.stop();
  await work;
});

test('a password whose hash outlasts an attempt is hashed by one of three trackers', async () => {
  let hashCount = 0;
  const create_user = (_params, { timeoutMs }) => {
    hashCount++;
    return sleep(timeoutMs + 500, {});
  };
  const trackers = await Promise.all([1, 2, 3].map((number) => tracker(number, { create_user })));
  const { client: daemon } = client(trackers.map(({ address }) => address));
  await daemon.command('create_user', { user_id: 'ann', password: 'pw' });
  assert.is(hashCount, 1);
});

test("one command's timeout does not fail another that waits for the same registration", async () => {
  let registrations = 0;
  const one = await tracker(1, {
    register_client: () => (++registrations === 1 ? never() : { client_id: 'c'.repeat(32) }),
    create_group: () => ({}),
  });
  const { client: daemon } = client([one.address]);
  const hasty = failsWith('NO_QUORUM', daemon.command('create_group', { group_id: 'a' }, { timeoutMs: 300 }));
  const patient = daemon.command('create_group', { group_id: 'b' }, { timeoutMs: 30_000 });
  await hasty;
  assert.equal(await patient, {});
});

test('the event stream of a file continues under another session, and ends with the file', async () => {
  const answers = ['NOT_LOGGED_IN', 'NO_SUCH_FILE'] as const;
  let asked = 0;
  const one = await tracker(1, {
    watch_file: () => {
      throw new MtError(answers[asked++]!, 'no news');
    },
  });
  const { client: daemon } = client([one.address]);
  const events: { removed: boolean }[] = [];
  const port = makeTrackerPort(daemon, pino({ level: 'silent' }));
  port.watchFile({ groupId: 'g', fileName: 'f' }, (event) => events.push(event), new AbortController().signal);
  await until('the end', () => events.length > 0);
  assert.equal({ asked, removed: events[0]!.removed }, { asked: 2, removed: true });
});

test("a tracker's refusal reaches the caller with its code and suggestion", async () => {
  const one = await tracker(1, {
    create_group: () => {
      throw new MtError('GROUP_EXISTS', 'there is one', 'take another name');
    },
  });
  const { client: daemon } = client([one.address]);
  const error = await failsWith('GROUP_EXISTS', daemon.command('create_group', { group_id: 'g' }));
  assert.is(error.suggestion, 'take another name');
});

test('without a session nothing is sent', async () => {
  const { client: daemon } = client([{ host: '127.0.0.1', port: 1 }]);
  daemon.setSession(null);
  await failsWith('NOT_LOGGED_IN', daemon.command('create_group', { group_id: 'g' }));
  await failsWith('NOT_LOGGED_IN', daemon.listAll('list_groups', {}));
});

test('listings are read page after page', async () => {
  const pages: Record<
    string,
    { members: { user_id: string; owner: boolean; online: boolean }[]; next: string | null }
  > = {
    '': { members: [{ user_id: 'a', owner: true, online: true }], next: 'a' },
    a: { members: [{ user_id: 'b', owner: false, online: false }], next: 'b' },
    b: { members: [], next: null },
  };
  const one = await tracker(1, { list_members: ({ after }) => ({ ...pages[after ?? '']!, created_at: 1 }) });
  const { client: daemon } = client([one.address]);
  const members = await daemon.listAll('list_members', { group_id: 'g' });
  assert.equal(
    members.map(({ user_id }) => user_id),
    ['a', 'b'],
  );
});

test('trackers that are far away are reached beside one that is silent', async () => {
  const silent = createServer(() => {});
  await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
  cleanups.push(() => silent.close());
  // Half a round trip: each is up while the next address is being waited for.
  const far = await Promise.all([1, 2].map(async (number) => farAway((await tracker(number)).address, 65)));
  const { port } = silent.address() as { port: number };
  // Each daemon tries them in an order of its own.
  for (let i = 0; i < 6; i++) {
    const { client: daemon } = client([...far, { host: '127.0.0.1', port }]);
    await timed(
      'connecting beside a silent tracker',
      4_000,
      until('connected', () => daemon.tracker !== null),
    );
  }
});

/** The same tracker, with bytes that are so long on their way. */
async function farAway(to: Address, delayMs: number): Promise<Address> {
  const line = createServer((near) => {
    const away = connect(to.port, to.host);
    for (const [from, other] of [
      [near, away],
      [away, near],
    ] as const) {
      from.on('error', () => {});
      from.on('data', (bytes) => void setTimeout(() => other.write(bytes), delayMs));
      from.on('close', () => other.destroy());
    }
  });
  await new Promise<void>((resolve) => line.listen(0, '127.0.0.1', resolve));
  cleanups.push(() => line.close());
  return { host: '127.0.0.1', port: (line.address() as { port: number }).port };
}

test('the next tracker is dialled before a frozen one is given up', async () => {
  const dials: Socket[] = [];
  const frozen = async (): Promise<Address> => {
    // Accepts, and never says a word: what a stopped process looks like.
    const server = createServer((socket) => dials.push(socket.on('error', () => {}).resume()));
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    cleanups.push(() => server.close());
    return { host: '127.0.0.1', port: (server.address() as { port: number }).port };
  };
  client([await frozen(), await frozen(), await frozen()]);
  await until('all are dialled at once', () => dials.filter((socket) => socket.readable).length === 3);
});

test('a dial that waits in the queue of a slow tracker has more time than one that nobody accepts', async () => {
  const { address } = await tracker(1);
  const waiting: Socket[] = [];
  const queue = createServer({ pauseOnConnect: true }, (socket) => waiting.push(socket.on('error', () => {})));
  await new Promise<void>((resolve) => queue.listen(0, '127.0.0.1', resolve));
  cleanups.push(() => queue.close());
  const at = { host: '127.0.0.1', port: (queue.address() as { port: number }).port };
  const options = {
    identity,
    trust: client([address]).trust,
    signal: new AbortController().signal,
    timeoutFactor: 0.1,
  };
  const patient = dialTracker(at, { ...options, queueTimeoutFactor: 100 });
  await until('it is queued', () => waiting.length === 1);
  await failsWith('TRACKER_UNREACHABLE', dialTracker(at, options));
  const onward = connect(address).on('error', () => {});
  waiting[0]!.pipe(onward).pipe(waiting[0]!);
  (await patient).rpc.close();
  for (const socket of [...waiting, onward]) socket.destroy();
});

test('a watch survives failovers and ends with a refusal', async () => {
  const event = { index: 1, reset: true, up: [], down: [], removed: false };
  let refuse = false;
  const script: Partial<Handlers<TrackerApi>> = {
    watch_file: (_params, { emit }) => {
      if (refuse) throw new MtError('NO_SUCH_FILE', 'gone');
      emit(event);
      return never();
    },
  };
  const one = await tracker(1, script);
  const { client: daemon } = client([one.address]);
  let events = 0;
  const watching = daemon.watch(
    'watch_file',
    { group_id: 'g', file_name: 'f' },
    () => events++,
    new AbortController().signal,
  );
  await until('first reset', () => events === 1);
  one.dropAll();
  await until('second reset', () => events === 2);
  refuse = true;
  one.dropAll();
  await failsWith('NO_SUCH_FILE', watching);
});

test('a cluster that is not the pinned one is refused at once, with the fingerprint seen', async () => {
  const otherKey = makeClusterKeyPem();
  const one = await tracker(1, { create_group: () => ({}) }, otherKey);
  const { client: daemon } = client([one.address]);
  const patient = daemon.command('create_group', { group_id: 'g' }, { timeoutMs: 3_600_000 });
  const error = await failsWith('UNTRUSTED_CLUSTER', patient);
  assert.match(error.message, fingerprintOf(parseClusterKeyPem(otherKey)[0]!));
  assert.is(one.requests.length, 0);
});

test('a new cluster key is trusted while the tracker info file names the old key that vouched for it', async () => {
  const keys = [1, 2, 3].map(() => createPublicKey(makeClusterKeyPem()));
  const [old, next, third] = keys.map(fingerprintOf) as [string, string, string];
  const trusting = (settings: SettingsTable, ...named: string[]) => new ClusterTrust(settings, named, false);
  const store = () => {
    const db = openDaemonDatabase(join(temporary(), 'store.sqlite'));
    cleanups.push(() => db.close());
    return new SettingsTable(db);
  };
  const followed = store();
  trusting(followed, old).accept([keys[0]!, keys[1]!]);
  trusting(followed, old).accept([keys[1]!]);
  assert.equal(trusting(followed, old).pins, [old, next]);
  assert.equal(trusting(followed, old, third).pins, [old, third, next]);
  assert.equal(trusting(followed, third).pins, [third], 'another cluster');

  const stolen = store();
  trusting(stolen, old, next).accept([keys[1]!]);
  assert.equal(trusting(stolen, old, third).pins, [old, third], 'its line was taken out');
});

test('on loopback the key is learned once, and remembered against another one', async () => {
  const directory = temporary();
  const one = await tracker(1, { create_group: () => ({}) });
  const first = client([one.address], { pins: [], directory });
  await first.client.command('create_group', { group_id: 'g' });
  assert.equal(first.trust.keys.map(fingerprintOf), [clusterFingerprint]);
  await first.close();

  const imposter = await tracker(1, {}, makeClusterKeyPem());
  const second = client([imposter.address], { pins: [], directory, trustFirstUse: true });
  assert.equal(second.trust.keys.map(fingerprintOf), [clusterFingerprint], 'known before any tracker answers');
  await failsWith('UNTRUSTED_CLUSTER', second.client.command('create_group', { group_id: 'g' }));
});

test('cluster members that the trackers reported are remembered, and dialled after a restart', async () => {
  const directory = temporary();
  const one = await tracker(1, { create_group: () => ({}) });
  const first = client([one.address], { directory });
  await first.client.command('create_group', { group_id: 'f' });
  first.client.setMembers([{ number: 1, address: one.address }]);
  await first.close();
  const second = client([{ host: '127.0.0.1', port: 1 }], { directory });
  await second.client.command('create_group', { group_id: 'g' });
});

test('in a large cluster streams and heartbeats wait for their turn to redial, and other calls do not', async () => {
  const only = await tracker(1, { watch_session: () => new Promise(() => {}) });
  const { client: made } = client([only.address]);
  const { client: unpaced } = client([only.address]);
  const closing = new AbortController();
  const { random } = Math;
  cleanups.push(() => {
    closing.abort();
    Math.random = random;
  });
  for (const one of [made, unpaced]) void one.watch('watch_session', {}, () => {}, closing.signal);
  await until('both are connected', () => made.tracker && unpaced.tracker);
  // The latest turn, in a cluster so large that no test waits for it.
  Math.random = () => 0.99;
  made.setPace(1_000);
  for (let redials = 0; redials < 2; redials++) {
    only.dropAll();
    await until('the link is lost', () => !unpaced.tracker, { everyMs: 1 });
    await until('it has redialled', () => unpaced.tracker);
  }
  await failsWith('TRACKER_UNREACHABLE', made.read('tracker_status', {}, { isUrgent: false, timeoutMs: 200 }));
  assert.is(made.tracker, null);
  assert.equal((await made.read('tracker_status', {})).trackers, []);
});

test('a stream leaves a tracker that cannot serve it', async () => {
  let first = 0;
  let servedBy = 0;
  const handlersOf = (number: number) => ({
    watch_session: () => {
      first ||= number;
      if (number === first) throw new MtError('NO_QUORUM', 'This tracker repairs its state');
      servedBy = number;
      return new Promise<never>(() => {});
    },
  });
  const both = [await tracker(1, handlersOf(1)), await tracker(2, handlersOf(2))];
  const { client: made } = client(both.map(({ address }) => address));
  void made.watch('watch_session', {}, () => {}, new AbortController().signal);
  assert.is(await until('the other one serves it', () => servedBy), 3 - first);
});

test("a listing's NO_QUORUM error does not say that anything may have changed", async () => {
  const { address } = await tracker(1, { list_groups: () => Promise.reject(noQuorum()) });
  const { client: daemon } = client([address]);
  const error = await failsWith('NO_QUORUM', daemon.listAll('list_groups', {}, { timeoutMs: 3_000 }));
  assert.not.match(`${error.message} ${error.suggestion}`, 'changed');
});

test.run();
