// Compares the figures that a folder keeps up to date with a plain count of its table.
import type { Computer } from './computer.ts';
import { Violation } from './sim.ts';

export function checkTallies({ name, engine, database, isFrozen }: Computer): void {
  if (!engine || isFrozen || engine.isBusy) return;
  const { rows } = engine.view;
  const kept = [rows.sharedCount(), rows.sharedPaths('outdated').length, engine.status(0).ignored];
  const shared = rows.sharedPaths('all').length;
  const query = `SELECT count(*) FROM entries WHERE base IS NOT NULL AND size IS NOT NULL AND remote <> '=' AND marks ->> 'stopped' IS NULL`;
  const counted = [shared, database.prepare(query).pluck().get(), engine.view.ignoredPaths().length];
  if (kept.join() !== counted.join())
    throw new Violation(`${name} has the tallies ${kept}, and its table has ${counted}`);
}
