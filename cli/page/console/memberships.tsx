// The dialogs that add a person to any group, take one out, change a group's owner, or make a person a guest.

import { useState } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import { alsoLines, managerWarning } from '../../../codec/tracker/following-text.ts';
import { guestChangeLine } from '../../../codec/tracker/guest-text.ts';
import { countOnlyCopies } from '../../../codec/tracker/losses.ts';
import { listOfNames } from '../../render/people.ts';
import { type RpcResult, rpc } from '../api/server.ts';
import { type Role, RoleSelect } from '../people/add-member.tsx';
import { GuestNotice } from '../people/guests.tsx';
import { groupLabel, groupName, isGuestPerson, personLabel, personName, refreshNames } from '../state/names.ts';
import { userId } from '../state/page-state.ts';
import { Effects } from '../widgets/effects.tsx';
import { PersonSelect } from './accounts.tsx';
import { ActionDialog } from './action.tsx';
import { countSentence, InvitationPreview, OnlyCopies } from './effects.tsx';

interface Membership {
  readonly groupId: Id;
  readonly id: Id;
}

export function AddToGroupDialog({ groupId, id }: Membership) {
  const [role, setRole] = useState<Role>('member');
  const run = async (code: { otp?: string }) => {
    await rpc('operator_add_member', { group_id: groupId, user_id: id, role, ...code });
    return `Added ${personName(id)} to ${groupName(groupId)}.`;
  };

  return (
    <ActionDialog
      title={`Add ${personLabel(id)} to ${groupLabel(groupId)}`}
      action="Add"
      fields={
        <>
          <RoleSelect value={role} onChange={setRole} offersAdmin={!isGuestPerson(id)} />
          {isGuestPerson(id) && <GuestNotice groupIds={[groupId]} />}
        </>
      }
      run={run}
    >
      <p>
        {id === userId.value ? 'You' : personName(id)} can then open all of its files and their earlier versions. This
        is recorded in the group’s History and in the audit trail.
      </p>
    </ActionDialog>
  );
}

export function RemoveFromGroupDialog({ groupId, id }: Membership) {
  const member = { group_id: groupId, user_id: id };
  const name = personName(id);
  return (
    <ActionDialog
      title={`Remove ${personLabel(id)} from ${groupLabel(groupId)}`}
      action="Remove"
      isDanger
      preview={() => rpc('operator_remove_member', { ...member, dry_run: true })}
      run={async (code, plan) => {
        await rpc('operator_remove_member', { ...member, yes: countOnlyCopies(plan) > 0, ...code });
        return `Removed ${name} from ${groupName(groupId)}.`;
      }}
    >
      {(plan) => (
        <>
          <p>{name} will lose access to this group. Files that are already on their computers stay there.</p>
          <Effects
            lines={[
              countSentence(plan.ended_links, 'link', ['that they made stops working', 'that they made stop working']),
              ...alsoLines(plan, groupName),
              plan.manages !== undefined && managerWarning(name, plan.manages, groupName),
              plan.still_in.length > 0
                ? `They stay a member of ${listOfNames(plan.still_in.map(groupName))}.`
                : 'They keep their account, but are no longer in any group.',
            ]}
          />
          <OnlyCopies copies={plan} consequence="and will be lost" />
          <InvitationPreview name={name} plan={plan} />
        </>
      )}
    </ActionDialog>
  );
}

/**
 * The dialog that changes a group's owner.
 * @param isLeaving the operator tried to remove the owner, which needs another owner first.
 */
export function OwnerDialog({ groupId, owner, isLeaving = false }: { groupId: Id; owner: Id; isLeaving?: boolean }) {
  const [chosen, setChosen] = useState('');
  const run = async (code: { otp?: string }) => {
    await rpc('operator_add_member', { group_id: groupId, user_id: chosen, role: 'owner', ...code });
    return `${personName(chosen)} owns ${groupName(groupId)} now.`;
  };
  const fields = (
    <>
      {isLeaving && <p>{personName(owner)} owns this group, so it needs another owner first.</p>}
      <PersonSelect text="New owner" except={owner} value={chosen} onChange={setChosen} />
    </>
  );
  return (
    <ActionDialog title={`Change the owner of ${groupLabel(groupId)}`} action="Change owner" fields={fields} run={run}>
      <p>
        {chosen ? personLabel(chosen) : 'The new owner'} can then open all of its files, and decide who is in it.{' '}
        {personName(owner)} stays a member.
      </p>
    </ActionDialog>
  );
}

/** The dialog that makes an account a guest, or with `on` false a full account. */
export function GuestDialog({ id, on }: { id: Id; on: boolean }) {
  const preview = () => rpc('operator_guest', { user_id: id, on, dry_run: true });
  const run = async (code: { otp?: string }, plan: RpcResult<'operator_guest'>) => {
    await rpc('operator_guest', { user_id: id, on, yes: countOnlyCopies(plan) > 0, ...code });
    await refreshNames();
    return guestChangeLine(personName(id), on);
  };
  const title = on ? `Make ${personLabel(id)} a guest` : `Give ${personLabel(id)} a full account`;
  return (
    <ActionDialog title={title} action={on ? 'Make guest' : 'Give full account'} preview={preview} run={run}>
      {(plan) => (
        <>
          <p>
            {on
              ? `${personName(id)} will see only their own groups. Their links, invitations and requests to join end. If they have used an invitation that was not for guests, that invitation ends too.`
              : `${personName(id)} will see the name of every group, and can create groups, links and invitations.`}
          </p>
          <Effects lines={alsoLines(plan, groupName)} />
          <OnlyCopies copies={plan} consequence="and will be lost" />
        </>
      )}
    </ActionDialog>
  );
}
