// One random history of app passwords, snapshots and edits. After every action, each password that was ever made tries
// each snapshot that was ever taken, and must read exactly what the model allows.
import { deepStrictEqual } from 'node:assert';
import { toHex } from '../../../cluster/state/base/bytes.ts';
import type { Applied } from '../../../cluster/state/log/types.ts';
import { requireAppPassword, snapshotScopeOf } from '../../../cluster/state/queries/app-queries.ts';
import { listLinkDirectory } from '../../../cluster/state/queries/link-queries.ts';
import { isMtError } from '../../../codec/errors.ts';
import { hashOf, TestFolder } from '../../cluster/state/folder.ts';
import { asOperator } from '../../cluster/state/operator.ts';
import {
  closeState,
  fingerprintOf,
  ok,
  passwordOf,
  StateWorld,
  secretHashOf,
  tokenOf,
} from '../../cluster/state/world.ts';
import { Prng } from '../cluster/prng.ts';

const ACTION_COUNT = 50;
const G = { group_id: 'g' };
const CI = { user_id: 'ci' };

interface Password {
  readonly secret: string;
  readonly readsSnapshots: boolean;
  hasEnded: boolean;
}

interface Snapshot {
  readonly name: string;
  readonly revision: number;
  /** The hash of the group's only file. */
  readonly hash: string;
}

/** @returns the outcomes that it has seen. @throws Error at the first violation. */
export function runJobHistory(seed: number): Set<string> {
  const history = new JobHistory(seed);
  try {
    history.run();
    return history.reached;
  } finally {
    closeState(history.world.state);
  }
}

class JobHistory {
  readonly world = StateWorld.ofToday().people('ann', 'ci').group('g', 'ann', 'ci');
  readonly reached = new Set<string>();
  readonly #random: Prng;
  readonly #folder = new TestFolder(this.world, 'ann');
  readonly #passwords: Password[] = [];
  readonly #snapshots: Snapshot[] = [];
  readonly #revisionByName = new Map<string, number>();
  #text = '';

  constructor(seed: number) {
    this.#random = new Prng(seed);
  }

  run(): void {
    const { world } = this;
    const random = this.#random;
    ok(world.runCluster('set_gateway_url', { url: 'https://files.example.org', key: fingerprintOf('gateway') }));
    this.#edit();

    const actions = [
      () => this.#edit(),
      () => this.#makePassword(),
      () => this.#askForMore(),
      () => this.#toggleSnapshot(random.pick(['a', 'b'])),
      () => ok(world.runCluster('set_guest', { ...CI, on: random.chance(0.5) })),
      () => (random.chance(0.5) ? this.#endPasswords() : world.restart()),
    ];
    for (let count = 0; count < ACTION_COUNT; count++) {
      random.pick<() => unknown>(actions)();
      world.finishJobs();
      for (const password of this.#passwords) for (const snapshot of this.#snapshots) this.#check(password, snapshot);
    }
  }

  #edit(): void {
    this.#text = `text ${this.world.index}`;
    this.#folder.commit([this.#folder.put('d/plan', this.#text)]);
  }

  #create(secret: string, rights: object): Applied {
    const key = { secret_hash: secretHashOf(secret), fingerprint: fingerprintOf(secret) };
    const terms = { ...G, path: '', write: false, name: 'job', life_ms: null };
    return this.world.run('ci', 'create_app_password', { ...terms, ...key, ...rights });
  }

  #makePassword(): void {
    const secret = `password ${this.world.index}`;
    const readsSnapshots = this.#random.chance(0.6);
    ok(this.#create(secret, readsSnapshots ? { snapshots: true } : {}));
    this.#passwords.push({ secret, readsSnapshots, hasEnded: false });
  }

  #askForMore(): void {
    const more = this.#random.pick([{ write: true }, { add: true }, { path: 'd' }]);
    const { reply } = this.#create('refused', { snapshots: true, ...more });
    deepStrictEqual(reply.ok, false, `a password has snapshots and ${JSON.stringify(more)}`);
  }

  #toggleSnapshot(name: string): void {
    const { world } = this;
    if (this.#revisionByName.delete(name)) return void ok(world.run('ann', 'remove_snapshot', { ...G, name }));
    ok(world.run('ann', 'create_snapshot', { ...G, name }));
    const { revision } = world.state.groups.get('g')!.tree!;
    this.#revisionByName.set(name, revision);
    this.#snapshots.push({ name, revision, hash: toHex(hashOf(this.#text)) });
  }

  /** Ends the account's access in one way, and lets it return. Its passwords must not return with it. */
  #endPasswords(): void {
    const { world } = this;
    const password_version = world.state.users.get('ci')!.password.version;
    const login_code = { id: tokenOf(`code ${world.index}`).slice(0, 12), secret_hash: secretHashOf('code') };
    const endings = [
      () => world.run('ci', 'leave_group', G),
      () => world.run('ann', 'remove_member', { ...G, ...CI }),
      () => world.run('ci', 'change_password', { password_version, password: passwordOf('new') }),
      () => world.run('ci', 'retire_computer', { group_id: null, ...CI, fingerprint: fingerprintOf('ci') }),
      () => world.runCluster('reset_password', { ...CI, password: passwordOf('reset') }),
      () => world.runCluster('reset_second_factor', { ...CI, login_code }),
      () => asOperator(world, 'operator_reset_second_factor', { ...CI, login_code }),
      () => ok(world.runCluster('suspend_user', CI)) && world.runCluster('resume_user', CI),
    ];
    ok(this.#random.pick(endings)());
    for (const password of this.#passwords) password.hasEnded = true;

    world.finishJobs();
    world.login('ci');
    world.runCluster('grant_membership', { ...G, ...CI, role: this.#random.pick(['reader', 'member'] as const) });
  }

  #check(password: Password, snapshot: Snapshot): void {
    const refusal = this.#expectedRefusal(password, snapshot);
    this.reached.add(refusal ?? 'read');
    deepStrictEqual(this.#read(password, snapshot), refusal ?? snapshot.hash);
  }

  #expectedRefusal({ hasEnded, readsSnapshots }: Password, { name, revision }: Snapshot): string | null {
    if (hasEnded) return 'BAD_CREDENTIALS';
    if (!readsSnapshots) return 'FORBIDDEN';
    return this.#revisionByName.get(name) === revision ? null : 'NO_SUCH_SNAPSHOT';
  }

  /** Returns the file's hash, or the code of the refusal. */
  #read({ secret }: Password, snapshot: Snapshot): string {
    const { state } = this.world;
    try {
      const scope = snapshotScopeOf(requireAppPassword(state, toHex(secretHashOf(secret)), state.elapsed), snapshot);
      return toHex(listLinkDirectory(state, scope, { path: 'd', revision: null, from: null }).entries[0]!.hash!);
    } catch (error) {
      if (isMtError(error)) return error.code;
      throw error;
    }
  }
}
