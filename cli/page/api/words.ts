// Adapts the daemon's messages to the page, whose readers know a server, computers and folders. Sentences that name a command are dropped,
// since the page has buttons instead. Only whole phrases are replaced, because a file may be named "Issue tracker" or "Staff directory".
import { withSlashes } from '../../render/paths.ts';

const COMMAND = /\bmt(-\w+)? \w|\s--\w/;
const QUOTED = /("[^"]*")/;

/** The verbs that follow "the trackers", with their forms after "the server". */
const SINGULARS: Readonly<Record<string, string>> = {
  ...{ are: 'is', were: 'was', have: 'has', do: 'does' },
  ...{ run: 'runs', hold: 'holds', keep: 'keeps', know: 'knows', answer: 'answers' },
};

/** Applied in this order. */
const PHRASES: readonly (readonly [technical: RegExp, plain: string])[] = [
  // Advice that also holds without its command.
  [/ \(mt [\w <>,]+\)/g, ''],
  [/ with mt (restore_file|remove_file|ignore|pin)\b(?! --)/g, ''],
  [/, or (publish it |)with mt upload_file( --replace)?$/, ''],
  [/: mt trackerd .*/, '.'],
  [/ To raise it\.$/, ' Whoever runs the server can raise that.'],
  [/Mount it, or run the mt sync .*/, 'Connect that disk again'],
  [/Is it still mounted\?/, 'Is it still connected?'],
  [/The disk that was mounted here/, 'The disk that held it'],
  [/Too few trackers (answer|are running)/, 'The server is not available'],
  [/No tracker can be reached( \([^)]*\))?/, 'The server cannot be reached'],
  [/No tracker can /, 'The server cannot '],
  [/No tracker answers/, 'The server does not answer'],
  [/No tracker (has )?answered/, 'The server has not answered'],
  [/no tracker answered/, 'the server has not answered'],
  [/Upgrade (every tracker|them$)/, 'Ask whoever runs the server to upgrade it'],
  [/will tell them( as soon as they answer)?/, 'will tell it later'],
  [/until they answer/, 'until it answers'],
  [/\b([Tt]he) tracker (?=at |is down|went silent)/g, '$1 server '],
  [/\b([Tt]he) gateway\b(?=['\s]|$)/g, '$1 server'],
  [/the daemon's (data directory|private data)/g, "mini-torrent's own data"],
  [/\b([Tt]his) daemon\b(?!\.\w)/g, '$1 computer'],
  [/\b[Tt]he (running )?daemon\b(?!\.\w)/g, 'mini-torrent'],
  [/\bThe peer (?=at |does |ended |went |was )/g, 'The other computer '],
  [/\b(a|only|\d+) peer(s?)(?= that | online | sent |$)/g, '$1 computer$2'],
  [/(^|[^/\w])(a|[Tt]he|your|its|this|that|same|another|empty|removed) directory\b(?!\.\w|\/)/g, '$1$2 folder'],
  [/\b(its|their|list|files,|separate) directories\b/g, '$1 folders'],
  [/is not valid UTF-8/, 'has characters that other computers cannot read'],
  [/differs only in Unicode normalisation/, 'looks exactly the same'],
];

function reword(text: string): string {
  return PHRASES.reduce((result, [technical, plain]) => result.replace(technical, plain), text).replaceAll(
    /\b([Tt]he) trackers\b(?!\.\w|\/)(?: (\w+))?/g,
    (_, article: string, next?: string) =>
      `${article} server${next ? ` ${Object.hasOwn(SINGULARS, next) ? SINGULARS[next] : next}` : ''}`,
  );
}

/** Quoted text is a user's, and stays as it is. */
export function inPlainWords(text: string): string {
  return withSlashes(text)
    .split(QUOTED)
    .map((part, index) => (index % 2 === 1 ? part : reword(part)))
    .join('');
}

/** In plain words. null if every sentence names a command. */
export function withoutCommands(text: string): string | null {
  const sentences = inPlainWords(text)
    .replaceAll(/([.?]) (?=[A-Z]|mini-torrent)/g, '$1\0')
    .split('\0')
    .filter((sentence) => !COMMAND.test(sentence.replaceAll(new RegExp(QUOTED, 'g'), '')));
  return sentences.join(' ') || null;
}

export function adviceOf({ suggestion }: { readonly suggestion: string | null }): string | null {
  return suggestion === null ? null : withoutCommands(suggestion);
}
