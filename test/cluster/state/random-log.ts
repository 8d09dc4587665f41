// Random commands of every kind that concerns files, for any rules. Names and contents are few, so that they collide,
// and most commands are made from the present state, so that most are accepted.
import { payloadOfCommit } from '../../../cluster/state/log/commit-payload.ts';
import type { Applied } from '../../../cluster/state/log/types.ts';
import { mayUseGroup } from '../../../cluster/state/lookups.ts';
import type { Entry } from '../../../cluster/state/model/entry.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import type { CommitStep } from '../../../codec/tracker/tree-rpc.ts';
import { Prng } from '../../sim/cluster/prng.ts';
import { hashOf, manifestOf, realContentOf } from './folder.ts';
import { fingerprintOf, StateWorld, tokenOf } from './world.ts';

/** Each user has a daemon of that name; `ann` has a second one. `dan` has no folder. */
const DAEMONS = ['ann', 'ann 2', 'bob', 'cat', 'dan'];
const NAMES = ['a', 'b', 'a b', '.h', '\u{1f600}', '\uff21'];
const TEXTS = ['1', '2', '3', '4', '5', '6', '7', '8'];
const userOf = (daemon: string) => daemon.split(' ')[0]!;

export class RandomLog {
  readonly world: StateWorld;
  readonly random: Prng;
  /** The kinds of commands and steps that were accepted. */
  readonly seen = new Set<string>();
  /** The share of commands that are commits, under rules 3 and later. */
  commitShare = 0.55;

  constructor(seed: number, world = new StateWorld()) {
    this.world = world;
    this.random = new Prng(seed);
    world.people('ann', 'bob', 'cat', 'dan').login('ann', 'ann 2');
    world.group('g', 'ann', 'bob', 'cat', 'dan').group('h', 'bob', 'ann');
  }

  step(): Applied {
    const { world, random } = this;
    world.at += random.pick([0, 1, 1_000, 600_000]);
    const daemon = random.pick(DAEMONS);
    const group_id = random.chance(0.85) ? 'g' : 'h';
    const isCommit = world.state.version >= 3 && daemon !== 'dan' && random.chance(this.commitShare);
    const [kind, applied] = isCommit ? this.#commit(daemon, group_id) : this.#other(daemon, group_id);
    if (applied.reply.ok && applied.events.length > 0) for (const word of kind) this.seen.add(word);
    return applied;
  }

  entries(group_id: string): Entry[] {
    const { state } = this.world;
    const group = state.groups.get(group_id);
    return group
      ? state.entries.select(
          'feed',
          'retired = 0 AND tree = ? AND stage = 0 ORDER BY revision, dir, name',
          group.number,
        )
      : [];
  }

  path(entries: readonly Entry[] = []): string {
    const { random } = this;
    const directories = entries.filter(({ kind, path }) => kind === 'directory' && path.split('/').length < 4);
    if (directories.length > 0 && random.chance(0.4)) return `${random.pick(directories).path}/${random.pick(NAMES)}`;
    return Array.from({ length: random.int(1, 3) }, () => random.pick(NAMES.slice(0, random.pick([2, 6])))).join('/');
  }

  #commit(daemon: string, group_id: string): [string[], Applied] {
    const { world, random } = this;
    const entries = this.entries(group_id);
    const revisions = new Map(entries.map(({ path, pathRevision }) => [path, pathRevision]));
    const kinds = new Map(entries.map(({ path, kind }) => [path, kind]));
    const steps: CommitStep[] = [];
    const words: string[] = [];
    const at = (path: string) => ({ path, expect: revisions.get(path) ?? 0 });
    const below = (path: string) =>
      [...revisions.keys()].filter((other) => other === path || other.startsWith(`${path}/`));
    for (let left = random.pick([0, 1, 1, 2, 4]); left > 0; left--) {
      const old = revisions.size > 0 ? random.pick([...revisions.keys()]) : 'a';
      const fresh = this.path(entries);
      const attributes = { mtime_ms: random.int(0, 2), executable: random.chance(0.2) };
      const op = random.pick([
        'put',
        'put',
        'put',
        'edit',
        'edit',
        'touch',
        'mkdir',
        'link',
        'move',
        'move',
        'move',
        'remove',
      ] as const);
      words.push(op === 'move' || op === 'remove' ? `${op} ${kinds.get(old)}` : op);
      if (op === 'put' || op === 'edit')
        steps.push({
          op: 'put',
          ...at(op === 'put' ? fresh : old),
          manifest: manifestOf(random.pick(TEXTS)),
          ...attributes,
        });
      else if (op === 'touch') steps.push({ op, ...at(old), ...attributes });
      else if (op === 'mkdir') steps.push({ op, ...at(fresh) });
      else if (op === 'link') steps.push({ op, ...at(fresh), target: random.pick(['a', '../b', '../../a']) });
      else if (op === 'move') steps.push({ op, ...at(old), to: fresh });
      else for (const path of below(old).sort().reverse()) steps.push({ op, ...at(path) });
      if (op !== 'move' && op !== 'remove') continue;
      for (const path of below(old)) {
        if (op === 'move') revisions.set(fresh + path.slice(old.length), revisions.get(path)!);
        revisions.delete(path);
      }
    }
    const hashes = (chance: number) => TEXTS.filter(() => random.chance(chance)).map(hashOf);
    const group = world.state.groups.get(group_id);
    const key = {
      group: { id: group_id },
      daemon: { user: { id: userOf(daemon) }, fingerprint: fingerprintOf(daemon) },
      id: tokenOf('folder'),
    };
    const token = world.state.folders.get(key)?.token ?? 0;
    const payload = payloadOfCommit({
      group_id,
      created_at: group?.createdAt ?? 0,
      folder: {
        id: key.id,
        mode: random.pick(['two-way', 'two-way', 'receive', 'off']),
        name: daemon,
        previous: token,
        next: token + 1,
        applied: 0,
      },
      steps,
      hold: hashes(0.1),
      release: hashes(0.03),
      evict: hashes(0.02).map((hash) => ({ hash, others: random.int(0, 2) })),
    });
    return [words, world.run(daemon, 'commit', payload)];
  }

  #other(daemon: string, group_id: string): [string[], Applied] {
    const { world, random } = this;
    const { state } = world;
    const entries = this.entries(group_id);
    const group = state.groups.get(group_id);
    const files = entries.filter(({ kind }) => kind === 'file');
    const file = files.length > 0 && random.chance(0.75) ? random.pick(files) : undefined;
    const path = file?.path ?? this.path(entries);
    const content = realContentOf(random.pick(TEXTS));
    const manifest_hash =
      file && random.chance(0.7) ? Buffer.from(file.content.manifestHash, 'hex') : content.manifest_hash;
    const ofFile = { group_id, file_name: fileNameOfPath(path) };
    const user_id = userOf(random.pick(DAEMONS));
    const owner = group?.owner.id ?? daemon;
    const past = random.int(group?.tree?.start ?? 0, group?.tree?.revision ?? 0);
    const expected = (named: string) => ({
      path: named,
      expect: entries.find((entry) => entry.path === named)?.pathRevision ?? 0,
    });
    const commands: [weight: number, since: number, kind: string, run: () => Applied][] = [
      [
        8,
        1,
        'share',
        () => world.run(daemon, 'share_file', { group_id, file_name: fileNameOfPath(this.path(entries)), ...content }),
      ],
      [3, 1, 'begin', () => world.run(daemon, 'begin_download', { ...ofFile, manifest_hash })],
      [5, 1, 'record', () => world.run(daemon, 'record_share', { ...ofFile, manifest_hash })],
      [3, 1, 'stop', () => world.run(daemon, 'stop_share', ofFile)],
      [3, 1, 'remove_file', () => world.run(owner, 'remove_file', ofFile)],
      [0.5, 1, 'leave', () => world.run(daemon, 'leave_group', { group_id })],
      [4, 1, 'return', () => this.#readmit(daemon, group_id)],
      [0.3, 1, 'logout', () => world.run(daemon, 'logout', {})],
      [0.3, 1, 'transfer', () => world.run(owner, 'transfer_ownership', { group_id, user_id })],
      [7, 2, 'replace', () => world.run(daemon, 'replace_file', { ...ofFile, ...content, replaces: null })],
      [
        5,
        2,
        'restore',
        () => world.run(daemon, 'restore_file', { ...ofFile, version: random.pick([null, null, 1, 2]) }),
      ],
      [2, 2, 'drop', () => world.run(daemon, 'drop_copy', { ...ofFile, manifest_hash })],
      [
        5,
        11,
        'report',
        () => {
          const copies = [{ file_name: ofFile.file_name, manifest_hash }];
          const report = {
            hold: [],
            away: [],
            release: [],
            [random.pick(['hold', 'away', 'away', 'release'])]: copies,
          };
          return world.run(daemon, 'report_copies', { group_id, ...report });
        },
      ],
      [1, 2, 'give up', () => world.run(daemon, 'give_up_copy', { ...ofFile, manifest_hash, others: 1 })],
      [1, 2, 'keep', () => world.run(daemon, random.pick(['keep_group', 'unkeep_group']), { group_id })],
      [2, 2, 'allow', () => world.run(owner, 'allow_edits', { group_id, everyone: random.chance(0.85) })],
      [1, 2, 'publisher', () => world.run(owner, 'change_publisher', { ...ofFile, user_id })],
      [0.2, 2, 'remove_user', () => world.runCluster('remove_user', { user_id })],
      [0.1, 2, 'remove_group', () => world.runCluster('remove_group', { group_id })],
      [
        0.3,
        2,
        'limits',
        () =>
          world.runCluster('set_limits', {
            groups_per_user: 9,
            files_per_user: random.pick([3, 999, 999]),
            metadata_per_user: random.pick([8_000, 999_000]),
            by_invitation: false,
          }),
      ],
      [
        1,
        3,
        'lock',
        () => world.run(daemon, 'lock', { group_id, path, life_ms: 900_000, automatic: random.chance(0.5) }),
      ],
      [
        0.3,
        3,
        'ignore',
        () =>
          world.run(owner, 'change_ignore_rules', {
            group_id,
            add: [random.pick(TEXTS)],
            remove: [random.pick(TEXTS)],
          }),
      ],
      [1, 3, 'unlock', () => world.run(owner, 'unlock', { group_id, path, force: true, automatic: false })],
      [2, 3, 'expire', () => world.runCluster('expire', { sessions: [] })],
      [
        0.5,
        3,
        'role',
        () => world.run(owner, 'change_role', { group_id, user_id, role: random.chance(0.3) ? 'reader' : 'member' }),
      ],
      [
        0.4,
        4,
        'retire',
        () =>
          world.run(random.pick([owner, daemon]), 'retire_computer', {
            group_id,
            user_id: userOf(daemon),
            fingerprint: fingerprintOf(daemon),
          }),
      ],
      [0.4, 4, 'name', () => world.run(daemon, 'name_computer', { name: random.pick(TEXTS) })],
      [0.3, 4, 'admin', () => world.run(owner, 'make_admin', { group_id, user_id })],
      [
        1.5,
        3,
        'snapshot',
        () =>
          world.run(owner, random.pick(['create_snapshot', 'remove_snapshot']), {
            group_id,
            name: random.pick(['s', 't']),
          }),
      ],
      [
        5,
        3,
        'revert',
        () => {
          const revert = () => ({
            ...expected(this.path(entries)),
            revision: past,
            from: file && random.chance(0.3) ? expected(path) : null,
          });
          return world.run(daemon, 'revert', {
            group_id,
            reverts: [revert(), revert(), { ...expected(path), revision: past, from: null }],
          });
        },
      ],
    ];
    const known = commands.filter(([, since]) => since <= state.version);
    let draw = random.float() * known.reduce((sum, [weight]) => sum + weight, 0);
    for (const [weight, , kind, run] of known) {
      draw -= weight;
      if (draw <= 0) return [[kind], run()];
    }
    throw new Error('no command was drawn');
  }

  /** The next step that brings the daemon back into the group. */
  #readmit(daemon: string, group_id: string): Applied {
    const { world } = this;
    const user_id = userOf(daemon);
    if (!world.state.users.has(user_id)) world.createUser(user_id);
    if (!world.state.sessions.has(world.session(daemon))) world.login(user_id, daemon);
    const group = world.state.groups.get(group_id);
    if (group?.members.has(user_id) && !mayUseGroup(world.state, group_id, world.actor(daemon)))
      world.login(user_id, daemon);
    if (group === undefined) return world.run(daemon, 'create_group', { group_id });
    world.run(daemon, 'join_group', { group_id });
    return world.run(group.owner.id, 'accept_request', { group_id, user_id });
  }
}
