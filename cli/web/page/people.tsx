// The members of a group, people who ask to join it, and invitations that still work.
import { useState } from 'preact/hooks';
import { plural } from '../../render/numbers.ts';
import { ConfirmButton, Dialog } from './dialog.tsx';
import { Edits } from './edits.tsx';
import { Icon } from './icons.tsx';
import { InviteButton } from './invite.tsx';
import { Loading, useAnswer } from './live.tsx';
import { attempt } from './notices.tsx';
import { ask } from './server.ts';
import { Some } from './some.tsx';
import { go, refreshGroups, userId } from './store.ts';
import { formatWhen } from './when.ts';

const PEOPLE_MS = 3_000;
type Member = Awaited<ReturnType<typeof ask<'list_members'>>>['members'][number];

export function PeopleView({ groupId, isOwner }: { groupId: string; isOwner: boolean }) {
  const ref = { group_id: groupId };
  const { answer, problem, refresh } = useAnswer('list_members', ref, PEOPLE_MS);
  const leave = async () => {
    if (!(await attempt(() => ask('leave_group', ref), `You left ${groupId}.`))) return;
    await refreshGroups();
    go();
  };
  if (answer === null) return <Loading problem={problem} />;
  return (
    <div class="people">
      {isOwner && <Requests groupId={groupId} onDecided={refresh} />}
      <div class="head">
        <h2>Members</h2>
        {isOwner && <InviteButton groupId={groupId} />}
      </div>
      <Some rows={answer.members}>
        {(member) => (
          <li key={member.user_id}>
            <Face name={member.user_id} isOnline={member.online} />
            <span class="name">
              {member.user_id}
              {member.user_id === userId.value && <span class="quiet"> (you)</span>}
            </span>
            <span class="quiet">
              {[member.owner && 'owner', member.role === 'reader' && 'reader', member.online ? 'online' : 'offline']
                .filter(Boolean)
                .join(', ')}
            </span>
            {isOwner && member.user_id !== userId.value && (
              <ManageButton groupId={groupId} member={member} onDone={refresh} />
            )}
          </li>
        )}
      </Some>
      <Edits groupId={groupId} isOwner={isOwner} everyone={answer.everyone_edits === true} onChanged={refresh} />
      {isOwner && <Invitations groupId={groupId} />}
      <ConfirmButton
        action="Leave group"
        question={`Leave ${groupId}? What you share there is no longer available to the others.`}
        onYes={leave}
      />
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
        {({ user_id }) => (
          <li key={user_id} class="request">
            <Face name={user_id} />
            <span class="name">{user_id}</span>
            <button
              type="button"
              class="quiet-button"
              aria-label={`Reject ${user_id}`}
              onClick={() => decide('reject_request', user_id, `Rejected ${user_id}.`)}
            >
              Reject
            </button>
            <button
              type="button"
              aria-label={`Accept ${user_id}`}
              onClick={() => decide('accept_request', user_id, `${user_id} is a member now.`)}
            >
              Accept
            </button>
          </li>
        )}
      </Some>
    </>
  );
}

/** An owner's actions on a member are hard to undo, so they take a second click. */
function ManageButton({ groupId, member, onDone }: { groupId: string; member: Member; onDone: () => Promise<void> }) {
  const [isOpen, setIsOpen] = useState(false);
  const { user_id } = member;
  const changeRole = (role: 'member' | 'reader') =>
    attempt(() => ask('change_role', { group_id: groupId, user_id, role }), `${user_id} is a ${role} now.`).then(
      onDone,
    );
  const act = async (method: 'remove_member' | 'transfer_ownership', done: string) => {
    if (!(await attempt(() => ask(method, { group_id: groupId, user_id }), done))) return;
    setIsOpen(false);
    await Promise.all([onDone(), refreshGroups()]);
  };
  return (
    <>
      <button type="button" class="quiet-button" aria-label={`Manage ${user_id}`} onClick={() => setIsOpen(true)}>
        Manage
      </button>
      {isOpen && (
        <Dialog title={user_id} onClose={() => setIsOpen(false)}>
          <label class="check">
            <input
              type="checkbox"
              checked={member.role !== 'reader'}
              onChange={({ currentTarget }) => changeRole(currentTarget.checked ? 'member' : 'reader')}
            />
            {user_id} may add and change files
          </label>
          <p>The owner of {groupId} decides who is in it. There is one: you would be a member as the others.</p>
          <footer>
            <button
              type="button"
              class="quiet-button"
              onClick={() => act('transfer_ownership', `${user_id} owns ${groupId} now.`)}
            >
              Make {user_id} the owner
            </button>
          </footer>
          <p>
            Files that only {user_id} shares leave the group with {user_id}.
          </p>
          <footer>
            <button type="button" class="danger-button" onClick={() => act('remove_member', `Removed ${user_id}.`)}>
              Remove {user_id}
            </button>
          </footer>
        </Dialog>
      )}
    </>
  );
}

function Invitations({ groupId }: { groupId: string }) {
  const { answer, refresh } = useAnswer('list_invitations', { group_id: groupId }, PEOPLE_MS);
  if (answer === null || answer.invitations.length === 0) return null;
  const revoke = (invitation_id: string) =>
    attempt(() => ask('revoke_invitation', { invitation_id }), 'This invitation no longer works.').then(refresh);
  return (
    <>
      <h2>Invitations that still work</h2>
      <Some rows={answer.invitations}>
        {({ invitation_id, user_id, uses_left, expires_at }) => (
          <li key={invitation_id}>
            <Icon name="people" />
            <span class="name">
              {plural(uses_left, 'person', 'people')} can use it
              <span class="quiet">
                By {user_id}, until {formatWhen(expires_at)}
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

function Face({ name, isOnline = false }: { name: string; isOnline?: boolean }) {
  return (
    <span class={isOnline ? 'face is-online' : 'face'} aria-hidden="true">
      {name.slice(0, 1).toUpperCase()}
    </span>
  );
}
