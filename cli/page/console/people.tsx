// Every account, and the invitation for somebody new.
import { useState } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import { INVITATION_GROUPS_MAX } from '../../../codec/limits.ts';
import type { Person } from '../../../codec/tracker/operator-rpc.ts';
import { plural } from '../../render/numbers.ts';
import { listOfNames } from '../../render/people.ts';
import { rpc } from '../api/server.ts';
import { CreatedInvitation, INVITATION_TTL_MS } from '../people/invite.tsx';
import { groupLabel } from '../state/names.ts';
import { hrefTo } from '../state/page-state.ts';
import { formatWhen } from '../widgets/when.ts';
import { ActionButton, ActionDialog } from './action.tsx';
import { GroupCheckboxes } from './group-checkboxes.tsx';
import { Details, PagedList, SearchField } from './pages.tsx';

export function PeopleTab() {
  const [typed, setTyped] = useState('');
  const part = typed.trim();
  const load = async (after: string | null) => {
    const { people, next } = await rpc('operator_people', { after, part });
    return { rows: people, next };
  };
  return (
    <>
      <div class="filters">
        <SearchField text="Find a person" value={typed} onInput={setTyped} />
        <ActionButton text="Invite" isMain>
          <InviteDialog />
        </ActionButton>
      </div>
      <PagedList query={part} load={load} empty="Nobody matches your search.">
        {(person) => (
          <li key={person.user_id}>
            <a class="name" href={hrefTo('server', 'people', person.user_id)}>
              {person.display_name ?? person.user_id}
              <Details parts={detailsOf(person)} />
            </a>
            {person.suspended_at !== null && <span class="mark">Suspended</span>}
          </li>
        )}
      </PagedList>
    </>
  );
}

/** Returns the phrases shown with a person's name: role, group count, authenticator app and when last seen. */
export function detailsOf({
  user_id,
  display_name,
  operator,
  app,
  app_counts,
  groups,
  last_seen,
}: Person): (string | false)[] {
  return [
    display_name !== null && user_id,
    operator && 'operator',
    groups.length === 0 ? 'no group' : plural(groups.length, 'group'),
    app_counts === false
      ? 'must set up the authenticator app again to act as an operator'
      : app
        ? 'has an authenticator app'
        : 'no authenticator app',
    last_seen === null ? 'never seen' : `last seen ${formatWhen(last_seen)}`,
  ];
}

function InviteDialog() {
  const [chosen, setChosen] = useState<readonly string[]>([]);
  const toggle = (id: Id) => setChosen(chosen.includes(id) ? chosen.filter((other) => other !== id) : [...chosen, id]);
  const run = async (code: { otp?: string }) => {
    const [group_id = null, ...further_groups] = chosen;
    const groups = { group_id, ...(further_groups.length > 0 && { further_groups }) };
    const made = await rpc('operator_invite', { ...groups, uses: 1, life_ms: INVITATION_TTL_MS, ...code });
    return { shown: <CreatedInvitation made={made} /> };
  };
  const ticks = (
    <GroupCheckboxes legend="Their groups" ticked={chosen} tickedMax={INVITATION_GROUPS_MAX} onToggle={toggle} />
  );
  return (
    <ActionDialog title="Invite somebody new" action="Make invitation" fields={ticks} run={run}>
      {() => (
        <p>
          One person can create an account with this invitation,{' '}
          {chosen.length === 0
            ? 'but will not be in any group yet.'
            : `and can then open and change all files of ${listOfNames(chosen.map(groupLabel))}.`}
        </p>
      )}
    </ActionDialog>
  );
}
