// Adapts the suggestion in a tracker's error to this computer. Trackers quote file names for a POSIX shell, since they
// do not know the client's system. Their replies are replicated state, whose text must be the same in every release, so
// advice is added here.
import { isMtError, MtError } from '../../codec/errors.ts';
import { SYSTEM } from '../../codec/system/base/kind.ts';
import { fileArgument } from '../../codec/system/base/shell-word.ts';

/** `mt <command> <group_id> <file_name> [<placeholder>] [--version N]`; a bare name only where PowerShell or zsh would misread it. */
const COMMAND =
  /\b(mt \w+ [\w.-]+) ((?:'[^']*'|\\')+|[\w.+:/-]*[@,=%][\w.@%+=:,/-]*?(?=\.?(?: |$)))( <\w+>)?( --version (?:\d+|<\w+>))?/g;
const FORGOTTEN =
  'If you forgot the password, ask the person who runs the trackers for a new one (mt trackerd users reset_password <user_id>).';

export function withLocalSuggestion(error: unknown, system = SYSTEM): unknown {
  if (!isMtError(error) || error.suggestion === undefined) return error;
  const suggestion = error.suggestion.replaceAll(COMMAND, (_, command: string, word: string, rest = '', flag = '') => {
    const name = word.replaceAll(/'([^']*)'|\\(')/g, '$1$2');
    const argument = fileArgument(name, system) + rest;
    return name.startsWith('-') ? `${command}${flag} ${argument}` : `${command} ${argument}${flag}`;
  });
  const whole = error.code === 'BAD_CREDENTIALS' ? `${FORGOTTEN} ${suggestion}` : suggestion;
  return whole === error.suggestion ? error : new MtError(error.code, error.message, whole);
}
