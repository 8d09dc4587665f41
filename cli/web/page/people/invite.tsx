// An invitation to a group, as text and as a QR code.
import { useEffect, useState } from 'preact/hooks';
import type { ControlApi } from '../../../../codec/control/control-api.ts';
import type { Result } from '../../../../codec/wire/rpc.ts';
import { ask } from '../api/server.ts';
import { Dialog, DialogButton } from '../widgets/dialog.tsx';
import { attempt } from '../widgets/notices.tsx';
import { ShownSecret } from '../widgets/shown-secret.tsx';

const WEEK_MS = 7 * 24 * 60 * 60_000;

export function InviteButton({ groupId }: { groupId: string }) {
  return (
    <DialogButton text="Invite" class="">
      {(close) => <InviteDialog groupId={groupId} onClose={close} />}
    </DialogButton>
  );
}

function InviteDialog({ groupId, onClose }: { groupId: string; onClose: () => void }) {
  const [made, setMade] = useState<Result<ControlApi, 'invite'> | null>(null);
  const [isRefused, setIsRefused] = useState(false);
  useEffect(() => {
    void attempt(async () => {
      setMade(await ask('invite', { group_id: groupId, uses: 1, life_ms: WEEK_MS }));
    }).then((isMade) => setIsRefused(!isMade)); // the dialog shows the reason
  }, []);
  return (
    <Dialog title={`Invite into ${groupId}`} onClose={onClose}>
      {made === null ? (
        !isRefused && <p>Making a code …</p>
      ) : (
        <>
          <p>
            Send this code to one person, as you would send a password. It works once, for a week. They open
            mini-torrent on their computer and paste it there, or type <code>mt join</code> and the code.
          </p>
          {made.here_only && (
            <p>
              <strong>Your trackers can be reached from this computer only, so the code works only here.</strong>
            </p>
          )}
          {made.unanswered && (
            <p>
              <strong>No tracker answers at {made.unanswered.join(', ')}, where this code sends people.</strong>
            </p>
          )}
          <ShownSecret what="code" label="Invitation code" text={made.code} />
        </>
      )}
    </Dialog>
  );
}
