// The world of one story: a real tracker and daemons in this process, their disks, and what the oracles remember.
// ann, bob and cat take the steps. eve owns the groups, is always online, and has no copy until the story ends.
import '../../../harness/cheap-scrypt.cjs';
import { encodeInvitation, generateInvitation, hashInvitationSecret } from '../../../../codec/auth/invitation.ts';
import { parseAddress } from '../../../../codec/auth/tracker-info.ts';
import type { ControlApi } from '../../../../codec/control/control-api.ts';
import { type ErrorCode, isMtError } from '../../../../codec/errors.ts';
import { HOUR_MS } from '../../../../codec/time.ts';
import type { Params, Result } from '../../../../codec/wire/rpc.ts';
import { speedUpSchedules } from '../../../../daemon/base/system/ticks.ts';
import { logPortsOf } from '../../../daemon/bucket/local-store.ts';
import { LocalGateway } from '../../../daemon/gateway/local-gateway.ts';
import { LocalTeam } from '../../../daemon/local-team.ts';
import { Counts } from '../oracles/counts.ts';
import { Leaks } from '../oracles/leaks.ts';
import { Losses } from '../oracles/losses.ts';
import type { Violation } from '../oracles/violation.ts';
import type { MadeLink } from '../steps/links.ts';
import { PEOPLE } from '../story.ts';
import { StoreBucket } from './bucket.ts';
import { Computer, type Folder, type Method } from './computer.ts';
import { copiesIn } from './copies-in.ts';
import { Disks, isWithin } from './disks.ts';
import { GROUP, Group, OTHER_GROUP } from './group.ts';
import { ServerBackup } from './server-backup.ts';

/** A debounce takes 100 ms, and a heartbeat comes every 150 ms. */
speedUpSchedules(20);

/** After this time the user presses Ctrl-C. An interrupted command is no violation. */
const COMMAND_MS_MAX = 5_000;
const INTERNAL_ERRORS: readonly ErrorCode[] = ['INTERNAL', 'PROTOCOL', 'INTEGRITY'];

export class World {
  readonly computers = new Map<string, Computer>();
  readonly eve: Computer;
  readonly disks: Disks;
  readonly group: Group;
  readonly counts = new Counts(this);
  readonly leaks = new Leaks(this);
  readonly losses = new Losses(this);
  /** What cannot heal, such as a loss. */
  readonly violations: Violation[] = [];
  /** The steps, their answers, and the changes of the disks and the group. */
  readonly trace: string[] = [];
  /** When each step began, in Unix ms. */
  readonly stepTimes: number[] = [];
  /** Whether every oracle held, and every daemon was idle, when the current step began. */
  wasAtRest = true;
  /** The refusal of the current step's last command. */
  refusal: ErrorCode | null = null;
  /** Set if the store is in a bucket. */
  bucket: StoreBucket | null = null;
  /** Set once a step has started the backups of the present timeline. */
  backup: ServerBackup | null = null;
  readonly links: MadeLink[] = [];
  readonly #team: LocalTeam;
  #gateway: Promise<LocalGateway> | null = null;

  private constructor(team: LocalTeam) {
    this.#team = team;
    this.disks = new Disks(team.dir);
    this.eve = this.#add('eve');
    this.group = new Group(this.eve, this.disks, (before, after) => this.counts.onListing(before, after));
  }

  static async start(): Promise<World> {
    const world = new World(await LocalTeam.start());
    const people = PEOPLE.map((name) => world.#add(name));
    await Promise.all(
      [world.eve, ...people].map(async (computer) => {
        await computer.start();
        await computer.call('create_user', { user_id: computer.name, password: 'secret' });
        await computer.login();
      }),
    );
    const limits = { groups_per_user: 2, files_per_user: 1_000, by_invitation: true };
    await world.#team.cluster.administer({ type: 'set_limits', payload: limits });
    for (const [group_id, members] of Object.entries({ [GROUP]: PEOPLE, [OTHER_GROUP]: ['ann', 'bob'] })) {
      await world.eve.call('create_group', { group_id, team: true, store: false });
      for (const user_id of members) await world.eve.call('add_member', { group_id, user_id, role: 'member' });
    }
    await world.group.readMembers();
    return world;
  }

  async close(): Promise<void> {
    await (await this.#gateway)?.close();
    for (const { drive } of this.computers.values()) drive?.close();
    for (const computer of this.computers.values()) await computer.stop();
    await this.backup?.close();
    await this.bucket?.s3[Symbol.asyncDispose]();
    await this.#team.close();
  }

  /** Starts the server's store, unless it exists. */
  async addStore({ isInBucket }: { isInBucket: boolean }): Promise<void> {
    if (this.computers.has('store')) return;
    const store = this.#add('store');
    if (isInBucket) this.bucket = await StoreBucket.start(this, store, logPortsOf(this.#team));
    await this.#startStore(store);
  }

  /** Starts the archive of the tracker's present timeline, unless it runs. */
  startBackups(): ServerBackup {
    this.backup ??= new ServerBackup(this.#team.cluster, this.bucket?.s3 ?? null);
    return this.backup;
  }

  /** Replaces the server by one that is restored from its backup. The store's directory or bucket survives. */
  async loseServer(): Promise<void> {
    const store = this.computers.get('store')!;
    await this.backup!.loseAndRestore(() => store.wipe());
    this.backup = null;
    // A restore suspends them.
    this.links.length = 0;
    await this.#startStore(store);
    if (this.bucket) await store.call('bucket_take', {});
  }

  async #startStore(store: Computer): Promise<void> {
    const invitation = generateInvitation();
    const payload = { invitation_id: invitation.id, secret_hash: hashInvitationSecret(invitation), life_ms: HOUR_MS };
    const { cluster } = this.#team;
    await cluster.administer({ type: 'store_code', payload });

    const [fingerprint] = (await this.eve.call('status', {})).cluster_keys!;
    const code = encodeInvitation({
      ...invitation,
      trackers: [parseAddress(cluster.address(1))!],
      fingerprint: fingerprint!,
    });
    await store.start();
    await store.call('join_as_store', { code });
    store.isLoggedIn = true;
    if (this.bucket) return;
    await store.call('set_top_folder', { path: store.home });
    store.folders = [{ group: GROUP, path: GROUP, mode: 'receive' }];
  }

  get hasGateway(): boolean {
    return this.#gateway !== null;
  }

  /** Starts the gateway, unless it runs. */
  startGateway(): Promise<LocalGateway> {
    this.#gateway ??= LocalGateway.start(this.#team);
    return this.#gateway;
  }

  /** Starts another daemon of this user. The oracles know nothing of it, so the step must retire and stop it. */
  async startSecondComputerOf({ name }: Computer): Promise<Computer> {
    const second = this.#add(`${name}-${this.stepTimes.length}`);
    this.computers.delete(second.name);
    await second.start();
    await second.login(name);
    return second;
  }

  async restartTracker(): Promise<void> {
    await this.#team.cluster.stopOne(1);
    await (await this.#team.cluster.startOne(1)).ready;
  }

  /** Runs a user's command. @returns null if it is refused or interrupted. */
  async run<M extends Method>(
    computer: Computer,
    method: M,
    params: Params<ControlApi, M>,
    waitMs = COMMAND_MS_MAX,
  ): Promise<Result<ControlApi, M> | null> {
    try {
      const result = await computer.call(method, params, AbortSignal.timeout(waitMs));
      this.#note(`${method}: ${JSON.stringify(result, (_, value) => value ?? undefined)}`);
      return result;
    } catch (error) {
      if (!isMtError(error)) throw error;
      this.refusal = error.code;
      this.#note(`${method}: ${error.code} ${error.message}`);
      const isFinding = method === 'scrub' && error.code === 'INTEGRITY';
      if (INTERNAL_ERRORS.includes(error.code) && !isFinding)
        this.report('internal-error', `${method}: ${error.message}`);
      return null;
    }
  }

  /** Changes files as their user. What vanishes is then no loss, and what enters a folder may be published. */
  byHand(computer: Computer, paths: readonly string[], change: () => void): void {
    this.scan();
    try {
      change();
    } catch (error) {
      // Such as a file in place of a directory.
      if (!(error as NodeJS.ErrnoException).syscall) throw error;
      this.#note(`${(error as NodeJS.ErrnoException).code}`);
    }
    this.scan((who, path) => who === computer.name && paths.some((changed) => isWithin(path, changed)));
    for (const path of paths) this.leaks.exposeToFolders(computer, path);
  }

  /** Reads the disks, and passes their changes to the oracles. */
  scan(isByHand: (who: string, path: string) => boolean = () => false): void {
    const before = this.disks.files;
    this.bucket?.mirror();
    this.disks.scan(this.computers.values());
    const after = this.disks.files;
    const gone = [...before].filter(([key, { hash }]) => after.get(key)?.hash !== hash);
    const added = [...after].filter(([key, { hash }]) => before.get(key)?.hash !== hash);
    const changes = [
      ...gone.filter(([key]) => !after.has(key)).map(([key]) => `-${key}`),
      ...added.map(([key, { hash }]) => `${key}=${this.disks.nameOf(hash)}`),
    ];
    if (changes.length > 0) this.#note(`disks: ${changes.join(' ').replace(/(?<=\.mt-kept\/\w+)\/[^ =]+/g, '')}`);

    for (const [, file] of gone) this.losses.onGone(file, isByHand(file.who, file.path));
    for (const [, file] of added) this.leaks.checkFile(file);
    this.counts.onScan();
  }

  /** Reads the disks and the group, and checks for losses and leaks. */
  async observe(): Promise<void> {
    const before = this.group.stamp();
    this.scan();
    await this.group.read();
    if (this.group.stamp() !== before) this.#note(`group: ${this.group.stamp()}`);
    this.scan();
    this.leaks.checkListing(GROUP, this.group.tree());
    this.losses.check();
  }

  report(kind: Violation['kind'], message: string): void {
    this.violations.push({ kind, message });
  }

  /** Returns the computer's two-way or receive-only folder of the main group. */
  receiverOf(computer: Computer): Folder | undefined {
    return computer.folders.find(({ group, mode }) => group === GROUP && mode !== 'send');
  }

  folderAround(computer: Computer, path: string): Folder | undefined {
    return computer.folders.find((folder) => isWithin(path, folder.path));
  }

  #add(name: string): Computer {
    const computer = new Computer(this.#team, name, {
      onError: (line) => this.report('internal-error', line.trim()),
      onCommand: (method, params) => {
        const copies = copiesIn(params);
        if (copies) this.#note(`${name} sends ${method}: ${copies}`);
      },
    });
    this.computers.set(name, computer);
    return computer;
  }

  #note(text: string): void {
    this.trace.push(`    ${text.replaceAll(`${this.#team.dir}/computers/`, '').slice(0, 500)}`);
  }
}
