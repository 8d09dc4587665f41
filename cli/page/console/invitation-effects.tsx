// The part of a suspension's or removal's preview about invitations: those that end, and those that stay open.
import { useState } from 'preact/hooks';
import type { InvitationEffects } from '../../../codec/tracker/people-api.ts';
import { plural } from '../../render/numbers.ts';
import { InvitationList } from '../people/invitation-list.tsx';

export function InvitationPreview({ name, plan }: { name: string; plan: InvitationEffects }) {
  const [revokedHere, setRevokedHere] = useState<readonly string[]>([]);
  const { revoked_invitations: used = [], unlisted_invitations: unlisted = 0 } = plan;
  const open = plan.open_invitations?.filter(({ invitation_id }) => !revokedHere.includes(invitation_id)) ?? [];
  return (
    <>
      {used.length > 0 && (
        <p>
          {plural(used.length, 'invitation')} that {name} has used will stop working for everybody.
        </p>
      )}
      {open.length > 0 && (
        <>
          <p>These invitations stay open. Revoke any that {name} may have seen.</p>
          <InvitationList rows={open} groupId={null} onRevoked={(id) => setRevokedHere((ids) => [...ids, id])} />
        </>
      )}
      {unlisted > 0 && <p>The server has {plural(unlisted, 'more open invitation')}.</p>}
    </>
  );
}
