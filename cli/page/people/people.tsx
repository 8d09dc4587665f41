// The members of a group, people who ask to join it, and invitations that still work.

import { nameWithId } from '../../../codec/text/display-name.ts';
import { plural } from '../../render/numbers.ts';
import { groupIdsOf, listOfNames } from '../../render/people.ts';
import { ask } from '../api/server.ts';
import { Edits } from '../files/edits.tsx';
import { LastCopies } from '../state/last-copies.tsx';
import { Loading, useAnswer } from '../state/live.tsx';
import { groupLabel, groupName, personLabel } from '../state/names.ts';
import { go, refreshGroups, userId } from '../state/store.ts';
import { ConfirmButton } from '../widgets/dialog.tsx';
import { Icon } from '../widgets/icons.tsx';
import { attempt } from '../widgets/notices.tsx';
import { Some } from '../widgets/some.tsx';
import { formatWhen } from '../widgets/when.ts';
import { AddMemberButton } from './add-member.tsx';
import { Computers } from './computers.tsx';
import { NameButton } from './display-name.tsx';
import { InviteButton } from './invite.tsx';
import { ManageButton } from './manage-member.tsx';

const PEOPLE_MS = 3_000;

export function PeopleView({ groupId, isManager }: { groupId: string; isManager: boolean }) {
  const ref = { group_id: groupId };
  const { answer, problem, refresh } = useAnswer('list_members', ref, PEOPLE_MS);
  const leave = async () => {
    if (!(await attempt(() => ask('leave_group', ref), `You left ${groupName(groupId)}.`))) return;
    await refreshGroups();
    go();
  };
  if (answer === null) return <Loading problem={problem} />;
  const isOwner = answer.members.some(({ user_id, owner }) => owner && user_id === userId.value);
  const managers = answer.members.flatMap(({ user_id, owner, role }) => (owner || role === 'admin' ? user_id : []));
  const mayManage = (user: string): boolean =>
    isManager && user !== userId.value && (isOwner || !managers.includes(user));
  return (
    <div class="people">
      {isManager && <Requests groupId={groupId} onDecided={refresh} />}
      <div class="head">
        <h2>Members</h2>
        {isManager && (
          <AddMemberButton
            groupId={groupId}
            memberIds={answer.members.map(({ user_id }) => user_id)}
            onAdded={refresh}
          />
        )}
        {isManager && <InviteButton groupId={groupId} />}
      </div>
      <Some rows={answer.members}>
        {(member) => (
          <li key={member.user_id}>
            <Face name={member.display_name ?? member.user_id} isOnline={member.online} />
            <span class="name">
              {member.display_name ?? member.user_id}
              {member.user_id === userId.value && ' (you)'}
              <span class="quiet">
                {member.display_name && `${member.user_id} · `}
                {[
                  member.owner ? 'owner' : member.role !== 'member' && member.role,
                  member.online ? 'online' : 'offline',
                ]
                  .filter(Boolean)
                  .join(', ')}
              </span>
            </span>
            {mayManage(member.user_id) && (
              <ManageButton groupId={groupId} member={member} isOwner={isOwner} onDone={refresh} />
            )}
          </li>
        )}
      </Some>
      <Edits groupId={groupId} isManager={isManager} everyone={answer.everyone_edits === true} onChanged={refresh} />
      {isManager && <Invitations groupId={groupId} />}
      <Computers groupId={groupId} mayRetire={mayManage} />
      <div class="group-actions">
        {isManager && <NameButton of={{ kind: 'group', id: groupId }} text="Rename group" />}
        <ConfirmButton
          action="Leave group"
          question={`Leave ${groupLabel(groupId)}? The group will lose any files that only you have.`}
          onYes={leave}
        >
          <LastCopies groupId={groupId} userId={userId.value} />
        </ConfirmButton>
      </div>
    </div>
  );
}

function Requests({ groupId, onDecided }: { groupId: string; onDecided: () => Promise<void> }) {
  const { answer, refresh } = useAnswer('list_requests', { group_id: groupId }, PEOPLE_MS);
  if (answer === null || answer.requests.length === 0) return null;
  const decide = (method: 'accept_request' | 'reject_request', user_id: string, done: string) =>
    attempt(() => ask(method, { group_id: groupId, user_id }), done).then(() =>
      Promise.all([refresh(), onDecided(), refreshGroups()]),
    );
  return (
    <>
      <h2>Asking to join</h2>
      <Some rows={answer.requests}>
        {({ user_id, display_name }) => (
          <li key={user_id} class="request">
            <Face name={display_name ?? user_id} />
            <span class="name">
              {display_name ?? user_id}
              {display_name && <span class="quiet">{user_id}</span>}
            </span>
            <button
              type="button"
              class="quiet-button"
              aria-label={`Reject ${nameWithId(user_id, display_name)}`}
              onClick={() => decide('reject_request', user_id, `Rejected ${display_name ?? user_id}.`)}
            >
              Reject
            </button>
            <button
              type="button"
              aria-label={`Accept ${nameWithId(user_id, display_name)}`}
              onClick={() => decide('accept_request', user_id, `${display_name ?? user_id} is a member now.`)}
            >
              Accept
            </button>
          </li>
        )}
      </Some>
    </>
  );
}

/** Lists a group's valid invitations, or the user's own if `groupId` is null. */
export function Invitations({ groupId }: { groupId: string | null }) {
  const { answer, refresh } = useAnswer('list_invitations', { group_id: groupId }, PEOPLE_MS);
  if (answer === null || answer.invitations.length === 0) return null;
  const revoke = (invitation_id: string) =>
    attempt(() => ask('revoke_invitation', { invitation_id }), 'This invitation no longer works.').then(refresh);
  return (
    <>
      <h2>Invitations that still work</h2>
      <Some rows={answer.invitations}>
        {({ invitation_id, uses_left, expires_at, ...invitation }) => (
          <li key={invitation_id}>
            <Icon name="people" />
            <span class="name">
              {plural(uses_left, 'person', 'people')} can use it{invitation.reader && ' to join as a reader'}
              <span class="quiet">
                {describeInvitation(invitation, groupId)}, until {formatWhen(expires_at)}
              </span>
            </span>
            <button
              type="button"
              class="quiet-button"
              aria-label={`Revoke the invitation ${invitation_id}`}
              onClick={() => revoke(invitation_id)}
            >
              Revoke
            </button>
          </li>
        )}
      </Some>
    </>
  );
}

/** Describes an invitation's author or groups. @param groupId the group whose page shows it, or null. */
function describeInvitation(
  invitation: Parameters<typeof groupIdsOf>[0] & { user_id: string },
  groupId: string | null,
): string {
  const others = listOfNames(
    groupIdsOf(invitation)
      .filter((id) => id !== groupId)
      .map(groupLabel),
  );
  if (groupId === null) return others === '' ? 'To create an account' : `To join ${others}`;
  return `By ${personLabel(invitation.user_id)}${others && `, also into ${others}`}`;
}

function Face({ name, isOnline = false }: { name: string; isOnline?: boolean }) {
  return (
    <span class={isOnline ? 'face is-online' : 'face'} aria-hidden="true">
      {[...name][0]?.toUpperCase()}
    </span>
  );
}
