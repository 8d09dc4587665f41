// The parts of a preview that several actions share.
import type { LeavingPlan } from '../../../codec/tracker/operator-rpc.ts';
import { plural } from '../../render/numbers.ts';
import { groupName } from '../state/names.ts';

const LISTED_MAX = 10;

type Copies = Pick<LeavingPlan, 'only_copies' | 'unnamed'>;

/** Lists the consequences of an action in its preview, skipping lines that are `false`. */
export function Effects({ lines }: { lines: readonly (string | false)[] }) {
  const shown = lines.filter((line) => line !== false);
  if (shown.length === 0) return null;
  return (
    <ul class="effects">
      {shown.map((line) => (
        <li key={line}>{line}</li>
      ))}
    </ul>
  );
}

/** Formats a count as a sentence: "1 link ends.", "2 links end.", or false for 0. @param verbs singular and plural. */
export function countSentence(count: number, noun: string, verbs: readonly [string, string]): string | false {
  return count > 0 && `${plural(count, noun)} ${verbs[count === 1 ? 0 : 1]}.`;
}

/** Counts the versions whose only copy an action would lose, including those that are not listed. */
export function countCopies({ only_copies, unnamed = 0 }: Copies): number {
  return only_copies.length + unnamed;
}

/**
 * Warns of files that have no other copy, naming only those in the operator's own groups.
 * @param consequence completes "1 file is on no other computer".
 */
export function OnlyCopies({ copies, consequence }: { copies: Copies; consequence: string }) {
  const count = countCopies(copies);
  if (count === 0) return null;
  const named = copies.only_copies.slice(0, LISTED_MAX);
  return (
    <div class="loss">
      <p>
        <b>
          {plural(count, 'file')} {count === 1 ? 'is' : 'are'} on no other computer, {consequence}.
        </b>
      </p>
      <Effects
        lines={[
          ...named.map(({ group_id, path }) => `${groupName(group_id)}: ${path}`),
          named.length > 0 && count > named.length && `and ${count - named.length} more`,
        ]}
      />
    </div>
  );
}

/** Warns that an action logs out the server's own daemon, if it does. */
export function ServerLogout({ plan }: { plan: { readonly logs_out_server: boolean } }) {
  if (!plan.logs_out_server) return null;
  return (
    <p class="loss">
      <b>This person is logged in on the server itself.</b> Their folders there stop syncing until somebody logs in on
      the server again.
    </p>
  );
}
