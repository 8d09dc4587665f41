import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { RETIRED_PER_FILE_MAX } from '../../../../cluster/state/base/limits.ts';
import { findFile, locateFile } from '../../../../cluster/state/queries/locating.ts';
import { listRemoved } from '../../../../cluster/state/queries/trash.ts';
import { history, listVersions } from '../../../../cluster/state/queries/version-queries.ts';
import { versionsOf } from '../../../../cluster/state/tree/versions.ts';
import type { MtError } from '../../../../codec/errors.ts';
import { RULES_VERSION } from '../../../../codec/versions.ts';
import { contentsOf, retiredOf } from '../rows.ts';
import { contentOf, hashHex, ok, refused, restoreFrom, StateWorld, snapshotOf, told } from '../world.ts';

const F = { group_id: 'g', file_name: 'f' };
const test = suite('cluster/state versions');

/** alice owns g, bob published f in it, carol has a copy. */
function team(version = RULES_VERSION): StateWorld {
  const world = new StateWorld().people('alice', 'bob', 'carol').group('g', 'alice', 'bob', 'carol');
  world.runCluster('upgrade', { version });
  ok(world.share('bob', 'g', 'f', 'one'));
  ok(world.recordShare('carol', 'g', 'f', 'one'));
  return world;
}
const rowOf = (world: StateWorld) => {
  const [row] = world.files('alice', 'g').files;
  return row && `v${row.version} ${row.copies} ${row.publisher}`;
};
const peersOf = (world: StateWorld, version?: number) =>
  locateFile(world.state, world.actor('alice'), { ...F, version }).peers.map(({ user_id }) => user_id);
/** A snapshot of the state is the state. */
function isKept(world: StateWorld): void {
  assert.is(hashHex(restoreFrom(snapshotOf(world.state))), hashHex(world.state));
}

test('a refusal names the publisher and the owner, and names an owner who is the publisher once', () => {
  const world = team();
  ok(world.share('alice', 'g', 'own', 'two'));
  ok(world.share('bob', 'g', 'other', 'three'));
  const adviceFor = (file_name: string) => {
    const { reply } = world.run('carol', 'remove_file', { group_id: 'g', file_name });
    return reply.ok ? null : reply.error.suggestion;
  };
  assert.is(adviceFor('other'), 'Ask bob or alice to remove it.');
  assert.is(adviceFor('own'), 'Ask alice to remove it.');
});

test('replacing a file makes a new version, and holders of the old one remain its sources', () => {
  const world = team();
  const applied = ok(world.replace('bob', 'g', 'f', 'two', 'one'));
  assert.equal(applied.reply, { ok: true, result: { new_file: false, version: 2 } });
  assert.equal(told(applied), ['file_replaced g f bob', 'share_started g f bob']);
  assert.is(rowOf(world), 'v2 1 bob');
  assert.equal(peersOf(world), ['bob']);
  assert.equal(peersOf(world, 1), ['carol']);
  assert.equal(
    findFile(world.state, world.actor('alice'), { ...F, version: 1 }).manifest_hash,
    contentOf('one').manifest_hash,
  );
  assert.ok(contentsOf(world.state).includes(Buffer.from(contentOf('one').manifest_hash).toString('hex')));
  isKept(world);
  ok(world.beginDownload('carol', 'g', 'f', 'two'));
  ok(world.recordShare('carol', 'g', 'f', 'two'));
  assert.equal(peersOf(world), ['bob', 'carol']);
  assert.equal(peersOf(world, 1), [], 'its old copy became the new one');
  isKept(world);
});

test('a replacement that expects an outdated version is refused, and an unconditional one is accepted', () => {
  const world = team();
  ok(world.replace('alice', 'g', 'f', 'two', 'one'));
  refused(world.replace('bob', 'g', 'f', 'three', 'one'), 'VERSION_CONFLICT');
  assert.is(rowOf(world), 'v2 1 bob');
  assert.equal(ok(world.replace('bob', 'g', 'f', 'three', null)).reply, {
    ok: true,
    result: { new_file: false, version: 3 },
  });
  refused(world.replace('carol', 'g', 'f', 'four', 'three'), 'FORBIDDEN');
});

test('replacing with the same content keeps the version, and a new name starts at version 1', () => {
  const world = team();
  assert.equal(ok(world.replace('alice', 'g', 'f', 'one', 'one')).reply, {
    ok: true,
    result: { new_file: false, version: 1 },
  });
  assert.is(rowOf(world), 'v1 3 bob');
  assert.equal(ok(world.replace('carol', 'g', 'other', 'x', null)).reply, {
    ok: true,
    result: { new_file: true, version: 1 },
  });
});

test('an earlier content that is published again keeps its sharers', () => {
  const world = team();
  ok(world.replace('bob', 'g', 'f', 'two', 'one'));
  ok(world.replace('bob', 'g', 'f', 'one', 'two'));
  assert.is(rowOf(world), 'v3 2 bob');
  isKept(world);
});

test('an earlier version is restored as the newest, while somebody has it', () => {
  const world = team();
  ok(world.replace('bob', 'g', 'f', 'two', 'one'));
  refused(world.run('carol', 'restore_file', { ...F, version: 1 }), 'FORBIDDEN');
  refused(world.run('bob', 'restore_file', { ...F, version: 7 }), 'NO_SUCH_FILE');
  const applied = ok(world.run('alice', 'restore_file', { ...F, version: 1 }));
  assert.equal(applied.reply, { ok: true, result: { version: 3 } });
  assert.equal(told(applied), ['file_restored g f alice']);
  assert.equal(peersOf(world), ['carol']);
  ok(world.run('carol', 'stop_share', F));
  assert.is(rowOf(world), undefined, 'the last one who had it');
  isKept(world);
});

test('under rules 2 a removed file can be brought back while somebody has it and its name is free', () => {
  const world = team(2);
  ok(world.replace('bob', 'g', 'f', 'two', 'one'));
  assert.equal(told(ok(world.run('alice', 'remove_file', F))), ['file_removed g f removed']);
  assert.is(rowOf(world), undefined);
  assert.is(world.state.users.get('bob')!.shareCount, 0);
  isKept(world);
  for (const user of ['bob', 'carol']) refused(world.recordShare(user, 'g', 'f', 'two'), 'NO_SUCH_FILE');
  ok(world.share('carol', 'g', 'f', 'in its place'));
  refused(world.run('bob', 'restore_file', { ...F, version: null }), 'FILE_EXISTS');
  ok(world.run('carol', 'stop_share', F));
  isKept(world);
});

test('removed files are found page by page behind thousands whose names are taken again', () => {
  const world = team();
  const names = Array.from({ length: 2_100 }, (_, i) => `n${String(i).padStart(4, '0')}`);
  for (const name of names) {
    ok(world.share('bob', 'g', name));
    ok(world.run('bob', 'remove_file', { group_id: 'g', file_name: name }));
    if (name !== names.at(-1)) ok(world.share('bob', 'g', name, 'again'));
  }
  const found: string[] = [];
  let pages = 0;
  for (let after: string | null = null, isFirst = true; isFirst || after !== null; isFirst = false, pages++) {
    const page = listRemoved(world.state, world.actor('bob'), { group_id: 'g', after, limit: 1 });
    found.push(...page.columns.file_name);
    after = page.next;
  }
  assert.equal(found, [names.at(-1)]);
  assert.ok(pages > 1 && pages < 5, `${pages} pages`);
});

test('the error for a missing version or a removed file suggests commands with its quoted name', () => {
  const world = new StateWorld().people('alice').group('g', 'alice');
  world.runCluster('upgrade', { version: RULES_VERSION });
  const file = { group_id: 'g', file_name: 'a plan' };
  ok(world.share('alice', 'g', 'a plan', 'one'));
  const advice = (version?: number) => {
    try {
      return locateFile(world.state, world.actor('alice'), { ...file, version });
    } catch (error) {
      return (error as MtError).suggestion;
    }
  };
  assert.is(advice(7), "List its versions with: mt list_versions g 'a plan'");
  ok(world.run('alice', 'remove_file', file));
  assert.match(
    String(advice()),
    "mt restore_file g 'a plan'. Or fetch it only for you: mt download_file g 'a plan' <destination_path> --version 1",
  );
});

test('a removed file comes back as it was, or as an earlier version', () => {
  const world = team();
  ok(world.replace('bob', 'g', 'f', 'two', 'one'));
  ok(world.run('bob', 'remove_file', F));
  assert.equal(ok(world.run('bob', 'restore_file', { ...F, version: null })).reply, {
    ok: true,
    result: { version: 2 },
  });
  assert.is(rowOf(world), 'v2 1 bob');
  assert.is(world.state.users.get('bob')!.shareCount, 1);
  ok(world.run('bob', 'remove_file', F));
  assert.equal(ok(world.run('bob', 'restore_file', { ...F, version: 1 })).reply, { ok: true, result: { version: 3 } });
  assert.equal(peersOf(world), ['carol']);
  isKept(world);
});

test('a removed file stays restorable after another file of its name is shared and removed', () => {
  const world = team();
  ok(world.run('alice', 'remove_file', F));
  ok(world.share('carol', 'g', 'f', 'other'));
  ok(world.run('carol', 'remove_file', F));
  const versions = () =>
    listVersions(world.state, world.actor('bob'), F).versions.map(({ version, copies }) => `${version} ${copies}`);
  assert.equal(versions(), ['2 1', '1 2']);
  isKept(world);
  refused(world.run('carol', 'restore_file', { ...F, version: 1 }), 'FORBIDDEN');
  assert.equal(ok(world.run('bob', 'restore_file', { ...F, version: null })).reply, {
    ok: true,
    result: { version: 3 },
  });
  assert.is(rowOf(world), 'v3 2 bob');
  refused(world.run('carol', 'restore_file', { ...F, version: 2 }), 'FORBIDDEN');
  isKept(world);
});

test('a holder of earlier versions keeps them when it fetches or publishes a newer one', () => {
  const world = team();
  const versions = () =>
    listVersions(world.state, world.actor('bob'), F)
      .versions.filter(({ copies }) => copies > 0)
      .map(({ version, copies }) => `${version} ${copies}`);
  const fetch = (content: string) => ok(world.recordShare('carol', 'g', 'f', content));
  for (const [content, before] of [
    ['two', 'one'],
    ['three', 'two'],
    ['four', 'three'],
  ] as const) {
    ok(world.replace('bob', 'g', 'f', content, before));
    fetch(content);
    fetch(before); // it was set aside
    fetch(content);
  }
  assert.equal(versions(), ['4 2', '3 1', '2 1', '1 1']);
  // Its own edit, over the fourth.
  ok(world.run('alice', 'allow_edits', { group_id: 'g', everyone: true }));
  ok(world.replace('carol', 'g', 'f', 'five', 'four'));
  ok(world.replace('carol', 'g', 'f', 'five', 'four'));
  assert.equal(versions(), ['5 1', '4 1', '3 1', '2 1', '1 1']);
  ok(world.recordShare('bob', 'g', 'f', 'five'));
  ok(world.run('carol', 'stop_share', F));
  assert.equal(versions(), ['5 1']);
});

test('at the limit of versions, the shortest-lived ones are dropped first', () => {
  const world = team();
  world.at += 3_600_000;
  for (let i = 0; i < RETIRED_PER_FILE_MAX + 50; i++) {
    ok(world.replace('bob', 'g', 'f', `${i}`, null));
    // Carol has every earlier one.
    if (i > 0) ok(world.recordShare('carol', 'g', 'f', `${i - 1}`));
    world.at += i === 7 ? 60_000 : 1_000;
  }
  const known = listVersions(world.state, world.actor('bob'), F).versions.map(({ version }) => version);
  assert.is(known.length, RETIRED_PER_FILE_MAX + 1);
  assert.ok(known.includes(9), 'the one that stood for a minute');
});

test('a version without holders is forgotten, and so are all versions of a group that ends', () => {
  const world = team();
  ok(world.run('bob', 'remove_file', F));
  const drop = { ...F, manifest_hash: contentOf('one').manifest_hash };
  ok(world.run('bob', 'drop_copy', drop));
  assert.is(world.state.totals.versions, 1);
  ok(world.run('carol', 'drop_copy', drop));
  assert.is(world.state.totals.versions, 0);
  refused(world.run('bob', 'restore_file', { ...F, version: null }), 'NO_SUCH_FILE');
  ok(world.share('bob', 'g', 'f', 'one'));
  ok(world.replace('bob', 'g', 'f', 'two', 'one'));
  for (const user of ['carol', 'bob', 'alice']) ok(world.run(user, 'leave_group', { group_id: 'g' }));
  assert.is(world.state.totals.versions, 0);
  assert.is(contentsOf(world.state).length, 0);
  isKept(world);
});

test('before the newer rules are in force a removed file is gone for good', () => {
  const world = new StateWorld().people('alice').group('g', 'alice');
  ok(world.share('alice', 'g', 'f'));
  ok(world.run('alice', 'remove_file', F));
  assert.is(world.state.totals.versions, 0);
});

test('a version is removed only while it is the newest', () => {
  const world = team();
  const remove = (who: string, content: string) =>
    world.run(who, 'remove_version', { ...F, manifest_hash: contentOf(content).manifest_hash });
  ok(world.replace('bob', 'g', 'f', 'two', 'one'));
  refused(remove('bob', 'one'), 'VERSION_CONFLICT');
  refused(remove('carol', 'two'), 'FORBIDDEN');
  assert.equal(told(ok(remove('bob', 'two'))), ['file_removed g f removed']);
  refused(remove('bob', 'two'), 'NO_SUCH_FILE');
  isKept(world);
});

test('change_publisher passes the rights to a file and all of its versions to another member', () => {
  const world = team();
  ok(world.replace('bob', 'g', 'f', 'two', 'one'));
  const toCarol = { ...F, user_id: 'carol' };
  refused(world.run('carol', 'change_publisher', toCarol), 'FORBIDDEN');
  refused(world.run('bob', 'change_publisher', { ...F, user_id: 'eve' }), 'NO_SUCH_MEMBER');
  refused(world.run('bob', 'change_publisher', { ...toCarol, file_name: 'missing' }), 'NO_SUCH_FILE');
  assert.equal(told(ok(world.run('bob', 'change_publisher', toCarol))), ['publisher_changed g f carol']);
  assert.equal(told(ok(world.run('alice', 'change_publisher', toCarol))), [], 'again');
  refused(world.replace('bob', 'g', 'f', 'three', 'two'), 'FORBIDDEN');
  refused(world.run('bob', 'remove_file', F), 'FORBIDDEN');
  ok(world.run('carol', 'restore_file', { ...F, version: 1 }));
  ok(world.run('carol', 'remove_file', F));
  ok(world.run('carol', 'restore_file', { ...F, version: null }));
  isKept(world);
});

test('every member may change the files of a group whose owner allows that', () => {
  const world = team();
  refused(world.run('bob', 'allow_edits', { group_id: 'g', everyone: true }), 'NOT_OWNER');
  refused(world.replace('carol', 'g', 'f', 'two', 'one'), 'FORBIDDEN');
  assert.equal(told(ok(world.run('alice', 'allow_edits', { group_id: 'g', everyone: true }))), ['edits_allowed g']);
  ok(world.replace('carol', 'g', 'f', 'two', 'one'));
  assert.is(rowOf(world), 'v2 1 bob', 'its publisher still looks after it');
  refused(world.run('carol', 'change_publisher', { ...F, user_id: 'carol' }), 'FORBIDDEN');
  ok(world.run('carol', 'remove_file', F));
  ok(world.run('carol', 'restore_file', { ...F, version: null }));
  isKept(world);
  assert.equal(told(ok(world.run('alice', 'allow_edits', { group_id: 'g', everyone: true }))), [], 'again');
  ok(world.run('alice', 'allow_edits', { group_id: 'g', everyone: false }));
  refused(world.replace('carol', 'g', 'f', 'three', 'two'), 'FORBIDDEN');
});

test('nobody is given more files than a user may have at the trackers', () => {
  const world = team();
  const limits = { groups_per_user: 10, files_per_user: 10, metadata_per_user: 1 };
  ok(world.runCluster('set_limits', limits));
  refused(world.run('bob', 'change_publisher', { ...F, user_id: 'carol' }), 'FORBIDDEN');
  assert.is(rowOf(world), 'v1 2 bob');
});

/** What the trackers keep of all files, listed or not, as their limit counts it. */
const takenBy = (world: StateWorld, user: string) => world.state.users.get(user)!.metadataBytes;
const LIMIT = 64 * 1024;
const limited = (rules?: number) => {
  const world = team(rules);
  ok(world.runCluster('set_limits', { groups_per_user: 10, files_per_user: 100, metadata_per_user: LIMIT }));
  return world;
};
const heavy = (content: string, piece_count = 100) => ({ ...contentOf(content), piece_count });

test('under rules 3, whatever a user announces, replaces and removes, the trackers keep no more of it than allowed', () => {
  const world = limited(3);
  ok(world.share('carol', 'g', 'old'));
  ok(world.run('carol', 'remove_file', { group_id: 'g', file_name: 'old' }));
  for (let n = 0; n < 50; n++) {
    const file = { group_id: 'g', file_name: n % 2 ? 'old' : `f${n}` };
    ok(world.run('bob', 'share_file', { ...file, ...heavy(`a ${n}`) }));
    ok(world.run('bob', 'remove_file', file));
    ok(world.run('bob', 'replace_file', { group_id: 'g', file_name: 'again', ...heavy(`b ${n}`), replaces: null }));
    assert.ok(takenBy(world, 'bob') <= LIMIT, `${n}: ${takenBy(world, 'bob')}`);
    assert.ok(contentsOf(world.state).length < 20, 'manifests go with what they belong to');
  }
  const { removed } = versionsOf(world.state, world.state.groups.get('g')!, 'old');
  assert.is(removed[0]!.publisher.id, 'carol', "others' removed files stay");
  ok(world.run('bob', 'restore_file', { group_id: 'g', file_name: 'f48', version: null }));
  isKept(world);
});

test('under rules 3, beside a full list, what was removed last can still be brought back', () => {
  const world = limited(3);
  for (const file_name of ['1', '2', '3', '4', '5']) {
    ok(world.share('bob', 'g', file_name));
    ok(world.run('bob', 'remove_file', { group_id: 'g', file_name }));
  }
  ok(world.run('bob', 'share_file', { group_id: 'g', file_name: 'big', ...heavy('big', 1225) }));
  assert.equal(
    retiredOf(world.state).map(({ name }) => name),
    ['5'],
  );
});

test('a restored version counts against the metadata limit like a new one', () => {
  const world = limited();
  ok(world.run('bob', 'share_file', { group_id: 'g', file_name: 'big', ...heavy('big', 700) }));
  ok(world.run('bob', 'remove_file', { group_id: 'g', file_name: 'big' }));
  ok(world.run('bob', 'share_file', { group_id: 'g', file_name: 'more', ...heavy('more', 600) }));
  refused(world.run('bob', 'share_file', { group_id: 'g', file_name: 'big', ...heavy('big', 700) }), 'FORBIDDEN');
  ok(world.runCluster('set_limits', { groups_per_user: 10, files_per_user: 100, metadata_per_user: 2 * LIMIT }));
  ok(world.run('bob', 'share_file', { group_id: 'g', file_name: 'big', ...heavy('big', 700) }));
  ok(world.run('bob', 'remove_file', { group_id: 'g', file_name: 'big' }));
  ok(world.runCluster('set_limits', { groups_per_user: 10, files_per_user: 100, metadata_per_user: LIMIT }));
  refused(world.run('bob', 'restore_file', { group_id: 'g', file_name: 'big', version: null }), 'FORBIDDEN');
});

test("an operator's removals appear in the history, and a new group of the same name has no history", () => {
  const world = team();
  const past = (user: string) => {
    const page = { group_id: 'g', file_name: null, after: null, limit: 100 };
    return history(world.state, world.actor(user), page).events.map(({ type, user_id }) => `${type} ${user_id}`);
  };
  ok(world.share('bob', 'g', 'own'));
  ok(world.runCluster('remove_user', { user_id: 'alice' }));
  assert.equal(past('carol').slice(-2), ['left alice', 'owner_changed bob']);
  ok(world.runCluster('remove_user', { user_id: 'bob' }));
  assert.ok(past('carol').includes('lost bob'), 'what he alone had went with him');
  ok(world.runCluster('remove_group', { group_id: 'g' }));
  world.people('zoe');
  ok(world.run('zoe', 'create_group', { group_id: 'g' }));
  assert.equal(past('zoe'), []);
});

test.run();
