// The text output of `mt sync --guard`, `--confirm` and `--undo`.
import type { ControlApi } from '../../codec/control-api.ts';
import { heldChanges } from '../../codec/hold-text.ts';
import type { Result } from '../../codec/rpc.ts';
import { escapeForTerminal } from './escape.ts';
import { plural } from './numbers.ts';

export function guardReport(action: 'on' | 'off' | 'confirm' | 'undo', answer: Result<ControlApi, 'guard'>): string {
  const { group_id, released, held } = answer;
  const where = escapeForTerminal(answer.path);
  const publishing = released ? [`Publishing the held changes (${heldChanges(released)}).`] : [];
  if (action === 'on' || action === 'off') return [`The guard of ${where} is ${action}.`, ...publishing].join('\n');
  if (!released) return `Nothing is held in ${where}.`;
  if (action === 'confirm') return publishing.join('\n');
  const { overwritten, added, published, revision } = released;
  const lines = [`Undoing the held changes (${heldChanges(released)}). To wait for the files: mt wait ${group_id}`];
  if (overwritten + added > 0)
    lines.push(`Changed and new files move to the archive for 30 days. To list them: mt sync ${group_id}`);
  if (published > 0) {
    const count = plural(published, 'deletion or overwrite was', 'deletions and overwrites were');
    lines.push(`${count} published before the hold. To undo that too: mt rewind ${group_id} --to r${revision}`);
  }
  if (held) lines.push('Files are still changing, so the hold continues. Stop what changes them, and undo again.');
  return lines.join('\n');
}
