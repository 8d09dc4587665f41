// Marks a row whose sharing the user has ended with stop_share. Settling an unconfirmed commit of that path clears the
// mark, and sets it again.

import { hasContent, stopStamp } from '../../core/entries.ts';
import type { Workspace } from './workspace.ts';

/** Marks a folder's file as withdrawn by `mt stop_share`. */
export function stopSharing({ db, trees, contents }: Pick<Workspace, 'contents' | 'db' | 'trees'>, path: string): void {
  const { intent } = db.progress;
  if (intent?.effects.some((effect) => effect.path === path))
    db.progress.intent = { ...intent, stopped: [...(intent.stopped ?? []), path] };
  const { base, marks } = trees.get(path);
  // A directory may have taken the file's name before this command ran. No edit would ever clear its mark.
  if (!base || !hasContent(base.local)) return;
  trees.update(path, { marks: { ...marks, stopped: stopStamp(base.local) }, state: 'dirty' });
  // stop_share releases this name. A release by content would keep the entry in the group without a holder.
  contents.unclaim([base.local.content]);
}
