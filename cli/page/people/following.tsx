// What a group follows, and the previews with which its owner or an operator starts and stops following.

import { useState } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import type { FollowPlan, UnfollowPlan } from '../../../codec/tracker/following-rpc.ts';
import { followedText, followingLines, followWarnings, unfollowLines } from '../../../codec/tracker/following-text.ts';
import { lossSections } from '../../../codec/tracker/loss-text.ts';
import { type RpcResult, rpc } from '../api/server.ts';
import { LossList } from '../state/last-copies.tsx';
import { Loading, useRequest } from '../state/live.tsx';
import { groupName } from '../state/names.ts';
import { refreshGroups } from '../state/page-state.ts';
import { CardList } from '../widgets/card-list.tsx';
import { DialogButton, FormDialog } from '../widgets/dialog.tsx';
import { Effects, Paragraphs } from '../widgets/effects.tsx';
import { Checkbox } from '../widgets/fields.tsx';
import { showNotice } from '../widgets/notices.tsx';

interface FollowingKey {
  readonly group_id: Id;
  readonly from: Id;
}

interface FollowingProps {
  readonly groupId: Id;
  readonly group: RpcResult<'list_members'>;
  readonly isOwner: boolean;
  readonly onChanged: () => Promise<void>;
}

/** Lists a group's departments, the groups that follow it, and the people whom it excludes. */
export function Following({ groupId, group, isOwner, onChanged }: FollowingProps) {
  const { follows, followed_by, excluded } = group;
  return (
    <>
      {follows && <h2>This group follows</h2>}
      {follows && (
        <CardList rows={follows}>
          {(followed) => {
            const from = followed.group_id;
            return (
              <li key={from ?? followed.value} class="request">
                <span class="name">{followedText(followed, groupName)}</span>
                {isOwner && from && (
                  <DialogButton text="Stop following" label={`Stop following ${groupName(from)}`}>
                    {(close) => (
                      <UnfollowDialog following={{ group_id: groupId, from }} onDone={onChanged} onClose={close} />
                    )}
                  </DialogButton>
                )}
              </li>
            );
          }}
        </CardList>
      )}
      <Paragraphs class="quiet" lines={followingLines({ followed_by, excluded }, groupName)} />
    </>
  );
}

interface UnfollowProps {
  readonly following: FollowingKey;
  readonly onDone: () => Promise<void>;
  readonly onClose: () => void;
}

function UnfollowDialog({ following, onDone, onClose }: UnfollowProps) {
  const [stay, setStay] = useState(false);
  const { data: plan, problem } = useRequest(() => rpc('unfollow_group', { ...following, stay, dry_run: true }), stay);
  const stop = async () => {
    await rpc('unfollow_group', { ...following, stay, yes: showsLoss(plan!) });
    showNotice(unfollowedSentence(following));
    onClose();
    await Promise.all([onDone(), refreshGroups()]);
  };
  return (
    <FormDialog
      title={`Stop following ${groupName(following.from)}`}
      action="Stop following"
      disabled={plan === null}
      onSubmit={stop}
      onClose={onClose}
    >
      <StayCheckbox checked={stay} onChange={setStay} />
      {plan === null ? <Loading problem={problem} /> : <UnfollowPreview plan={plan} />}
    </FormDialog>
  );
}

export function StayCheckbox(props: { checked: boolean; onChange: (checked: boolean) => void }) {
  return <Checkbox text="Its people stay, as direct members" {...props} />;
}

export function FollowPreview({ following, plan }: { following: FollowingKey; plan: FollowPlan }) {
  return <Effects lines={followWarnings(plan, following, groupName)} />;
}

export function UnfollowPreview({ plan }: { plan: UnfollowPlan }) {
  const lines = unfollowLines(plan);
  return (
    <>
      <Effects lines={lines.length > 0 ? lines : ['No membership changes.']} />
      <LossList preview={plan} sentence={undefined} />
    </>
  );
}

/** Reports whether the preview has named a loss, which the user accepts by going ahead. */
export function showsLoss(plan: UnfollowPlan): boolean {
  return lossSections(plan).length > 0;
}

export function followedSentence({ group_id, from }: FollowingKey): string {
  return `${groupName(group_id)} follows ${groupName(from)} now.`;
}

export function unfollowedSentence({ group_id, from }: FollowingKey): string {
  return `${groupName(group_id)} no longer follows ${groupName(from)}.`;
}
