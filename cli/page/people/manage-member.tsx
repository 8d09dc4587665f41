// What the owner or an admin can do to a member: change the role, hand the group over, remove.

import { useState } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import { nameWithId } from '../../../codec/text/display-name.ts';
import { departmentInvitationsWarning, managerWarning, throughText } from '../../../codec/tracker/following-text.ts';
import { withGuestMark } from '../../../codec/tracker/guest-text.ts';
import { lastGroupSentence } from '../../render/accounts.ts';
import { plural } from '../../render/numbers.ts';
import { listOfNames } from '../../render/people.ts';
import { type RpcResult, rpc } from '../api/server.ts';
import { LastCopies } from '../state/last-copies.tsx';
import { useQuery } from '../state/live.tsx';
import { groupName } from '../state/names.ts';
import { refreshGroups } from '../state/page-state.ts';
import { Button, QuietButton } from '../widgets/buttons.tsx';
import { Dialog, DialogButton } from '../widgets/dialog.tsx';
import { FooterForm } from '../widgets/form.tsx';
import { attempt, showErrorNotice } from '../widgets/notices.tsx';
import { type Role, RoleSelect } from './add-member.tsx';

const INVITATIONS_MS = 5_000;

interface ManageProps {
  readonly groupId: Id;
  readonly member: RpcResult<'list_members'>['members'][number];
  /** Whether the user is the owner, and not only an admin. */
  readonly isOwner: boolean;
  readonly onDone: () => Promise<void>;
}

/** Opens the dialog that manages a member. Its actions are hard to undo, so they take this extra click. */
export function ManageButton(props: ManageProps) {
  return (
    <DialogButton text="Manage" label={`Manage ${nameWithId(props.member.user_id, props.member.display_name)}`}>
      {(close) => <ManageDialog {...props} onClose={close} />}
    </DialogButton>
  );
}

function ManageDialog({ groupId, member, isOwner, onDone, onClose }: ManageProps & { readonly onClose: () => void }) {
  const { user_id } = member;
  const name = member.display_name ?? user_id;
  const ofMember = { group_id: groupId, user_id };
  const { data } = useQuery('list_invitations', { group_id: groupId }, INVITATIONS_MS);
  const codes = data?.invitations.length ?? 0;
  const current = member.role ?? 'member';
  const [role, setRole] = useState<Role | 'owner'>(current);

  const act = async (method: 'remove_member' | 'transfer_ownership', done: string) => {
    const send = async () => {
      const answered: Partial<RpcResult<'remove_member'>> = await rpc(method, ofMember);
      // This kind of notice stays until it is closed.
      if ('was_last_group' in answered) showErrorNotice(lastGroupSentence(user_id));
      const revoked = answered.revoked_invitations?.length;
      if (revoked) showErrorNotice(`Revoked ${plural(revoked, 'invitation')} that ${name} had used.`);
      if (answered.manages) showErrorNotice(managerWarning(name, answered.manages, groupName));
      if (answered.still_in) showErrorNotice(`${name} is still in ${listOfNames(answered.still_in.map(groupName))}.`);
    };
    if (!(await attempt(send, done))) return;
    onClose();
    await Promise.all([onDone(), refreshGroups()]);
  };

  const changeRole = async () => {
    if (role === 'owner') return act('transfer_ownership', `${name} owns ${groupName(groupId)} now.`);
    const change = () => (role === 'admin' ? rpc('make_admin', ofMember) : rpc('change_role', { ...ofMember, role }));
    if (await attempt(change, `${name} is ${role === 'admin' ? 'an' : 'a'} ${role} now.`)) onClose();
    await onDone();
  };

  const keep = async () => {
    if (await attempt(() => rpc('keep_member', { ...ofMember, role: 'member' }), `${name} is a direct member now.`))
      onClose();
    await onDone();
  };

  return (
    <Dialog title={withGuestMark(nameWithId(user_id, member.display_name), member.guest)} onClose={onClose}>
      <FooterForm
        action={role === 'owner' ? `Make ${name} the owner` : 'Change role'}
        disabled={role === current}
        onSubmit={changeRole}
      >
        <RoleSelect
          value={role}
          onChange={setRole}
          offersOwner={isOwner && !member.guest}
          offersAdmin={!member.guest}
        />
        {role === 'owner' && (
          <p>A group has only one owner. If you hand {groupName(groupId)} over, you become an ordinary member.</p>
        )}
      </FooterForm>
      {member.via && (
        <>
          <p>
            {name} is here {throughText(member.via, groupName)}, and is removed from this group after leaving{' '}
            {member.via.length === 1 ? 'that department' : 'all of those departments'}. To let {name} stay in that case,
            make them a direct member.
          </p>
          <footer>
            <QuietButton text="Make direct" onClick={keep} />
          </footer>
        </>
      )}
      <p>
        If you remove {name}, the group loses the files that only they have. Their links in this group stop working.
        {codes > 0 &&
          ` This group has ${plural(codes, 'open invitation')}. The removal ends only an invitation that ${name} has used. With any other, ${name} could join again under a new name. Revoke any that ${name} may have seen.`}
      </p>
      {data?.department_invitations && <p>{departmentInvitationsWarning(data.department_invitations)}</p>}
      <LastCopies groupId={groupId} userId={user_id}>
        <footer>
          <Button
            text={`Remove ${name}`}
            class="danger-button"
            onClick={() => act('remove_member', `Removed ${name}.`)}
          />
        </footer>
      </LastCopies>
    </Dialog>
  );
}
