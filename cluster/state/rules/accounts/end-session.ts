// Closes the session of a daemon, a browser or a spool.

import type { Transaction } from '../../access/transaction.ts';
import type { SessionEnd } from '../../log/types.ts';
import type { Session } from '../../model/records.ts';

export function endSession(tx: Transaction, session: Session, reason: SessionEnd): void {
  const { user, fingerprint } = session.daemon;
  const ofDaemon = { user_id: user.id, fingerprint };
  const wasOnline = session.online;
  tx.state.removeSession(session);
  if (wasOnline && reason !== 'renewed') tx.emit({ type: 'daemon_offline', ...ofDaemon, reason });
  tx.emit({ type: 'session_ended', ...ofDaemon, reason });
}
