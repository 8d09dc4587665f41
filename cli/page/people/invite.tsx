// An invitation to one or more groups, as text and as a QR code: its web address where there is a gateway, and its
// code.

import { useState } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import { INVITATION_GROUPS_MAX } from '../../../codec/limits.ts';
import { someOf } from '../../../codec/tracker/following-text.ts';
import { listOfNames } from '../../render/people.ts';
import { isGateway, type RpcResult, rpc } from '../api/server.ts';
import { useAttempt } from '../state/live.tsx';
import { groupLabel, groupName } from '../state/names.ts';
import { groups, manages } from '../state/page-state.ts';
import { Dialog, DialogButton, FormDialog } from '../widgets/dialog.tsx';
import { Checkbox, ReadOnlyField } from '../widgets/fields.tsx';
import { ShownSecret } from '../widgets/shown-secret.tsx';
import { RoleSelect } from './add-member.tsx';
import { GuestChoice } from './guests.tsx';

export const INVITATION_TTL_MS = 7 * 24 * 60 * 60_000;

export function InviteButton({ groupId }: { groupId: Id }) {
  return (
    <DialogButton text="Invite" class="">
      {(close) => <Invite groupId={groupId} onClose={close} />}
    </DialogButton>
  );
}

/** The invitation flow. The user first chooses the role, whether it is for a guest, and any further groups. */
function Invite({ groupId, onClose }: { groupId: Id; onClose: () => void }) {
  const [others] = useState(() =>
    (groups.value ?? []).map(({ group_id }) => group_id).filter((id) => id !== groupId && manages(id)),
  );
  const [further, setFurther] = useState<readonly string[]>([]);
  const [role, setRole] = useState<InviteProps['role']>('member');
  const [isGuest, setIsGuest] = useState(false);
  const [isChosen, setIsChosen] = useState(false);
  if (isChosen)
    return <InviteDialog groupId={groupId} further={further} role={role} isGuest={isGuest} onClose={onClose} />;

  const toggle = (id: Id) =>
    setFurther(further.includes(id) ? further.filter((other) => other !== id) : [...further, id]);
  const isFull = further.length + 1 >= INVITATION_GROUPS_MAX;
  return (
    <FormDialog
      title={`Invite into ${groupLabel(groupId)}`}
      action="Make invitation"
      onSubmit={async () => setIsChosen(true)}
      onClose={onClose}
    >
      <RoleSelect value={role} onChange={setRole} offersAdmin={false} />
      {others.length > 0 && (
        <fieldset>
          <legend>The same invitation can also be for:</legend>
          {others.map((id) => (
            <Checkbox
              key={id}
              text={groupLabel(id)}
              checked={further.includes(id)}
              disabled={isFull && !further.includes(id)}
              onChange={() => toggle(id)}
            />
          ))}
        </fieldset>
      )}
      <GuestChoice groupIds={[groupId, ...further]} value={isGuest} onChange={setIsGuest} />
    </FormDialog>
  );
}

interface InviteProps {
  readonly groupId: Id;
  readonly further: readonly string[];
  readonly role: 'member' | 'reader';
  readonly isGuest: boolean;
  readonly onClose: () => void;
}

function InviteDialog({ groupId, further, role, isGuest, onClose }: InviteProps) {
  const more = further.length > 0 && { further_groups: [...further] };
  const terms = { group_id: groupId, ...more, role, uses: 1, life_ms: INVITATION_TTL_MS };
  const { data: made, problem } = useAttempt(() => rpc(isGuest ? 'invite_guest' : 'invite', terms));
  return (
    <Dialog title={`Invite into ${listOfNames([groupId, ...further].map(groupLabel))}`} onClose={onClose}>
      {made === null ? !problem && <p>Making a code …</p> : <CreatedInvitation made={made} />}
    </Dialog>
  );
}

/** Shows a new invitation's URL or code, with warnings if others may not reach the server. */
export function CreatedInvitation({ made }: { made: RpcResult<'invite'> }) {
  return (
    <>
      <p>
        Send this {made.url ? 'address' : 'code'} to one {made.guest ? 'guest' : 'person'}, as you would send a
        password. It works once, and expires in a week.{' '}
        {made.url ? 'They open it in a browser' : 'They open mini-torrent on their computer and paste it there'}, or
        type <code>mt join</code> and paste it.
      </p>
      {made.followed_by && <p>They also join the groups that follow: {someOf(made.followed_by.map(groupName))}.</p>}
      {made.here_only && (
        <p>
          <strong>
            Your server can be reached from {isGateway ? 'its own' : 'this'} computer only, so{' '}
            {made.url && !isLocal(made.url)
              ? 'other computers can join only in a browser'
              : `the code works only ${isGateway ? 'there' : 'here'}`}
            .
          </strong>
        </p>
      )}
      {made.unanswered && (
        <p>
          <strong>No server answers at {made.unanswered.join(', ')}, which is the address in this code.</strong>
        </p>
      )}
      {made.url ? (
        <>
          <ShownSecret what="address" label="Invitation address" text={made.url} />
          <ReadOnlyField text="Invitation code, without the address" value={made.code} />
        </>
      ) : (
        <ShownSecret what="code" label="Invitation code" text={made.code} />
      )}
    </>
  );
}

function isLocal(url: string): boolean {
  return /^(127(\.\d+){3}|localhost|\[::1\])$/.test(new URL(url).hostname);
}
