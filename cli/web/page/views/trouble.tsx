// Banners for connection problems: a daemon that is not running, or trackers that do not answer.
import { useState } from 'preact/hooks';
import { plural } from '../../../render/numbers.ts';
import { request } from '../api/server.ts';
import { adviceOf } from '../api/words.ts';
import { gatewaySession, hasNoLeader, refreshDaemon, status, trouble } from '../state/store.ts';
import { Icon } from '../widgets/icons.tsx';
import { attempt } from '../widgets/notices.tsx';

export function TroubleBar() {
  const why = trouble.value;
  if (why?.code === 'DAEMON_UNREACHABLE') {
    // If no daemon has answered yet, this may be a new installation, which the welcome takes care of.
    return status.value === null ? null : <StoppedDaemon />;
  }
  if (why) {
    return (
      <Bar>
        {why.message}. {adviceOf(why)}
      </Bar>
    );
  }
  if (gatewaySession.value?.user_id && !gatewaySession.value.has_quorum) {
    return <Bar>Too few trackers answer, so no file can be listed or sent now.</Bar>;
  }
  const tracker = status.value?.tracker;
  if (hasNoLeader.value) {
    return (
      <Bar>
        Too few trackers answer. Files that you have stay as they are, and transfers continue; all else waits for them.
      </Bar>
    );
  }
  if (!tracker || tracker.connected) return null;
  const waiting = tracker.outbox > 0 ? ` ${plural(tracker.outbox, 'update is', 'updates are')} still being sent.` : '';
  return <Bar>The trackers do not answer. Files that you have stay as they are, and transfers continue.{waiting}</Bar>;
}

function StoppedDaemon() {
  const [isStarting, setIsStarting] = useState(false);
  const start = async () => {
    setIsStarting(true);
    await attempt(() => request('POST', '/start'), 'mini-torrent is running.');
    await refreshDaemon();
    setIsStarting(false);
  };
  return (
    <Bar>
      mini-torrent is not running on this computer.
      <button type="button" disabled={isStarting} onClick={start}>
        {isStarting ? 'Starting …' : 'Start'}
      </button>
    </Bar>
  );
}

function Bar({ children }: { children: preact.ComponentChildren }) {
  return (
    <div class="trouble" role="alert">
      <Icon name="warning" />
      <p>{children}</p>
    </div>
  );
}
