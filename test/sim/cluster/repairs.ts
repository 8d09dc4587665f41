// Damage on any subset of the trackers at any moment, and the repairs that cluster/supervisor.ts makes. The oracle is
// the simulator's usual one: no committed entry changes or goes missing, and every acknowledged command is in the final
// state.
import { App } from './app.ts';
import type { SimCluster } from './cluster.ts';
import type { Inject } from './compounds.ts';
import type { StoredSnapshot } from './disk.ts';
import type { SimNode } from './node.ts';
import type { Prng } from './prng.ts';

const subsetOf = ({ nodes }: SimCluster, random: Prng): SimNode[] =>
  random.shuffle(nodes).slice(0, random.int(1, nodes.length));

export const DAMAGES = {
  damaged_states: (cluster, random) => {
    const victims = subsetOf(cluster, random);
    for (const node of victims) {
      cluster.crash(node, random.int(5, 500));
      node.disk.stateDamage ??= 'rebuild';
    }
    return `the states of ${victims.map(({ id }) => id).join(', ')} are damaged`;
  },
  /** Of a minority only: without a history, somebody else must have a state or be able to build one. */
  damaged_state_without_history: (cluster, random) => {
    const node = random.pick(cluster.nodes);
    return cluster.damage(node, () => {
      cluster.crash(node, random.int(5, 500));
      node.disk.stateDamage = 'borrow';
      return `the state of ${node.id} is damaged, and it has no history`;
    });
  },
  damaged_logs: (cluster, random) =>
    subsetOf(cluster, random)
      .flatMap((node) => cluster.rotUnattended(node, random.int(5, 500), random.int(200, 3_000)) ?? [])
      .join('; '),
} satisfies Record<string, Inject>;

/** The next step of a node's repair, if it needs one and can make it. */
export function repair(cluster: SimCluster, node: SimNode, random: Prng, note: (text: string) => void): void {
  if (node.isWaiting && isTakenIn(cluster, node)) {
    note(`${node.id} sets its log aside`);
    node.wipe();
    node.start();
  }
  // A repair takes a few rounds, in which the node votes and appends.
  if (!node.isUp || !node.isStateless || node.isPaused || !random.chance(0.3)) return;
  const isBorrowed = node.disk.stateDamage === 'borrow';
  const lender = isBorrowed ? random.shuffle(cluster.nodes).find((other) => canLend(cluster, other, node)) : null;
  if (lender === undefined) return;
  node.crash();
  // The crash may have completed the write of a snapshot from the leader.
  if (node.disk.stateDamage !== null) node.disk.repairState(lender?.checkpoint ?? rebuilt(cluster, node));
  note(`${node.id} has ${lender ? `the state of ${lender.id}` : 'rebuilt its state'}`);
  node.start();
}

/** A leader has committed its next incarnation as a learner. */
function isTakenIn({ leader }: SimCluster, node: SimNode): boolean {
  const status = leader?.raft?.status();
  return (
    status !== undefined &&
    status.membershipIndex <= status.commitIndex &&
    status.membership.learners.includes(node.nextId)
  );
}

/** Equal index and term stand for an equal chain hash. */
function canLend({ network }: SimCluster, lender: SimNode, node: SimNode): boolean {
  if (!lender.servesClients || lender.isPaused || network.isCut(lender.number, node.number)) return false;
  const { appliedIndex: index } = lender;
  const own = node.disk.reader().term(index);
  return index >= node.disk.snapshot.meta.index && own !== null && own === lender.disk.reader().term(index);
}

/** From the history, which is the committed log up to its snapshot. */
function rebuilt({ invariants }: SimCluster, node: SimNode): StoredSnapshot {
  const { meta } = node.disk.snapshot;
  const app = App.empty(2);
  for (const entry of invariants.committed.slice(0, meta.index)) app.apply(entry);
  return { meta, state: app.save() };
}
