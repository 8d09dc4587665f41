// The dialogs with which an operator makes any group follow another, and stops that.

import { useState } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import type { Followed } from '../../../codec/tracker/following-api.ts';
import { rpc } from '../api/server.ts';
import { RoleSelect } from '../people/add-member.tsx';
import {
  FollowPreview,
  followedSentence,
  StayCheckbox,
  showsLoss,
  UnfollowPreview,
  unfollowedSentence,
} from '../people/following.tsx';
import { groupLabel, groupName } from '../state/names.ts';
import { groups } from '../state/page-state.ts';
import { Select } from '../widgets/fields.tsx';
import { ActionButton, ActionDialog } from './action.tsx';

export function OperatorFollowDialog({ groupId, follows }: { groupId: Id; follows: readonly Followed[] }) {
  const [from, setFrom] = useState('');
  const [role, setRole] = useState<'member' | 'reader'>('member');
  const others = (groups.value ?? []).flatMap(({ group_id }) => (group_id === groupId ? [] : group_id));
  const request = { group_id: groupId, from, role, except: [], as_operator: true };
  const fields = (
    <>
      {follows.map(
        ({ group_id: id }) =>
          id && (
            <ActionButton
              key={id}
              text={`Stop following ${groupName(id)}`}
              dialog={<OperatorUnfollowDialog groupId={groupId} from={id} />}
            />
          ),
      )}
      <Select
        text="Department"
        required
        value={from}
        options={[['', 'Choose a group'], ...others.map((id) => [id, groupLabel(id)] as const)]}
        onChange={setFrom}
      />
      <RoleSelect value={role} onChange={setRole} offersAdmin={false} />
    </>
  );
  return (
    <ActionDialog
      title={`Make ${groupLabel(groupId)} follow a department`}
      action="Follow"
      fields={fields}
      preview={async () => from !== '' && (await rpc('follow_group', { ...request, dry_run: true }))}
      previewKey={`${from} ${role}`}
      run={async (code) => {
        await rpc('follow_group', { ...request, yes: true, ...code });
        return followedSentence(request);
      }}
    >
      {(plan) =>
        plan ? (
          <FollowPreview following={request} plan={plan} />
        ) : (
          <p>
            Everybody in the department joins this group, including people who come later. Whoever leaves the department
            is removed from this group.
          </p>
        )
      }
    </ActionDialog>
  );
}

function OperatorUnfollowDialog({ groupId, from }: { groupId: Id; from: Id }) {
  const [stay, setStay] = useState(false);
  const request = { group_id: groupId, from, stay, as_operator: true };
  return (
    <ActionDialog
      title={`Stop ${groupLabel(groupId)} from following ${groupLabel(from)}`}
      action="Stop following"
      isDanger={!stay}
      fields={<StayCheckbox checked={stay} onChange={setStay} />}
      preview={() => rpc('unfollow_group', { ...request, dry_run: true })}
      previewKey={`${stay}`}
      run={async (code, plan) => {
        await rpc('unfollow_group', { ...request, yes: showsLoss(plan), ...code });
        return unfollowedSentence(request);
      }}
    >
      {(plan) => <UnfollowPreview plan={plan} />}
    </ActionDialog>
  );
}
