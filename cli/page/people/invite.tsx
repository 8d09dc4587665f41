// An invitation to a group, as text and as a QR code: its web address where there is a gateway, and its code.
import { useEffect, useState } from 'preact/hooks';
import type { ControlApi } from '../../../codec/control/control-api.ts';
import type { Result } from '../../../codec/wire/rpc.ts';
import { isGateway } from '../api/mode.ts';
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
            Send this {made.url ? 'address' : 'code'} to one person, as you would send a password. It works once, for a
            week.{' '}
            {made.url ? 'They open it in a browser' : 'They open mini-torrent on their computer and paste it there'}, or
            type <code>mt join</code> and paste it.
          </p>
          {made.here_only && (
            <p>
              <strong>
                Your server can be reached from {isGateway ? 'its own' : 'this'} computer only, so{' '}
                {made.url ? 'other computers can join only in a browser' : 'the code works only here'}.
              </strong>
            </p>
          )}
          {made.unanswered && (
            <p>
              <strong>No server answers at {made.unanswered.join(', ')}, where this code sends people.</strong>
            </p>
          )}
          {made.url ? (
            <>
              <ShownSecret what="address" label="Invitation address" text={made.url} />
              <label>
                Invitation code, without the address
                <input readOnly value={made.code} onFocus={({ currentTarget }) => currentTarget.select()} />
              </label>
            </>
          ) : (
            <ShownSecret what="code" label="Invitation code" text={made.code} />
          )}
        </>
      )}
    </Dialog>
  );
}
