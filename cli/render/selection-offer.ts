// The command lines that apply a selection which fits on the disk.
import type { Selection } from '../../codec/control/folder-api.ts';
import type { FirstFetchPreview } from '../../codec/control/space-api.ts';
import { quoteForShell } from './quoted.ts';

/** Returns the flags of `mt sync` for a selection. */
export function selectionFlags(selection: Selection): string {
  const flags = (['only', 'skip'] as const).flatMap((flag) =>
    selection[flag].map((path) => `--${flag}${path.startsWith('-') ? '=' : ' '}${quoteForShell(path)}`),
  );
  return flags.join(' ');
}

/** Returns the command that narrows a folder to an offer. `mt free` leaves the rest of the selection alone. */
export function narrowingCommand(groupId: string, offer: NonNullable<FirstFetchPreview['offer']>): string {
  const { selection, left_out } = offer;
  if (selection.only.length > 0) return `mt sync ${groupId} ${selectionFlags(selection)}`;
  // With its slash, a path counts from the top of the group in any working directory, and is no flag.
  return `mt free ${groupId} ${left_out.map(({ path }) => quoteForShell(`/${path}`)).join(' ')}`;
}
