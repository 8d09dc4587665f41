// Trackers on different continents: messages take longer than an election timeout next door.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Message } from '../../../cluster/raft/messages.ts';
import { TEST_CONFIG, TestCluster, type TestNode } from './test-cluster.ts';

const test = suite('far apart');
const ONE_WAY_TICKS = TEST_CONFIG.electionTicks - 2;

/** A cluster whose every message is so long under way. Nodes that are `gone` neither hear nor speak. */
class FarCluster {
  readonly gone = new Set<string>();
  readonly #dueAt = new WeakMap<Message, number>();
  readonly #cluster: TestCluster;
  #now = 0;

  constructor(size: number) {
    const onSend = (message: Message) => void this.#dueAt.set(message, this.#now + ONE_WAY_TICKS);
    this.#cluster = new TestCluster(size, { onSend });
    for (const id of this.#cluster.nodes.keys())
      this.#cluster.step(id, { type: 'round_trip', ticks: 2 * ONE_WAY_TICKS });
  }

  get leader(): TestNode | undefined {
    const there = [...this.#cluster.nodes.values()].filter(({ id }) => !this.gone.has(id));
    return there.find(({ raft }) => raft.status().role === 'leader');
  }

  tick(): void {
    this.#now++;
    this.#cluster.drop(({ from, to }) => this.gone.has(from) || this.gone.has(to));
    for (const message of [...this.#cluster.messages])
      if (this.#dueAt.get(message)! <= this.#now) this.#cluster.deliver(message);
    for (const id of this.#cluster.nodes.keys()) if (!this.gone.has(id)) this.#cluster.step(id, { type: 'tick' });
  }

  /** @returns after how many ticks somebody led. */
  elect(ticksMax: number): number {
    for (let ticks = 0; ticks < ticksMax; ticks++) {
      if (this.leader) return ticks;
      this.tick();
    }
    return assert.unreachable(`nobody leads after ${ticksMax} ticks`) as never;
  }
}

for (const size of [3, 5]) {
  test(`${size} trackers elect a leader, keep it, and replace it when it vanishes`, () => {
    const cluster = new FarCluster(size);
    cluster.elect(20 * ONE_WAY_TICKS);
    const first = cluster.leader!;
    const { term } = first.raft.status();
    for (let i = 0; i < 100 * ONE_WAY_TICKS; i++) cluster.tick();
    assert.is(cluster.leader, first);
    assert.is(first.raft.status().term, term);
    cluster.gone.add(first.id);
    cluster.elect(16 * ONE_WAY_TICKS);
  });
}

test.run();
