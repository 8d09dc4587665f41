// The members of a group, people who ask to join it, and invitations that still work.

import type { Id } from '../../../codec/ids.ts';
import { nameWithId } from '../../../codec/text/display-name.ts';
import { departmentInvitationsWarning, throughText } from '../../../codec/tracker/following-text.ts';
import { withGuestMark } from '../../../codec/tracker/guest-text.ts';
import { memberStateOf } from '../../render/people.ts';
import { rpc } from '../api/server.ts';
import { EditRightsSetting } from '../files/edits.tsx';
import { Loading, useQuery } from '../state/live.tsx';
import { groupName } from '../state/names.ts';
import { manages, refreshGroups, userId } from '../state/page-state.ts';
import { Button, QuietButton } from '../widgets/buttons.tsx';
import { CardList } from '../widgets/card-list.tsx';
import { attempt } from '../widgets/notices.tsx';
import { AddMemberButton } from './add-member.tsx';
import { Computers } from './computers.tsx';
import { NameButton } from './display-name.tsx';
import { Following } from './following.tsx';
import { InvitationList } from './invitation-list.tsx';
import { InviteButton } from './invite.tsx';
import { LeaveButton } from './leave-group.tsx';
import { ManageButton } from './manage-member.tsx';

const PEOPLE_MS = 3_000;

/** Lists a group's members, join requests and open invitations. */
export function PeopleView({ groupId }: { groupId: Id }) {
  const isManager = manages(groupId);
  const { data, problem, refresh } = useQuery('list_members', { group_id: groupId }, PEOPLE_MS);
  if (data === null) return <Loading problem={problem} />;

  const isOwner = data.members.some(({ user_id, owner }) => owner && user_id === userId.value);
  const managers = data.members.flatMap(({ user_id, owner, role }) => (owner || role === 'admin' ? user_id : []));
  const mayManage = (user: Id): boolean => isManager && user !== userId.value && (isOwner || !managers.includes(user));
  return (
    <div class="people">
      {isManager && <Requests groupId={groupId} onDecided={refresh} />}
      <div class="head">
        <h2>Members</h2>
        {isManager && (
          <AddMemberButton
            groupId={groupId}
            isOwner={isOwner}
            memberIds={data.members.map(({ user_id }) => user_id)}
            onAdded={refresh}
          />
        )}
        {isManager && <InviteButton groupId={groupId} />}
      </div>
      <CardList rows={data.members} columns={['Name', 'User name', 'Role', 'Status', '']}>
        {(member) => (
          <tr key={member.user_id}>
            <td>
              {withGuestMark(member.display_name ?? member.user_id, member.guest)}
              {member.user_id === userId.value && ' (you)'}
            </td>
            <td>{member.user_id}</td>
            <td>
              {member.owner ? 'owner' : (member.role ?? 'member')}
              {member.via && ` ${throughText(member.via, groupName)}`}
            </td>
            <td>
              <span class={member.suspended || member.lapsed ? 'mark' : undefined}>{memberStateOf(member)}</span>
            </td>
            <td class="buttons">
              {mayManage(member.user_id) && (
                <ManageButton groupId={groupId} member={member} isOwner={isOwner} onDone={refresh} />
              )}
            </td>
          </tr>
        )}
      </CardList>
      <Following groupId={groupId} group={data} isOwner={isOwner} onChanged={refresh} />
      <EditRightsSetting groupId={groupId} everyone={data.everyone_edits === true} onChanged={refresh} />
      {isManager && <Invitations groupId={groupId} />}
      <Computers groupId={groupId} mayRetire={mayManage} />
      <div class="group-actions">
        {isManager && <NameButton of={{ kind: 'group', id: groupId }} text="Rename group" />}
        <LeaveButton groupId={groupId} isOwner={isOwner} group={data} />
      </div>
    </div>
  );
}

function Requests({ groupId, onDecided }: { groupId: Id; onDecided: () => Promise<void> }) {
  const { data, refresh } = useQuery('list_requests', { group_id: groupId }, PEOPLE_MS);
  if (data === null || data.requests.length === 0) return null;

  const decide = (method: 'accept_request' | 'reject_request', user_id: Id, done: string) =>
    attempt(() => rpc(method, { group_id: groupId, user_id }), done).then(() =>
      Promise.all([refresh(), onDecided(), refreshGroups()]),
    );
  return (
    <>
      <h2>Asking to join</h2>
      <CardList rows={data.requests}>
        {({ user_id, display_name }) => (
          <li key={user_id} class="request">
            <span class="name">
              {display_name ?? user_id}
              {display_name && <span class="quiet">{user_id}</span>}
            </span>
            <QuietButton
              text="Reject"
              label={`Reject ${nameWithId(user_id, display_name)}`}
              onClick={() => decide('reject_request', user_id, `Rejected ${display_name ?? user_id}.`)}
            />
            <Button
              text="Accept"
              label={`Accept ${nameWithId(user_id, display_name)}`}
              onClick={() => decide('accept_request', user_id, `${display_name ?? user_id} is a member now.`)}
            />
          </li>
        )}
      </CardList>
    </>
  );
}

/** Lists a group's valid invitations, or the user's own if `groupId` is null. */
export function Invitations({ groupId }: { groupId: Id | null }) {
  const { data, refresh } = useQuery('list_invitations', { group_id: groupId }, PEOPLE_MS);
  if (data === null || (data.invitations.length === 0 && !data.department_invitations)) return null;
  return (
    <>
      <h2>Invitations that still work</h2>
      {data.invitations.length > 0 && <InvitationList rows={data.invitations} groupId={groupId} onRevoked={refresh} />}
      {data.department_invitations && <p>{departmentInvitationsWarning(data.department_invitations)}</p>}
    </>
  );
}
