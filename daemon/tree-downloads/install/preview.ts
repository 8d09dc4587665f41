// `mt download_file --dry-run` for a directory: lists what the installer and leftovers.ts would do with a plan.

import type { PlannedStep } from '../../../codec/control/download-fields.ts';
import { parentOf } from '../../../codec/group-path.ts';
import type { Found } from '../base/scan-tree.ts';
import { type Plan, planDownload, type Signature } from '../core/download-plan.ts';
import { type LeftoverReport, type LeftoverSearchOptions, previewLeftovers } from './leftovers.ts';
import { findRespellings } from './respell.ts';

export interface Preview extends Pick<LeftoverReport, 'warning' | 'fields'> {
  /** Sorted by path. */
  readonly steps: PlannedStep[];
}

/** Lists the steps for an existing directory. @param mayMove changes are set aside instead of refused. */
export async function previewTree(
  plan: Plan<Found>,
  { mayMove }: { readonly mayMove: boolean },
  search: LeftoverSearchOptions,
): Promise<Preview> {
  const steps = stepsOf(plan, search.wanted, { mayMove });
  for (const { path } of findRespellings(plan, search.destination)) steps.push({ action: 'rename', path });

  // A run that fails deletes nothing.
  const isRefused = steps.some(({ action }) => action === 'refuse');
  const { warning, fields, deleted, staying } = await previewLeftovers({
    ...search,
    deletes: search.deletes && !isRefused,
  });
  for (const path of deleted) steps.push({ action: 'delete', path });
  for (const path of staying) steps.push({ action: 'stay', path });
  return { steps: steps.sort((a, b) => Number(a.path > b.path) - Number(a.path < b.path)), warning, fields };
}

/** Lists the steps for a directory that does not exist yet. */
export function previewNewTree(wanted: ReadonlyMap<string, Signature>): Preview {
  const plan = planDownload<Found>({ wanted, found: [], knownAt: () => [], comparesModes: false });
  return { steps: stepsOf(plan, wanted, { mayMove: false }), warning: null, fields: {} };
}

function stepsOf(
  { missing, removals }: Plan<Found>,
  wanted: ReadonlyMap<string, Signature>,
  { mayMove }: { readonly mayMove: boolean },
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
      else if (entry.path === path && !isDirectory) action = 'replace';
      else steps.push({ action: 'delete', path: entry.path });
    }
    if (!blocked.has(path)) steps.push({ action, path: isDirectory ? `${path}/` : path });
  }
  return steps;
}
