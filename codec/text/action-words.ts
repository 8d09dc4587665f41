// The words that people type after a command in the belief that it has such an action, as `mt server` has `status`.

const WORDS_BY_INTENT = {
  query: ['status', 'list', 'ls', 'show', 'info', 'get', 'view'],
  end: ['off', 'stop', 'disable', 'none', 'cancel', 'remove', 'delete', 'clear', 'reset'],
  other: ['help', '?', 'on', 'start', 'enable', 'pause', 'resume', 'create', 'add'],
};

type Intent = keyof typeof WORDS_BY_INTENT;

/** Returns what somebody wants who types this word as an action; undefined for any other word. */
export function intentOf(word: string): Intent | undefined {
  const intents = Object.keys(WORDS_BY_INTENT) as Intent[];
  return intents.find((intent) => WORDS_BY_INTENT[intent].includes(word.toLowerCase()));
}

/** Says what a command makes of an action word. @param meaning such as "the name of a new group". */
export function noActionSentence(command: string, word: string, meaning: string): string {
  return `mt ${command} has no action "${word}", and takes that word as ${meaning}.`;
}
