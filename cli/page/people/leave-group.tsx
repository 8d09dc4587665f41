// Leaving a group. The dialog first says what is lost: the user's last copies, or with the last member the whole group.
import type { Id } from '../../../codec/ids.ts';
import { lastMemberSentence } from '../../../codec/tracker/loss-text.ts';
import { plural } from '../../render/numbers.ts';
import { type RpcResult, rpc } from '../api/server.ts';
import { LastCopies } from '../state/last-copies.tsx';
import { Loading, useQuery } from '../state/live.tsx';
import { groupName, personLabel } from '../state/names.ts';
import { isArchived, navigate, refreshGroups, userId } from '../state/page-state.ts';
import { Button, QuietButton } from '../widgets/buttons.tsx';
import { Dialog, DialogButton } from '../widgets/dialog.tsx';
import { attempt } from '../widgets/notices.tsx';
import { setArchived } from './archiving.tsx';

const OWNER_MS = 3_000;

interface LeaveProps {
  readonly groupId: Id;
  readonly isOwner: boolean;
  readonly group: RpcResult<'list_members'>;
}

export function LeaveButton(props: LeaveProps) {
  return <DialogButton text="Leave group">{(close) => <LeaveDialog {...props} onClose={close} />}</DialogButton>;
}

function LeaveDialog({ groupId, isOwner, group, onClose }: LeaveProps & { readonly onClose: () => void }) {
  const isLastMember = group.members.length === 1;
  const handsOver = isOwner && !isLastMember;
  const { data: nextOwner, problem } = useQuery('find_next_owner', handsOver ? { group_id: groupId } : null, OWNER_MS);
  const leave = async (): Promise<void> => {
    onClose();
    const done = `You left ${groupName(groupId)}.${isLastMember ? ' The group has ended.' : ''}`;
    if (!(await attempt(() => rpc('leave_group', { group_id: groupId, yes: true }), done))) return;
    await refreshGroups();
    navigate();
  };
  const archive = (): Promise<void> => {
    onClose();
    return setArchived(groupId, true);
  };

  if (handsOver && !nextOwner?.user_id) {
    return (
      <Dialog title="Leave group" onClose={onClose}>
        {nextOwner === null ? (
          <Loading problem={problem} />
        ) : (
          <p>
            {groupName(groupId)} needs a new owner before you leave, and a reader or a guest never becomes the owner
            automatically. To hand the group over, choose Manage beside a member. To end the group, first remove
            everybody else.
          </p>
        )}
        <footer>
          <QuietButton text="Go back" onClick={onClose} />
        </footer>
      </Dialog>
    );
  }
  return (
    <Dialog title="Leave group" onClose={onClose}>
      {isLastMember ? (
        <p class="loss">
          {lastMemberSentence(groupName(groupId))}
          {group.stored === 'on' && ' The server’s copy stays until its operator deletes it.'}
        </p>
      ) : (
        <p>Leave {groupName(groupId)}? The group will lose any files that only you have.</p>
      )}
      {handsOver && nextOwner?.user_id && (
        <p>
          <b>{personLabel(nextOwner.user_id)} becomes its owner.</b> To choose somebody else, go back and hand the group
          over first.
        </p>
      )}
      <LastCopies groupId={groupId} userId={userId.value} {...(isLastMember && { sentence: endingFilesSentence })}>
        <footer>
          <QuietButton text="Go back" onClick={onClose} />
          {isLastMember && !isArchived(groupId) && <Button text="Archive instead" onClick={archive} />}
          <Button
            text={isLastMember ? 'Leave group and end it' : 'Leave group'}
            class="danger-button"
            onClick={leave}
          />
        </footer>
      </LastCopies>
    </Dialog>
  );
}

function endingFilesSentence(count: number): string {
  return `The group has ${plural(count, 'file')}. Download what you still need first.`;
}
