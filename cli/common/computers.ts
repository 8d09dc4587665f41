// The table of computers, and choosing one by its id or name.
import type { ComputerRow } from '../../codec/control/computer-api.ts';
import { MtError } from '../../codec/errors.ts';
import { printable } from '../../codec/ids.ts';
import { describeAppPassword, presenceOf } from '../render/computers.ts';
import { table } from '../render/table.ts';
import { formatTime } from '../render/units.ts';

export function computersTable(
  computers: readonly ComputerRow[],
  { withUser, withFolder }: { withUser: boolean; withFolder: boolean },
): string {
  const hasApps = computers.some(({ app_password }) => app_password);
  const hasVersions = computers.some(({ version }) => version);
  const rows = computers.map((one) => [
    one.computer_id,
    ...(withUser ? [one.store ? '(the server)' : one.user_id] : []),
    one.name || '-',
    one.this_computer ? 'this one' : presenceOf(one),
    ...(withFolder ? [one.status?.replaceAll('_', ' ') ?? '-'] : []),
    one.online || one.last_seen === 0 ? '-' : formatTime(one.last_seen),
    ...(hasVersions ? [one.version ?? '-'] : []),
    ...(hasApps ? [accessOf(one)] : []),
  ]);
  const columns = [
    { left: 'computer', whole: true },
    ...(withUser ? ['user'] : []),
    'name',
    { left: 'state', whole: true },
    ...(withFolder ? [{ left: 'folder', whole: true, spare: 1 }] : []),
    { left: 'last seen', whole: true, spare: 2 },
    ...(hasVersions ? [{ left: 'version', whole: true, spare: 3 }] : []),
    ...(hasApps ? ['access'] : []),
  ];
  return table(columns, rows);
}

function accessOf(computer: ComputerRow): string {
  const end = computer.app_password?.expires_at;
  return `${describeAppPassword(computer) || '-'}${end ? ` until ${formatTime(end)}` : ''}`;
}

interface Choice {
  readonly listed: readonly ComputerRow[];
  /** The user's own computers, which match only by id. */
  readonly own?: readonly ComputerRow[];
  // The commands that suggestions name.
  readonly listCommand: string;
  readonly forgetCommand: string;
  readonly hint?: string;
  /** Further lines of advice for a computer that is not listed. */
  readonly ifUnlisted?: readonly string[];
}

/**
 * Finds a computer by id, or else by name. Ids take precedence, since a computer chooses its own name.
 * @throws MtError NO_SUCH_COMPUTER, INVALID_ARGUMENT
 */
export function chooseComputer(
  typed: string,
  { listed, own = [], listCommand, forgetCommand, hint = '', ifUnlisted = [] }: Choice,
): ComputerRow {
  const wanted = typed.trim().normalize().toLowerCase();
  const byId = [...listed, ...own].find(({ computer_id }) => computer_id === wanted);
  const named = listed.filter(({ name }) => name !== '' && name.normalize().toLowerCase() === wanted);
  if (byId || named.length === 1) return byId ?? named[0]!;
  if (named.length === 0) {
    throw new MtError(
      'NO_SUCH_COMPUTER',
      `No computer has the id or name "${printable(typed)}"`,
      [`${hint}List them with: ${listCommand}`, ...ifUnlisted].join('\n'),
    );
  }
  const choices = named.map((one) => {
    const seen = one.this_computer ? 'this computer' : one.online ? 'online' : `last seen ${formatTime(one.last_seen)}`;
    return `  ${forgetCommand} ${one.computer_id}  # ${one.user_id}, ${seen}`;
  });
  throw new MtError(
    'INVALID_ARGUMENT',
    `${named.length} computers have the name "${printable(typed)}"`,
    ['Name one by its id:', ...choices].join('\n'),
  );
}
