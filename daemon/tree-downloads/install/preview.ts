// `mt download_file --dry-run` for a directory: lists what the installer and leftovers.ts would do with a plan.

import type { PlannedStep } from '../../../codec/control/download-fields.ts';
import { parentOf } from '../../../codec/group-path.ts';
import type { Found } from '../base/scan-tree.ts';
import { joinWarnings } from '../base/write-subtree.ts';
import { hashesAmong, isSameSignature, type Plan, planDownload, type Signature } from '../core/download-plan.ts';
import { candidateOf, EvictionGate } from './eviction-gate.ts';
import { previewLeftovers } from './leftovers.ts';
import { findRespellings } from './respell.ts';
import type { Outcome, Planned, TreeRun } from './tree-run.ts';

/** Lists the steps for an existing directory, sorted by path. */
export async function previewTree(run: TreeRun & Planned): Promise<Outcome> {
  const { request, plan, wanted, oldBundle } = run;
  using gate = EvictionGate.of(plan, run, { isDryRun: true });
  const unproven = new Set<Found>();
  for (const { entry, isChanged } of [...plan.removals.values()].flat()) {
    const copy = isChanged || isSameSignature(entry.signature, wanted.get(entry.path)) ? null : candidateOf(entry);
    if (copy && (await gate.refusalOf(copy))) unproven.add(entry);
  }
  const steps = stepsOf(plan, wanted, { mayMove: run.aside.mayMove, unproven });
  for (const { path } of findRespellings(plan, run.destination)) steps.push({ action: 'rename', path });
  const keepsBundle = Boolean(oldBundle && (await gate.refusalOf(oldBundle)));
  if (keepsBundle) steps.push({ action: 'set_aside', path: './' });

  // A run that fails deletes nothing.
  const deletes = request.delete === true && !steps.some(({ action }) => action === 'refuse');
  const awaited = hashesAmong(new Map(request.detach ? plan.missing.map((path) => [path, wanted.get(path)!]) : []));
  const { warning, fields, deleted, staying } = await previewLeftovers({ ...run, deletes, awaited });
  for (const path of deleted) steps.push({ action: 'delete', path });
  for (const path of staying) steps.push({ action: 'stay', path });
  steps.sort((a, b) => Number(a.path > b.path) - Number(a.path < b.path));

  const keptCount = unproven.size + Number(keepsBundle);
  const kept = keptCount > 0 && { last_copies_replaced: keptCount };
  return { ...fields, ...kept, steps, up_to_date: steps.length === 0, warning: joinWarnings(run.warning, warning) };
}

/** Lists the steps for a directory that does not exist yet. */
export function previewNewTree(wanted: ReadonlyMap<string, Signature>): Outcome {
  const plan = planDownload<Found>({ wanted, found: [], knownAt: () => [], comparesModes: false });
  const steps = stepsOf(plan, wanted, { mayMove: false, unproven: new Set() });
  return { steps, up_to_date: steps.length === 0, warning: null };
}

function stepsOf(
  { missing, removals }: Plan<Found>,
  wanted: ReadonlyMap<string, Signature>,
  { mayMove, unproven }: { readonly mayMove: boolean; readonly unproven: ReadonlySet<Found> },
): PlannedStep[] {
  const steps: PlannedStep[] = [];
  const blocked = new Set<string>();
  for (const path of missing) {
    const inTheWay = removals.get(path) ?? [];
    const isRefused = !mayMove && inTheWay.some(({ isChanged }) => isChanged);
    if (isRefused || blocked.has(parentOf(path))) blocked.add(path);

    const isDirectory = wanted.get(path) === 'directory';
    let action: PlannedStep['action'] = 'write';
    for (const { entry, isChanged } of inTheWay) {
      if (isChanged) steps.push({ action: mayMove ? 'set_aside' : 'refuse', path: entry.path });
      else if (isRefused || entry.signature === 'directory' || entry.ignored) continue;
      else if (unproven.has(entry)) steps.push({ action: 'set_aside', path: entry.path });
      else if (entry.path === path && !isDirectory) action = 'replace';
      else steps.push({ action: 'delete', path: entry.path });
    }
    if (!blocked.has(path)) steps.push({ action, path: isDirectory ? `${path}/` : path });
  }
  return steps;
}
