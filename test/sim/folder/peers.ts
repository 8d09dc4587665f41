// The data plane between the simulated computers.
import { once } from 'node:events';
import { MtError } from '../../../codec/errors.ts';
import type { EnginePorts } from '../../../daemon/folder/engine/workspace/engine-ports.ts';
import { hashBytes } from '../../../daemon/storage/disk/hash-bytes.ts';
import { NoSeeders } from '../../../daemon/transfers/fetch/reasons.ts';
import { FetchService } from '../../../daemon/transfers/fetch/service.ts';
import { unpack } from './bundles.ts';
import type { Computer } from './computer.ts';
import type { Sim } from './sim.ts';
import type { Process } from './sim-disk.ts';

export function peersOf(sim: Sim, computer: Computer, process: Process): Pick<EnginePorts, 'transfers' | 'proof'> {
  const isReachable = (other: Computer) => other !== computer && computer.isOnline && other.isOnline && !other.isFrozen;
  const serves = (other: Computer) => isReachable(other) && !other.record.isPaused && !other.isMissing;
  return {
    proof: {
      nowMs: () => sim.nowMs,
      locate: (hashes) => sim.trackers.locate(computer, process, hashes),
      async confirm({ peer }, copies) {
        await process.gate();
        const other = sim.computers.find(({ name }) => name === peer.user_id);
        // The owner has only what it has uploaded, and loses nothing.
        const answers = other ? (isReachable(other) && other.engine?.confirm(copies)) || [] : copies.map(() => true);
        for (const copy of copies.filter((_, index) => answers[index])) sim.ledger.onConfirmed(computer, other, copy);
        await process.gate();
        return answers;
      },
    },
    transfers: {
      fetches: new FetchService({
        async fetchBatch({ items, onContent, signal }) {
          const errors = new Map<number, MtError>();
          computer.requestedCount += items.length;
          if (computer.fetches === 'hang') await new Promise(() => {});
          for (const [index, { fileName, hash }] of items.entries()) {
            await process.gate();
            if (signal.aborted) throw new MtError('CANCELLED', 'stopped');
            const sources = sim.trackers.holdersOf(fileName, hash).filter(serves);
            const found = sources.flatMap(({ engine }) => engine?.view.holdings.read(hash) ?? []);
            const good = found.find((bytes) => hashBytes(bytes).hash === hash);
            if (good && computer.fetches !== 'fail')
              onContent(index, good, { manifest: hashBytes(good).manifest, attributes: null });
            else errors.set(index, new NoSeeders(fileName));
          }
          if (computer.fetches !== 'stall') return errors;
          await once(signal, 'abort');
          throw new MtError('CANCELLED', 'stopped');
        },
        // Only bundles come this way. Their uploader is always online.
        async fetchToStaging({ fileName, hash, destination, signal }) {
          await process.gate();
          if (signal.aborted) throw new MtError('CANCELLED', 'stopped');
          if (!computer.isOnline) throw new NoSeeders(fileName);
          const bundle = sim.bundles.get(hash)!;
          process.step(`unpack ${hash.slice(0, 8)}`);
          const tree = unpack(computer.fs, bundle, destination.slice('/folder/'.length));
          return { manifest: bundle.manifest, tree, attributes: null };
        },
      }),
      discardStaging: async () => {},
    },
  };
}
