// Shows the error of a command that a menu or a file manager has started, where nobody reads its output.
import type { MtError } from '../../codec/errors.ts';
import { notify } from '../../codec/system/desktop.ts';
import { SYSTEM } from '../../codec/system/kind.ts';

export async function showErrorNotice({ message, suggestion }: MtError): Promise<void> {
  // There the launcher shows the output in a dialog.
  if (SYSTEM === 'windows') return;
  notify([message.replace(/\.?$/, '.'), suggestion].filter(Boolean).join(' '));
}
