// Compares the figures that a folder keeps up to date with a plain count of its table.

import { INCOMING } from '../../../daemon/folder/core/states.ts';
import type { Computer } from './computer.ts';
import { Violation } from './sim.ts';

export function checkTallies({ name, engine, database, isFrozen }: Computer): void {
  if (!engine || isFrozen || engine.isBusy) return;
  const { rows } = engine.view;
  const kept = [rows.sharedCount(), rows.sharedPaths('outdated').length, engine.status(0).ignored];
  const shared = rows.sharedPaths('all').length;
  const query = `SELECT count(*) FROM entries WHERE base IS NOT NULL AND size IS NOT NULL AND remote <> '=' AND marks ->> 'stopped' IS NULL`;
  const counted = [shared, database.prepare(query).pluck().get(), engine.view.ignoredPaths().length];
  const incoming = INCOMING.flatMap((state) => rows.inState(state, 1_000_000));
  kept.push(rows.incoming().files, rows.incoming().bytes);
  counted.push(
    incoming.length,
    incoming.reduce((sum, { remote }) => sum + (remote?.size ?? 0), 0),
  );
  if (kept.join() !== counted.join())
    throw new Violation(`${name} has the tallies ${kept}, and its table has ${counted}`);
}
