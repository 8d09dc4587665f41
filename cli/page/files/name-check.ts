// The question before an entry gets a name that some members' computers cannot hold.
import { leafName, parentOf, twinKeyOf } from '../../../codec/group-path.ts';
import type { Id } from '../../../codec/ids.ts';
import { isRefusedByWindows } from '../../../codec/text/windows-names.ts';
import { rpc } from '../api/server.ts';
import { directoryQuery } from '../state/listing.ts';
import { choose } from '../widgets/question.tsx';

const ACCEPT = 'Use it anyway';

/**
 * Asks the user if Windows or macOS cannot hold the path's name.
 * @param renamed the entry's present path, which is no twin of its new one.
 * @returns whether to go on.
 */
export async function confirmName(groupId: Id, path: string, renamed: string | null): Promise<boolean> {
  const name = leafName(path);
  const twins = (await findTwins(groupId, path)).filter((twin) => twin !== renamed);
  // The server refuses a name that is taken.
  if (twins.includes(path)) return true;

  const problems: string[] = [];
  if (isRefusedByWindows(name)) {
    const mac = name.includes(':') ? 'macOS shows its colon as a slash.' : 'macOS and Linux allow it.';
    problems.push(`Windows does not allow the name “${name}”, so it will not sync to computers with Windows. ${mac}`);
  }
  if (twins[0] !== undefined) {
    problems.push(
      `“${leafName(twins[0])}” is in this folder too. Windows and macOS take names that differ only in case for the same, so only one of the two will sync to their computers.`,
    );
  }
  if (problems.length === 0) return true;
  const title = 'This name does not work everywhere';
  return (await choose(title, problems.join('\n'), [ACCEPT, 'Choose another name'])) === ACCEPT;
}

/** Returns the paths that equal this one, ignoring case. They are neighbours in the order by name. */
async function findTwins(group_id: Id, path: string): Promise<string[]> {
  const pages = [true, false].map((is_directory) => {
    // Equal names are ordered by path, and NUL sorts before every path.
    const after = { path: `\0/${leafName(path)}`, is_directory, value: 0 };
    return rpc('list_entries', { group_id, ...directoryQuery(parentOf(path)), after });
  });
  const paths = (await Promise.all(pages)).flatMap(({ entries }) => entries.map((entry) => entry.path));
  return paths.filter((other) => twinKeyOf(other) === twinKeyOf(path));
}
