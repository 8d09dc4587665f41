// One simulated day of a group: people share, replace and remove files; keepers join, fill up and die; then everybody
// but the keepers sleeps, and weeks pass. The trackers' state and the keepers' plan are the real ones. Everything
// depends on the seed.

import * as assert from 'uvu/assert';
import { listContents } from '../../../cluster/state/queries/copy-queries.ts';
import { VERSION_RETENTION_MS } from '../../../codec/limits.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../codec/time.ts';
import { peakDiskUsageOf } from '../../../daemon/folder/core/disk-usage.ts';
import { listedIn, retiredOf } from '../../cluster/state/rows.ts';
import { ALL, contentOf, ok, START_MS, StateWorld } from '../../cluster/state/world.ts';
import { Clock, seededRandom } from '../swarm/clock.ts';
import { GROUP, type Held, keyOf, SimKeeper } from './keeper.ts';

const MB = 1024 * 1024;
/** People work for so long; afterwards the keepers settle, and then they must be still. */
const BUSY_MS = 8 * 60 * MINUTE_MS;
const SETTLED_MS = BUSY_MS + 4 * 60 * MINUTE_MS;
const END_MS = SETTLED_MS + 4 * 60 * MINUTE_MS;
/** The days after which the undo periods are checked. None is near the end of a period. */
const CHECKED_DAYS = [33, 43];
const UNDO_DAYS = [30, 30, 40, 365];
const PEOPLE = ['ann', 'bea', 'cem'];
const KEEPERS = ['k1', 'k2', 'k3', 'k4', 'k5'];
const BYTES_PER_MS = 10 * 1024;
const AT_ONCE_MAX = 3;

export class KeepSim {
  readonly world = StateWorld.ofToday()
    .people(...PEOPLE, ...KEEPERS)
    .group(GROUP, ...(PEOPLE as [string]), ...KEEPERS);
  readonly keepers: SimKeeper[] = [];
  readonly #clock = new Clock();
  readonly #random: () => number;
  readonly #planned = new Set<SimKeeper>();
  #fileCount = 0;
  givenUp = 0;
  refused = 0;
  /** Versions that were found restorable beyond 30 days. */
  longTerm = 0;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  run(): void {
    for (const name of KEEPERS) this.#later(BUSY_MS / 2, () => this.#join(name));
    for (let i = 0; i < 60; i++) this.#later(BUSY_MS, () => this.#act(this.#one(PEOPLE)));
    if (this.#chance(0.7)) this.#later(BUSY_MS, () => this.#kill());
    this.#clock.at(BUSY_MS, () => {
      for (const name of PEOPLE) this.#sleep(name);
    });
    this.#clock.runUntil(() => false, SETTLED_MS);
    const before = this.keepers.map(({ moves }) => moves);
    this.#clock.runUntil(() => false, END_MS);
    assert.equal(
      this.keepers.map(({ moves }) => moves),
      before,
      'keepers are still while nothing changes',
    );
    this.#requireCopies();
  }

  /** Lets weeks pass. A keeper has its versions for its period and no longer, and the trackers list them. */
  requireUndoPeriods(): void {
    const { world } = this;
    const living = this.keepers.filter(({ isAlive }) => isAlive);
    const retiredAt = ({ name }: SimKeeper): string[] =>
      listContents(world.state, world.actor(name), { group_id: GROUP, ...ALL }).contents.flatMap((row) =>
        row.here && !row.listed ? keyOf({ fileName: row.file_name, hash: Uint8Array.from(row.manifest_hash) }) : [],
      );
    // A keeper's routine plan finds the versions that others have fetched since its last one.
    this.#news();
    this.#clock.runUntil(() => false, DAY_MS);
    const atFirst = new Map(living.map((keeper) => [keeper, retiredAt(keeper)]));
    for (const days of CHECKED_DAYS) {
      world.passHours(Math.floor((START_MS + days * DAY_MS - world.at) / HOUR_MS));
      this.#clock.at(days * DAY_MS, () => this.#news());
      this.#clock.runUntil(() => false, days * DAY_MS + SETTLED_MS);
      for (const keeper of living) {
        const { undoDays, versions, roomBytes } = keeper.options;
        const held = retiredAt(keeper);
        if (days > undoDays! && versions === 0) assert.equal(held, [], `${keeper.name} has expired versions`);
        if (days > undoDays! || roomBytes !== null) continue;
        const lost = [...atFirst.values()].flat().filter((key) => !held.includes(key));
        assert.equal(lost, [], `${keeper.name} lacks versions after ${days} of ${undoDays} days`);
        this.longTerm += held.length;
      }
    }
  }

  #one<T>(items: readonly T[]): T {
    return items[Math.floor(this.#random() * items.length)]!;
  }

  #chance(part: number): boolean {
    return this.#random() < part;
  }

  #later(withinMs: number, run: () => void): void {
    this.#clock.after(Math.round(this.#random() * withinMs), () => {
      this.world.at = START_MS + this.#clock.nowMs;
      run();
    });
  }

  #join(name: string): void {
    const roomBytes = this.#chance(0.6) ? Math.ceil((0.05 + this.#random()) * 300 * MB) : null;
    const copies = this.#chance(0.3) ? 1 + Math.floor(this.#random() * 3) : null;
    const options = { roomBytes, copies, versions: Math.floor(this.#random() * 3), undoDays: this.#one(UNDO_DAYS) };
    ok(this.world.run(name, 'keep_group', { group_id: GROUP }));
    this.keepers.push(new SimKeeper(name, options, Math.floor(this.#random() * 2 ** 32)));
    this.#news();
  }

  #act(person: string): void {
    const name = `f${Math.floor(this.#random() * 40)}`;
    const size = Math.ceil(this.#random() ** 4 * 100 * MB);
    const content = { ...contentOf(`c${this.#fileCount++}`), size };
    const of_file = { group_id: GROUP, file_name: name };
    if (this.#chance(0.2)) this.world.run(person, 'remove_file', of_file);
    else if (!this.world.run(person, 'share_file', { ...of_file, ...content }).reply.ok) {
      this.world.run(person, 'replace_file', { ...of_file, ...content, replaces: null });
    }
    this.#news();
  }

  #kill(): void {
    const keeper = this.#one(this.keepers);
    if (!keeper) return;
    keeper.isAlive = false;
    this.#sleep(keeper.name);
  }

  #sleep(name: string): void {
    const session = this.world.session(name);
    const { epoch } = this.world.state.sessions.get(session)!;
    this.world.runCluster('expire', { sessions: [{ session, epoch }] });
    this.#news();
  }

  #news(): void {
    for (const keeper of this.keepers) this.#lookSoon(keeper, 5_000);
  }

  #lookSoon(keeper: SimKeeper, withinMs: number): void {
    if (this.#planned.has(keeper)) return;
    this.#planned.add(keeper);
    this.#later(withinMs, () => {
      this.#planned.delete(keeper);
      if (!keeper.isAlive) return;
      const plan = keeper.look(this.world);
      for (const content of plan.cancel) keeper.coming.delete(keyOf(content));
      // Others look and act meanwhile.
      for (const { content, others } of plan.evict) this.#later(3_000, () => this.#giveUp(keeper, content, others));
      this.#later(5_000, () => this.#fetch(keeper, [...plan.fetch]));
    });
  }

  #giveUp(keeper: SimKeeper, content: Held, others: number): void {
    if (!keeper.isAlive || !keeper.held.has(keyOf(content))) return;
    const ofContent = { group_id: GROUP, file_name: content.fileName, manifest_hash: content.hash };
    const { reply } = this.world.run(keeper.name, 'give_up_copy', { ...ofContent, others });
    if (!reply.ok) {
      this.refused++;
      return;
    }
    this.givenUp++;
    keeper.moves++;
    keeper.held.delete(keyOf(content));
    const wanted = Math.max(2, keeper.options.copies ?? 0);
    if (content.isCurrent) assert.ok(this.#copiesOf(content) >= wanted, `${content.fileName}: too few copies are left`);
    this.#news();
  }

  /** Whole copies, wherever: those of people too. */
  #copiesOf({ fileName, hash }: Held): number {
    const file = [...listedIn(this.world.state, GROUP), ...retiredOf(this.world.state)].find(
      (one) => one?.name === fileName && one.content.manifestHash === Buffer.from(hash).toString('hex'),
    );
    return file?.sharers.values().filter(({ complete }) => complete).length ?? 0;
  }

  #fetch(keeper: SimKeeper, queue: Held[]): void {
    while (keeper.isAlive && queue.length > 0 && keeper.coming.size < AT_ONCE_MAX) {
      const content = queue.shift()!;
      const room = keeper.options.roomBytes ?? Number.POSITIVE_INFINITY;
      if (keeper.held.has(keyOf(content)) || keeper.coming.has(keyOf(content))) continue;
      if (keeper.takenBytes + peakDiskUsageOf(content) > room) continue;
      keeper.coming.set(keyOf(content), content);
      assert.ok(keeper.takenBytes <= room, 'the room is never exceeded');
      this.#later((2 * content.sizeBytes) / BYTES_PER_MS, () => this.#arrive(keeper, content, queue));
    }
  }

  #arrive(keeper: SimKeeper, content: Held, queue: Held[]): void {
    if (!keeper.isAlive || !keeper.coming.delete(keyOf(content))) return;
    const of_content = { group_id: GROUP, file_name: content.fileName, manifest_hash: content.hash };
    keeper.moves++;
    if (this.world.run(keeper.name, 'record_share', of_content).reply.ok) keeper.held.set(keyOf(content), content);
    // The trackers assume that a new version has overwritten the last one, so a keeper reports that again.
    for (const { fileName, hash } of keeper.held.values())
      if (fileName === content.fileName)
        this.world.run(keeper.name, 'record_share', { ...of_content, manifest_hash: hash });
    if (queue.length > 0) this.#fetch(keeper, queue);
    else this.#lookSoon(keeper, 1_000);
  }

  /** Everybody sleeps but the keepers: what they were to have is there. */
  #requireCopies(): void {
    const living = this.keepers.filter(({ isAlive }) => isAlive);
    const roomy = living.filter(({ options }) => options.roomBytes === null);
    for (const file of listedIn(this.world.state, GROUP)) {
      const key = keyOf({ fileName: file.name, hash: Buffer.from(file.content.manifestHash, 'hex') });
      const holders = living.filter(({ held }) => held.has(key)).length;
      if (holders === 0) continue; // its publisher left too soon
      for (const { name, held, options } of roomy) {
        const isWanted = options.copies === null || holders - Number(held.has(key)) < options.copies;
        assert.ok(held.has(key) || !isWanted, `${name} keeps ${file.name}, which ${holders} have`);
      }
    }
    for (const { retired, retiredAt } of retiredOf(this.world.state)) {
      assert.ok(retired > 0 && this.world.at - retiredAt < VERSION_RETENTION_MS);
    }
  }
}
