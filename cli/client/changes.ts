// Joins the pages of the `changes` method into one answer.
import type { ChangeRow, Changes, ChangesPage } from '../../codec/control/changes-api.ts';

/** Reads the pages that follow `first`. The result has one row for each path, and no removals if it is a reset. */
export async function joinChanges(
  first: ChangesPage,
  readPage: (after: string) => Promise<ChangesPage>,
): Promise<Changes> {
  const rows = new Map<string, ChangeRow>();
  let reset = false;
  for (let page = first; ; page = await readPage(page.cursor)) {
    if (page.reset) rows.clear();
    reset ||= page.reset;
    for (const row of page.changes) {
      if (reset && row.kind === 'removed') rows.delete(row.path);
      else rows.set(row.path, row);
    }
    if (!page.more) return { cursor: page.cursor, reset, changes: [...rows.values()] };
  }
}
