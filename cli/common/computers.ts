// The table of computers, and choosing one by its id or name.
import type { ComputerRow } from '../../codec/control/computer-api.ts';
import { printable } from '../../codec/ids.ts';
import { describeAppPassword, presenceOf } from '../render/computers.ts';
import { MultilineError } from '../render/multiline-error.ts';
import { type Column, table } from '../render/table.ts';
import { formatTime } from '../render/units.ts';

export function computersTable(
  computers: readonly ComputerRow[],
  { withUser, withFolder }: { withUser: boolean; withFolder: boolean },
): string {
  const columns: Column[] = [];
  const rows = computers.map((): string[] => []);
  const addColumn = (column: Column, cellOf: (computer: ComputerRow) => string): void => {
    columns.push(column);
    for (const [index, computer] of computers.entries()) rows[index]!.push(cellOf(computer));
  };

  addColumn({ left: 'computer', whole: true }, ({ computer_id }) => computer_id);
  if (withUser) addColumn('user', ({ store, user_id }) => (store ? '(the server)' : user_id));
  addColumn('name', ({ name }) => name || '-');
  addColumn({ left: 'state', whole: true }, (computer) => (computer.this_computer ? 'this one' : presenceOf(computer)));
  if (withFolder)
    addColumn({ left: 'folder', whole: true, spare: 1 }, ({ status }) => status?.replaceAll('_', ' ') ?? '-');
  addColumn({ left: 'last seen', whole: true, spare: 2 }, ({ online, last_seen }) =>
    online || last_seen === 0 ? '-' : formatTime(last_seen),
  );
  if (computers.some(({ version }) => version))
    addColumn({ left: 'version', whole: true, spare: 3 }, ({ version }) => version ?? '-');
  if (computers.some(({ app_password }) => app_password)) addColumn('access', accessOf);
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
    throw new MultilineError('NO_SUCH_COMPUTER', `No computer has the id or name "${printable(typed)}"`, [
      `${hint}List them with: ${listCommand}`,
      ...ifUnlisted,
    ]);
  }

  const choices = named.map((computer) => {
    const seen = computer.this_computer
      ? 'this computer'
      : computer.online
        ? 'online'
        : `last seen ${formatTime(computer.last_seen)}`;
    return `  ${forgetCommand} ${computer.computer_id}  # ${computer.user_id}, ${seen}`;
  });
  throw new MultilineError('INVALID_ARGUMENT', `${named.length} computers have the name "${printable(typed)}"`, [
    'Name one by its id:',
    ...choices,
  ]);
}
