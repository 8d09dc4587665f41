// An invitation to a group, as text and as a QR code.
import { useEffect, useRef, useState } from 'preact/hooks';
import { encode } from 'uqr';
import type { ControlApi } from '../../../codec/control-api.ts';
import type { Result } from '../../../codec/rpc.ts';
import { Dialog } from './dialog.tsx';
import { attempt, tell } from './notices.tsx';
import { ask } from './server.ts';

const WEEK_MS = 7 * 24 * 60 * 60_000;

export function InviteButton({ groupId }: { groupId: string }) {
  const [isOpen, setIsOpen] = useState(false);
  return (
    <>
      <button type="button" onClick={() => setIsOpen(true)}>
        Invite
      </button>
      {isOpen && <InviteDialog groupId={groupId} onClose={() => setIsOpen(false)} />}
    </>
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
  const field = useRef<HTMLTextAreaElement>(null);
  // Behind a proxy without TLS there is no clipboard API, so the code is selected for the user to copy.
  const copy = async () => {
    field.current!.select();
    await navigator.clipboard?.writeText(made!.code);
    tell(navigator.clipboard ? 'The code is copied.' : 'The code is marked. Press Ctrl-C to copy it.');
  };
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
          <textarea
            readOnly
            ref={field}
            rows={4}
            aria-label="Invitation code"
            value={made.code}
            onFocus={(e) => e.currentTarget.select()}
          />
          <QrCode text={made.code} />
          <footer>
            <button type="button" onClick={copy}>
              Copy
            </button>
          </footer>
        </>
      )}
    </Dialog>
  );
}

function QrCode({ text }: { text: string }) {
  const { data, size } = encode(text, { border: 2 });
  const path = data.flatMap((row, y) => row.flatMap((isDark, x) => (isDark ? [`M${x} ${y}h1v1h-1z`] : []))).join('');
  return (
    <svg class="qr" viewBox={`0 0 ${size} ${size}`} role="img" aria-label="The code, for a camera">
      <path d={path} />
    </svg>
  );
}
