// Adapts the suggestion in a tracker's error to this computer. Trackers quote file names for a POSIX shell, since they
// do not know the client's system, so such a suggestion is made again from the error's cause.
import type { FileCommand } from '../../../codec/causes/cause.ts';
import { suggestionOf } from '../../../codec/causes/causes.ts';
import { isMtError, MtError } from '../../../codec/errors.ts';
import { SYSTEM } from '../../../codec/system/base/kind.ts';
import { fileArgument } from '../../../codec/system/base/shell-word.ts';

const FORGOTTEN = 'If you forgot the password, ask an operator of the server for a new one.';
/** No operator can replace the password that these methods take. */
const APP_PASSWORD_METHODS = new Set(['open_app', 'open_snapshot', 'app_stat', 'app_edit', 'app_upload']);

export function withLocalSuggestion(error: unknown, method: string, system = SYSTEM): unknown {
  if (!isMtError(error) || error.suggestion === undefined) return error;
  const { code, reason, suggestion, command } = error;
  if (code === 'BAD_CREDENTIALS' && !APP_PASSWORD_METHODS.has(method)) {
    const text = `${FORGOTTEN} ${suggestion}`;
    return new MtError(code, reason, command === undefined ? text : { text, command });
  }
  const mt: FileCommand = (start, name, { operand, flags } = {}) => {
    const file = [fileArgument(name, system), operand];
    // After `--`, a flag would be an argument.
    const words = name.startsWith('-') ? [flags, ...file] : [...file, flags];
    return ['mt', start, ...words].filter((word) => word !== undefined).join(' ');
  };
  const local = suggestionOf(reason, mt);
  return local ? new MtError(code, reason, local) : error;
}
