// Random commands on one shared file, through whole daemons and a real tracker. The trackers' counts of copies are
// compared with the members' disks. With too many, `--delete` may remove a last copy. With too few, an intact version
// cannot be restored. RUNS=100 tries more seeds.
import { globSync, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { test } from 'uvu';
import { nullOn } from '../../../../codec/errors.ts';
import { safety } from '../../../harness/safety.ts';
import { SEED } from '../../../harness/seed.ts';
import { until } from '../../../harness/until.ts';
import { Prng } from '../../../sim/cluster/prng.ts';
import { type LocalMember, LocalTeam } from '../../local-team.ts';

const RUNS = Number(process.env.RUNS ?? 8);
const STEPS = 30;

const team = await LocalTeam.start();
const members = [await team.member('ann'), await team.member('bob'), await team.member('cat')];
/** The owner, who stays logged in. */
const ann = members[0]!;
test.after(() => team.close());

const sharesOf = (member: LocalMember) => member.daemon.context.shares;
const contentsOf = (member: LocalMember) => globSync('*/plan', { cwd: member.path() }).map((path) => member.read(path));

class Run {
  readonly #steps: string[] = [];
  readonly #random: Prng;
  /** Whether the run only ever moves to the newest version, and removes and restores nothing. */
  readonly #isInOrder: boolean;
  readonly #file = { group_id: team.groupId, file_name: 'plan' };
  readonly #online = new Set(members);
  /** The content of each version, from the first. */
  readonly #contents: string[] = [];

  constructor(seed: number, isInOrder: boolean) {
    this.#random = new Prng(seed);
    this.#isInOrder = isInOrder;
  }

  get history(): string {
    return this.#steps.join('\n');
  }

  async step(): Promise<void> {
    const member = this.#random.pick(members);
    const newest = this.#contents.length;
    const version = this.#isInOrder || this.#random.chance(0.4) ? newest : this.#random.int(1, newest);
    const draw = this.#random.int(1, 12);
    if (!this.#online.has(member)) return this.#login(member);
    if (newest === 0 || draw <= 3) return this.#publish(member);
    if (draw <= 8) return this.#download(member, version);
    if (draw === 9) return this.#uploadNewest(member);
    if (!this.#isInOrder) return draw === 10 ? this.#restore(version) : this.#removeAndRestore();
  }

  async check(): Promise<void> {
    const expected = this.#contents.map((content) => this.#holdersOf(content).length);
    const counted = await this.#counts();
    const isRight = counted.every((count, at) => count === expected[at]);
    safety.ok(isRight, `the trackers count ${counted} copies of the versions, and the disks have ${expected}`);
  }

  async end(): Promise<void> {
    for (const member of members) if (!this.#online.has(member)) await member.login();
  }

  /** Returns the trackers' count for each version, once they have every daemon's reports. */
  async #counts(): Promise<number[]> {
    const hasReported = (member: LocalMember) =>
      sharesOf(member).reports.pendingCount + member.daemon.context.outbox.size === 0;
    await until('the outboxes are empty', () => [...this.#online].every(hasReported));
    const { versions } = await ann.call('list_versions', this.#file);
    return this.#contents.map((_, at) => versions.find(({ version }) => version === at + 1)?.copies ?? 0);
  }

  #holdersOf(content: string): LocalMember[] {
    return members.filter((member) => contentsOf(member).includes(content));
  }

  /** Logs a step, and returns a path for its file: a new one, or in half the cases that of the member's share. */
  #begin(member: LocalMember, action: string, mayOverwrite: boolean): string {
    const shared = sharesOf(member).record({ groupId: team.groupId, fileName: 'plan' })?.path;
    const isInPlace = mayOverwrite && this.#random.chance(0.5) && shared;
    const path = isInPlace ? shared.slice(member.path().length + 1) : `${this.#steps.length}/plan`;
    this.#steps.push(`${member.name} ${action} at ${path}`);
    mkdirSync(dirname(member.path(path)), { recursive: true });
    return path;
  }

  async #publish(member: LocalMember): Promise<void> {
    const content = `content ${this.#contents.length + 1}`;
    const path = this.#begin(member, `publishes ${this.#contents.push(content)}`, true);
    member.write(path, content);
    await member.upload(path, { replace: true, force: true });
  }

  /** Shares the newest version, which came by other means. */
  async #uploadNewest(member: LocalMember): Promise<void> {
    const content = this.#contents.at(-1)!;
    if (contentsOf(member).includes(content)) return;
    const path = this.#begin(member, 'uploads the newest', false);
    member.write(path, content);
    await member.upload(path);
  }

  /** Completes a download that has a source, and cancels one that has none, at times after a pause. */
  async #download(member: LocalMember, version: number): Promise<void> {
    const holders = this.#holdersOf(this.#contents[version - 1]!);
    const isNewest = version === this.#contents.length;
    const others = holders.filter((holder) => holder !== member && holder !== ann && this.#online.has(holder));
    if (this.#random.chance(0.5)) for (const holder of others) await this.#logout(holder);
    const before = await this.#counts();
    const { versions } = await ann.call('list_versions', this.#file);
    const isOffered = versions.some((row) => row.version === version && row.seeders > 0);
    const hasSource = isOffered && holders.some((holder) => this.#online.has(holder));
    // It could finish from the member's own copy, before the pause.
    if (!hasSource && holders.includes(member)) return;
    const path = this.#begin(member, `downloads ${version}${hasSource ? '' : ' without a source'}`, isNewest);
    const options = { destination: member.path(path), version: isNewest ? null : version, detach: !hasSource };
    await member.download('plan', options).catch(nullOn('ALREADY_DOWNLOADED'));
    if (hasSource) return;

    const lacksSource = async () =>
      (await member.call('show_downloads', {})).downloads.some(({ reason_code }) => reason_code === 'NO_SEEDERS');
    await until('the download has begun', lacksSource);
    const endings = ['pause_download', 'cancel_download'] as const;
    for (const ending of endings.slice(this.#random.int(0, 1))) {
      this.#steps.push(`${member.name} calls ${ending}`);
      await member.call(ending, this.#file);
      const after = await this.#counts();
      safety.ok(
        after.every((count, at) => count >= before[at]!),
        `${ending} lowers the counts from ${before} to ${after}`,
      );
    }
  }

  async #restore(version: number): Promise<void> {
    const content = this.#contents[version - 1]!;
    if (content === this.#contents.at(-1) || !(await this.#counts())[version - 1]) return;
    this.#steps.push(`ann restores ${version} as ${this.#contents.push(content)}`);
    await ann.call('restore_file', { ...this.#file, version });
    await this.#untilNewestIsShared();
  }

  async #removeAndRestore(): Promise<void> {
    this.#steps.push('ann removes the file, and restores it');
    await ann.call('remove_file', this.#file);
    const hasHandled = (member: LocalMember) => !sharesOf(member).record({ groupId: team.groupId, fileName: 'plan' });
    await until('the daemons have seen the removal', () => [...this.#online].every(hasHandled));
    await this.check();
    await ann.call('restore_file', { ...this.#file, version: null });
    await this.#untilNewestIsShared();
  }

  /** Waits until the daemons have handled a restore, which moves their shares to another path. */
  async #untilNewestIsShared(): Promise<void> {
    const file = { groupId: team.groupId, fileName: 'plan' };
    const { manifest_hash } = (await ann.daemon.context.client.read('locate_file', this.#file)).file;
    const hasHandled = (member: LocalMember) => sharesOf(member).versions.find(file, manifest_hash) === null;
    await until('no daemon has the newest version as an earlier one', () => [...this.#online].every(hasHandled));
  }

  async #logout(member: LocalMember): Promise<void> {
    this.#steps.push(`${member.name} logs out`);
    this.#online.delete(member);
    await member.call('logout', {});
  }

  async #login(member: LocalMember): Promise<void> {
    this.#steps.push(`${member.name} logs in`);
    this.#online.add(member);
    await member.login();
    const shares = sharesOf(member);
    const isAnnounced = () => {
      const share = shares.record({ groupId: team.groupId, fileName: 'plan' });
      return share === null || share.announced === shares.session?.token;
    };
    await until('the share is announced', isAnnounced);
  }
}

async function runSeeds(isInOrder: boolean): Promise<void> {
  for (let seed = SEED; seed < SEED + RUNS; seed++) {
    await team.nextGroup();
    for (const { name } of members.slice(1)) await ann.call('make_admin', { group_id: team.groupId, user_id: name });
    const run = new Run(seed, isInOrder);
    try {
      for (let step = 0; step < STEPS; step++) {
        await run.step();
        await run.check();
      }
    } catch (error) {
      (error as Error).message += `\nwith SEED=${seed}, after:\n${run.history}`;
      throw error;
    } finally {
      await run.end();
    }
  }
}

test('versions that arrive in order are each counted exactly', () => runSeeds(true));

test('after --version and restores, each count is exact, and ending a download lowers none', () => runSeeds(false));

test.run();
