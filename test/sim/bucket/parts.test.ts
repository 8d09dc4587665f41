// One story for each safeguard of shared parts. A file has one part for each letter of its name. The simulator's
// oracles judge every run, and test/sim/guards/mutants.ts removes each safeguard in turn.
import { readFileSync } from 'node:fs';
import { brotliDecompressSync } from 'node:zlib';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { MINUTE_MS } from '../../../codec/time.ts';
import { check, forget, statusOf } from '../../../daemon/bucket/keeper/operations.ts';
import { safety } from '../../harness/safety.ts';
import { type Fault, familyOf, isPart } from './provider.ts';
import { type File, type Scenario, Simulation, type Step } from './simulation.ts';

const test = suite('shared parts in the bucket simulation');

/** Runs steps on one path. Each takes a second, unless it names its pause. A late request takes ten minutes. */
function storyWith(scenario: Partial<Scenario>, ...steps: Step[]): Promise<Simulation> {
  const script = ['wait' as const, ...steps].map((step): Step => (typeof step === 'object' ? step : [step, 1_000]));
  const calm = { failureRate: 0, omissionRate: 0, latencyMsMax: 5, lateMs: 10 * MINUTE_MS, paths: ['a'] };
  return new Simulation(1, { ...calm, ...scenario, script }).run();
}
const story = (...steps: Step[]): Promise<Simulation> => storyWith({}, ...steps);

const save = (blocks: string, path?: string) => (run: Simulation) => run.saveBlocks(blocks, path);
const minutes = (count: number): Step => ['wait', count * MINUTE_MS];
const fileOf = ({ files }: Simulation, name: string): File => files.values().find((file) => file.name === name)!;
const partsIn = ({ provider }: Simulation): string[] => [...provider.objects.keys()].filter(isPart);
const statusIn = ({ servers }: Simulation) => statusOf(servers[0]!.process!.keeper);

/** Gives the next `count` requests that match a fault. Earlier faults stay. */
function fault(pattern: RegExp, kind: Fault, count = 1) {
  return ({ provider }: Simulation): void => {
    const earlier = provider.fault;
    let left = count;
    provider.fault = (request) => (pattern.test(request) && left-- > 0 ? kind : earlier(request));
  };
}
const always = (pattern: RegExp, kind: Fault) => fault(pattern, kind, Number.POSITIVE_INFINITY);
const recover = ({ provider }: Simulation): void => {
  provider.fault = () => null;
};
const hide = (pattern: RegExp) => (run: Simulation) => {
  run.provider.omits = (name) => pattern.test(name);
};
const expectParts = (count: number) => (run: Simulation) => safety.is(partsIn(run).length, count, 'parts');
const expectWhole = (name: string) => (run: Simulation) => safety.ok(run.provider.decrypts(fileOf(run, name)), name);
const expectEmpty = ({ provider }: Simulation): void =>
  safety.equal(
    [...provider.objects.keys()].filter((key) => !/^(owner|log)/.test(key)),
    [],
  );
/** The member frees the only other copy of every version, and leaves. */
const FREED = ['free', 'toggleMember'] as const;

test('versions share their equal parts, and an expiry deletes only the parts that no other version has', async () => {
  const expectSize = (run: Simulation): void => {
    const objects = [...run.provider.objects].filter(([key]) => !/^(owner|log)/.test(key));
    assert.is(
      statusIn(run).size,
      objects.reduce((sum, [, body]) => sum + body.length, 0),
    );
  };
  const expired = ['skipMonth', minutes(1), expectParts(4), expectSize] as const;
  await story(save('ABCD'), save('ABCE'), save('AFCE'), expectParts(6), expectSize, ...expired, 'purge', expectEmpty);
});

test('a version is a basis although another path has it too', async () => {
  await storyWith({ paths: ['a', 'b'] }, save('ABCD', 'a'), save('ABCD', 'b'), save('ABCE', 'a'), expectParts(5));
});

test('a full family takes no further version', async () => {
  await storyWith({ geometry: { familyObjectsMax: 6 } }, save('ABCD'), save('ABCE'), save('ABCF'), expectParts(9));
});

test('a part that a sweep is deleting is neither reused nor written under its old name', async () => {
  const swept = [save('ABCD'), save('ABCE'), always(/^DELETE part/, 'late'), 'skipMonth'] as const;
  await story(...swept, save('ABCD'), save('DBCE'), minutes(11), expectWhole('DBCE'));
  await story(...swept, save('DBCE'), minutes(11), expectWhole('DBCE'));
});

test('a part that the listing lacks is not reused', async () => {
  await story(save('ABCD'), (run) => run.provider.lose(partsIn(run)[0]!), save('ABCE'), expectWhole('ABCE'));
});

test('after a power cut in an upload, a purge finds its marker and its parts', async () => {
  const cut = [always(/^PUT part/, 'slow'), [save('ABCD'), 300], ['toggleMember', 0], 'powerCut'] as const;
  await story(...cut, 'purge', minutes(25), expectEmpty);
});

test('the index protects a version whose marker no listing shows', async () => {
  await story(hide(/\.m$/), save('ABCD'), save('ABCE'), 'skipMonth', expectParts(4));
});

test('a marker protects a version that neither the index nor the trackers know', async () => {
  const unknown = [save('ABCD'), save('EFGH'), 'backUp', save('ABCD'), save('ABCE'), hide(/^ABCE\.h/)] as const;
  const denied = always(/^GET ABCE\.h/, 'missing');
  await story(...unknown, denied, 'revertDisk', minutes(30), 'skipMonth', minutes(1), expectWhole('ABCE'));
});

test('a head that cannot be read stops the sweep, and the status names its version', async () => {
  const expectNamed = (run: Simulation): void =>
    assert.equal(
      statusIn(run).unreadable.map(({ group_id, standing }) => ({ group_id, standing })),
      [{ group_id: 'g', standing: 'current' }],
    );
  const denied = [save('ABCD'), save('ABCE'), ...FREED, always(/^GET ABCE\.h/, 'missing'), 'skipMonth'] as const;
  await story(...denied, expectParts(5), expectNamed, recover, minutes(1), expectParts(4));
});

test('a version that is published again does not wait for a stopped sweep', async () => {
  const stopped = [save('ABCD'), save('ABCE'), ...FREED, always(/^GET ABCE\.h/, 'missing'), 'skipMonth'] as const;
  await story(...stopped, save('ABCD'), (run) => assert.is(statusIn(run).contents, 1));
});

test('a head that has arrived without an answer protects the parts that it has reused', async () => {
  const unanswered = [save('ABCD'), fault(/^PUT ABCE\.h/, 'late'), [save('ABCE'), 300], 'toggleMember'] as const;
  await story(...unanswered, 'skipMonth', minutes(25), expectWhole('ABCE'));
});

test('an unfinished upload stops no sweep, and keeps its own parts', async () => {
  const unfinished = [save('ABCD'), fault(/^PUT part 5/, 'refused'), [save('ABEF'), 300], 'toggleMember'] as const;
  await story(...unfinished, 'skipMonth', expectParts(1));
});

test('an upload that a disk image has as unfinished needs its head', async () => {
  const unfinished = [save('ABCD'), fault(/^PUT part/, 'refused'), [save('ABCE'), 300], ['backUp', 5_000]] as const;
  const reverted = ['toggleMember', always(/^GET ABCE\.h/, 'missing'), 'revertDisk', minutes(5), 'take'] as const;
  await story(...unfinished, ...reverted, minutes(25), 'skipMonth', minutes(1), expectWhole('ABCE'));
});

test('a version whose head a disk image has as deleted needs its head', async () => {
  const halfSwept = [save('ABCD'), save('ABCE'), always(/^DELETE part/, 'refused'), 'skipMonth'] as const;
  const republished = ['toggleMember', save('ABCD'), recover, 'backUp', 'toggleMember', minutes(1)] as const;
  const reverted = ['toggleMember', always(/^GET ABCD\.h/, 'missing'), 'revertDisk', minutes(5), 'take'] as const;
  await story(...halfSwept, ...republished, ...reverted, minutes(25), 'skipMonth', minutes(1), expectWhole('ABCD'));
});

test('a sweep deletes the head, then the parts, also one that the listing omits, and last the marker', async () => {
  const { timeline } = await story(save('ABCD'), hide(/^part 0/), 'purge', expectEmpty);
  const deleted = timeline.flatMap((line) => /DELETE (ABCD\..|part)/.exec(line)?.[1] ?? []);
  safety.equal(deleted, ['ABCD.h', 'part', 'part', 'part', 'part', 'ABCD.m']);
});

test('a sweep stops once another store has taken the bucket', async () => {
  await story(save('ABCD'), 'rehearse', fault(/^DELETE ABCD\.h/, 'slow'), 'purge', 'take', minutes(3), expectParts(4));
});

test('a former owner gives up a sweep that waits for a listing of the log archive', async () => {
  const slow = [fault(/^GET ABCD\.h/, 'slow'), 'purge'] as const;
  const noticed = (run: Simulation) => run.servers[1]!.process!.keeper.owner.renew();
  await story(save('ABCD'), 'rehearse', ...slow, 'take', noticed, minutes(3), expectParts(4));
});

test('a purge covers each format and family in which a content was seen', async () => {
  const restored = [
    minutes(1),
    'dropVersions',
    hide(/./),
    always(/^GET [A-H]/, 'missing'),
    'loseServer',
    'take',
  ] as const;
  const purged = [recover, hide(/^$/), 'scrub', 'purge', minutes(25), expectEmpty] as const;
  const expectTwoFamilies = (run: Simulation): void => assert.is(new Set(partsIn(run).map(familyOf)).size, 2);
  await story(save('ABCD'), ...restored, minutes(1), expectTwoFamilies, ...purged);

  const expectTwoFormats = (run: Simulation): void => assert.is(run.provider.copiesOf(fileOf(run, 'ABC')).length, 2);
  await story(save('EFGH'), save('ABC'), ...restored, minutes(1), expectTwoFormats, ...purged);
});

test('no sweep runs for 20 minutes after a PUT that was not answered, or after a kill in an upload', async () => {
  const purged = ['toggleMember', 'purge', minutes(11), expectParts(4), minutes(11), expectEmpty] as const;
  await story(fault(/^PUT part/, 'late'), [save('ABCD'), 300], ...purged);
  await story(fault(/^PUT ABCD\.h/, 'repeated'), save('ABCD'), ...purged);
  await story(fault(/^PUT part/, 'slow'), save('ABCD'), 'toggleMember', ['kill', 0], ...purged.slice(1));
});

/** The store does not know of ABCE, whose parts the expiry of ABCD is about to delete. */
const UNKNOWN_VERSION: readonly Step[] = [
  save('ABCD'),
  save('EFGH'),
  'backUp',
  save('ABCD'),
  save('ABCE'),
  hide(/^(ABCE|part 8)/),
  'revertDisk',
  minutes(30),
  expectWhole('ABCE'),
];

test('a head that is found during a sweep is proven only after that sweep', async () => {
  const published = [fault(/^PUT ABCE\.m/, 'refused'), save('ABCE'), hide(/^$/), 'toggleMember'] as const;
  const isSlow = (run: Simulation): void => {
    // Nothing protects a version that was unknown when the sweep began.
    run.oracles.harmed.add(fileOf(run, 'ABCE'));
    fault(/^GET ABCD\.h/, 'slow')(run);
  };
  await story(...UNKNOWN_VERSION, isSlow, 'skipMonth', ...published, minutes(5), (run) =>
    safety.is(run.servers[0]!.ledger.claimed.has(fileOf(run, 'ABCE')), run.provider.isWhole(fileOf(run, 'ABCE'))),
  );
});

test('a head that is found after an unanswered DELETE is not claimed until that has arrived', async () => {
  const swept = [...UNKNOWN_VERSION, always(/^DELETE part/, 'late'), 'skipMonth', hide(/^$/), 'scrub'] as const;
  await story(...swept, expectWhole('ABCE'), (run) => {
    safety.not.ok(run.servers[0]!.ledger.claimed.has(fileOf(run, 'ABCE')));
    run.oracles.harmed.add(fileOf(run, 'ABCE'));
  });
});

/** The store finds ABCE while DELETEs of its parts are on their way, and the bucket withholds the head at first. */
const AWAY_BESIDE_DELETES: readonly Step[] = [
  ...UNKNOWN_VERSION,
  always(/^DELETE part/, 'late'),
  'skipMonth',
  (run) => run.oracles.harmed.add(fileOf(run, 'ABCE')),
  hide(/^$/),
  'scrub',
  always(/^GET ABCE\.h/, 'withheld'),
  minutes(1),
  (run) => assert.is(statusIn(run).damaged, 1),
];
const isClaimed = (run: Simulation, name: string): boolean => run.servers[0]!.ledger.claimed.has(fileOf(run, name));

test('a damaged content that is read back beside an unanswered DELETE is not claimed', async () => {
  await story(...AWAY_BESIDE_DELETES, recover, minutes(3), expectWhole('ABCE'), (run) =>
    safety.not.ok(isClaimed(run, 'ABCE')),
  );
});

test('a repair beside an unanswered DELETE overwrites no part', async () => {
  await story(...AWAY_BESIDE_DELETES, recover, save('ABCE'), minutes(11), (run) => {
    safety.ok(isClaimed(run, 'ABCE'));
    expectWhole('ABCE')(run);
  });
});

test('a version that counts in format 1 is no basis, since a sweep may pass over its head', async () => {
  const unseen = [minutes(1), hide(/./), always(/^GET [A-H]/, 'missing'), 'loseServer', 'take', minutes(1)] as const;
  const found = [recover, hide(/^$/), minutes(25), 'scrub'] as const;
  const swept = [always(/^GET ABC\.h/, 'missing'), always(/^DELETE part/, 'late'), 'skipMonth', recover] as const;
  const saved = [save('ABD'), minutes(11), expectWhole('ABD')] as const;
  await story(save('ABGH'), save('ABC'), 'dropVersions', ...unseen, ...found, ...swept, ...saved);
});

test('for 21 minutes after a takeover, no part is reused', async () => {
  const taken = [[save('ABCD'), 6_000], 'loseServer', 'take'] as const;
  await story(...taken, save('ABCE'), expectParts(8), minutes(22), save('ABCF'), expectParts(9));
});

test('for 21 minutes after a takeover or a restore, no part is deleted', async () => {
  const waited = ['purge', minutes(19), expectParts(4), minutes(3), expectEmpty] as const;
  await story([save('ABCD'), 6_000], 'loseServer', 'take', ...waited);
  await story(save('ABCD'), 'backUp', ['restore', 15_000], ...waited);
});

test('forgetting an unlisted version just after a restore is reported as pending', async () => {
  const pending: unknown[] = [];
  const forgetUnlisted = async (run: Simulation): Promise<void> => {
    const [server] = run.servers;
    server!.ledger.forgotten.add(fileOf(run, 'ABCD'));
    pending.push((await forget(server!.process!.keeper, { groupId: null, isDryRun: false })).is_pending);
  };
  const restored = ['backUp', save('ABCD'), ['restore', 15_000]] as const;
  await story(...restored, forgetUnlisted, minutes(22), expectEmpty);
  await story(...restored, minutes(22), forgetUnlisted, expectEmpty);
  assert.equal(pending, [true, undefined]);
});

test('after a takeover, a head that the trackers expect and no listing shows is requested by name', async () => {
  const late = [
    save('ABCD'),
    hide(/^ABCE/),
    fault(/^PUT ABCE\.h/, 'late'),
    [save('ABCE'), 300],
    'toggleMember',
  ] as const;
  await story(...late, minutes(1), 'loseServer', 'take', minutes(22), 'skipMonth', minutes(1), expectWhole('ABCE'));
});

test("a lost server's late head protects its parts, although the new store has uploaded that version too", async () => {
  const late = [save('ABCD'), hide(/^ABCE\.m/), fault(/^PUT ABCE\.h/, 'late'), [save('ABCE'), 300]] as const;
  const taken = ['toggleMember', minutes(1), 'loseServer', 'take', minutes(1), 'toggleMember', minutes(22)] as const;
  await story(...late, ...taken, ...FREED, 'skipMonth', minutes(1), expectWhole('ABCE'));
});

test('a check without --all finds a lost part of a version that was stored since the last listing', async () => {
  const checkSample = ({ servers }: Simulation) =>
    check(servers[0]!.process!.keeper, { isAll: false, signal: new AbortController().signal }, () => {});
  const lost = [...FREED, (run: Simulation) => run.provider.lose(partsIn(run).at(-1)!), checkSample] as const;
  await story(save('ABCD'), save('ABCE'), ...lost, (run) => safety.is(statusIn(run).damaged, 1));
});

test('a head that a listing has found is not claimed without its parts', async () => {
  const copied = [[save('ABCD'), 6_000], ...FREED, (run: Simulation) => run.provider.lose(partsIn(run)[0]!)] as const;
  await story(...copied, 'loseServer', (run) => {
    safety.is(run.servers[0]!.ledger.claimed.size, 0);
    assert.is(statusIn(run).damaged, 1);
  });
});

test("a restored store neither counts nor writes a content that the lost server's DELETE may still remove", async () => {
  const lost = [
    [save('ABCD'), 6_000],
    'save',
    minutes(1),
    always(/^DELETE/, 'late'),
    'purge',
    'loseServer',
    recover,
  ] as const;
  const republished = (run: Simulation): void => run.saveAgain(fileOf(run, 'c1'));
  await story(...lost, 'take', 'kill', republished, save('ABCD'), minutes(23), expectWhole('c1'), expectWhole('ABCD'));
});

test('a check finds a lost part, and a repair of one version heals the others', async () => {
  const earlierGone = [save('ABCD'), save('ABCE'), 'dropVersions', 'toggleMember'] as const;
  const expectDamaged = (count: number) => (run: Simulation) => safety.is(statusIn(run).damaged, count);
  const lost = [(run: Simulation) => run.provider.lose(partsIn(run)[0]!), 'scrub', expectDamaged(2)] as const;
  await story(
    ...earlierGone,
    ...lost,
    'toggleMember',
    minutes(1),
    expectDamaged(0),
    expectWhole('ABCD'),
    expectParts(5),
  );
});

test('a version that has reused a corrupt part is not confirmed, and every user of the part is marked away', async () => {
  const corrupt = (run: Simulation): void => {
    const key = partsIn(run)[0]!;
    const { length } = run.provider.objects.get(key)!;
    run.provider.lose(key);
    run.provider.objects.set(key, Buffer.alloc(length));
  };
  const expectRefused = (run: Simulation): void => {
    safety.not.ok(run.servers[0]!.ledger.confirmed.has(fileOf(run, 'ABCE')));
    safety.is(statusIn(run).damaged, 2);
  };
  const repaired = ['toggleMember', minutes(1), expectWhole('ABCD'), expectWhole('ABCE')] as const;
  const expectHarm = (run: Simulation) => run.oracles.harmed.add(fileOf(run, 'ABCE'));
  await story(save('ABCD'), corrupt, save('ABCE'), expectHarm, 'toggleMember', 'free', expectRefused, ...repaired);
});

test('a long reading of reused parts goes on, and a later proof needs no second one', async () => {
  const isConfirmed = (expected: boolean) => (run: Simulation) =>
    safety.is(run.servers[0]!.ledger.confirmed.has(fileOf(run, 'ABCE')), expected);
  const slow = (run: Simulation): void => {
    // The proofs of both versions read a byte of this part first.
    let count = 0;
    run.provider.fault = (request) => (request === 'GET part 0' && ++count % 3 === 0 && count < 6 ? 'slow' : null);
  };
  const first = [slow, ['free', 15_000], isConfirmed(false), minutes(2)] as const;
  const { timeline } = await story(save('ABCD'), save('ABCE'), ...first, 'free', isConfirmed(true));
  const scripted = timeline.slice(
    0,
    timeline.findIndex((line) => line.includes('the faults end')),
  );
  assert.is(scripted.filter((line) => line.includes('GET part 0')).length, 5);
});

test('the bucket and the index of 0.12.0 open unchanged, and continue in format 2', async () => {
  // That release's simulator wrote them, after the same two saves. Release 0.11.0 has the same formats.
  const file = readFileSync(new URL('../../fixtures/bucket-0.12.0.json.br', import.meta.url));
  const kept: { index: string; objects: Record<string, string> } = JSON.parse(brotliDecompressSync(file).toString());
  const objects = Object.entries(kept.objects).map(([key, body]) => [key, Buffer.from(body, 'base64')] as const);
  const upgrade = ({ provider, servers: [server] }: Simulation): void => {
    server!.kill();
    for (const key of provider.objects.keys()) if (!key.startsWith('log/')) provider.objects.delete(key);
    for (const [key, body] of objects) provider.objects.set(key, body);
    server!.disk = { written: Buffer.from(kept.index, 'base64') };
    server!.start();
  };
  const expectUnchanged = (run: Simulation): void => {
    for (const [key, body] of objects) safety.is(run.provider.objects.get(key) === body, key !== 'owner', key);
    const { is_owner, contents, damaged } = statusIn(run);
    safety.equal({ is_owner, contents, damaged }, { is_owner: true, contents: 4, damaged: 0 });
    assert.is(run.servers[0]!.ledger.confirmed.size, 4);
  };
  const continued = [save('ABCF'), save('ABCG'), expectParts(5), 'scrub', 'free', expectUnchanged] as const;
  await story(save('ABCD'), save('ABCE'), upgrade, minutes(25), ...continued, 'purge', expectEmpty);
});

test.run();
