// mt-trackerd --help and --version.
import packageJson from '../package.json' with { type: 'json' };
import type { Subcommand } from './admin/subcommand.ts';
import { SUBCOMMANDS } from './admin/table.ts';

export const VERSION: string = packageJson.version;

const COLUMNS = 80;

/**
 * Breaks `text` into lines at spaces, but not inside [brackets]. All lines but the first begin with `indent` spaces.
 */
function fill(start: string, text: string, indent: number): string {
  const [first, ...words] = text.match(/\[[^\]]*\]|\S+/g)!;
  const lines = [start + first];
  for (const word of words) {
    const line = `${lines.at(-1)} ${word}`;
    if (line.length <= COLUMNS) lines[lines.length - 1] = line;
    else lines.push(' '.repeat(indent) + word);
  }
  return lines.join('\n');
}

function usageOf({ usage, verbs = {} }: Subcommand): string {
  const choices = Object.entries(verbs).map(([name, verb]) => `${name} ${verb.usage}`);
  return `${choices.join(' | ')} ${usage}`;
}

/**
 * Returns the help of a subcommand, or of the first of its verbs that `words` names.
 * @param name a key of SUBCOMMANDS.
 */
export function subcommandHelp(name: string, words: readonly string[]): string {
  const subcommand = SUBCOMMANDS[name]!;
  const { verbs = {} } = subcommand;
  const page = (usage: string, summary: string, footer: string): string =>
    `${fill(`Usage: mt trackerd ${name} `, usage, 8)}\n\n${fill('', summary, 0)}\n\n${footer}\n`;
  const verb = words.find((word) => Object.hasOwn(verbs, word));
  if (verb !== undefined) {
    const { usage, summary } = verbs[verb]!;
    return page(`${verb} ${usage} ${subcommand.usage}`, summary, `All actions: mt trackerd ${name} --help`);
  }
  const ofVerb = subcommand.verbs ? `One action: mt trackerd ${name} <action> --help\n` : '';
  return page(usageOf(subcommand), subcommand.summary, `${ofVerb}All subcommands: mt trackerd --help`);
}

export function helpText(): string {
  const subcommands = Object.entries(SUBCOMMANDS).map(
    ([name, subcommand]) =>
      `${fill(`  mt trackerd ${name} `, usageOf(subcommand), 8)}\n${fill('      ', subcommand.summary, 6)}`,
  );
  return `Usage: mt trackerd <tracker_info_file> <tracker_number> [options]
       mt trackerd [options]        (a single tracker, or as configured)
       mt trackerd <subcommand> …   (write ./init for a file of that name)

Runs one tracker of a cluster in the foreground. It logs to stderr, and stops on
SIGTERM, SIGINT or the line "quit".

Arguments:
  <tracker_info_file>    the trackers' addresses: tracker N is the Nth
  <tracker_number>       which of them this one is, from 1

Options:
  --data-dir DIR         its log and state (default: mini-torrent/tracker-N in
                         the XDG state directory)
  --listen IP:PORT       where to listen (default: its address in the file)
  --cluster-key FILE     the cluster key (default: MT_CLUSTER_KEY, else
                         mini-torrent/cluster.key in the XDG state directory)
  --max-connections N    connections in total (default: 16384)
  --max-connections-per-address N
                         connections from one address (default: 2048)
  --relay                also run a relay on its port, for members whose routers
                         allow no direct connection
  --relay-port PORT      has no effect: the relay uses the tracker's port
  --relay-rate BYTES_PER_S
                         its rate limit, such as 20M (default: no limit)
  --registration open|invited
                         who may create an account, from this start on
  --retain-events N      keep at least the last N log entries (default: all)
  --log-level LEVEL      fatal, error, warn, info (default), debug, trace or
                         silent
  --metrics-port PORT    serve /metrics, /healthz and /readyz on 127.0.0.1; 0 is
                         any free port (default: off)
  --config FILE          TOML with these options, tracker-info and
                         tracker-number (default: MT_TRACKERD_CONFIG, else
                         mini-torrent/mt-trackerd.toml in the XDG configuration
                         directory, if it exists)
  --at-login             also start it, with these options, whenever you log in
  --no-at-login          remove that entry, and exit
  --print-config         show each option's value and its source, and exit
  --version, --help

A flag overrides the environment (MT_TRACKERD_DATA_DIR for --data-dir, and so
on), which overrides the file. SIGHUP reloads the log level.

Subcommands:
${subcommands.join('\n')}

Example: mt trackerd tracker_info.txt 1
`;
}
