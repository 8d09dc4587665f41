// What happened in a group, newest first. Many similar events in a row are one line.
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { type Burst, burstsOf, describeBurst, type HistoryRow } from '../../render/bursts.ts';
import { isGateway } from '../api/mode.ts';
import { AnswerError, ask } from '../api/server.ts';
import { Loading } from '../state/live.tsx';
import { personLabel } from '../state/names.ts';
import { keepFresh } from '../state/store.ts';
import { formatWhen } from '../widgets/when.ts';
import { RewindButton, Snapshots } from './rewind.tsx';

const HISTORY_MS = 5_000;
/** More is for `mt history`. */
const LINES_MAX = 200;

export function HistoryView({ groupId }: { groupId: string }) {
  const bursts = useSignal<readonly Burst[] | null>(null);
  const problem = useSignal<AnswerError | null>(null);
  useEffect(() => {
    let after: string | null = null;
    let rows: readonly HistoryRow[] = [];
    // Only new events are fetched: the whole history may have thousands.
    const refresh = async () => {
      try {
        const page: Awaited<ReturnType<typeof ask<'history'>>> = await ask('history', {
          group_id: groupId,
          file_name: null,
          after,
          revisions: true,
        });
        after = page.cursor;
        rows = rows.concat(page.events.filter(({ type }) => type !== 'fetched'));
        if (bursts.value === null || page.events.length > 0) bursts.value = burstsOf(rows).slice(-LINES_MAX).reverse();
        problem.value = null;
      } catch (error) {
        if (error instanceof AnswerError) problem.value = error;
      }
    };
    return keepFresh(refresh, HISTORY_MS);
  }, [groupId]);
  if (bursts.value === null) return <Loading problem={problem.value} />;
  return (
    <>
      {!isGateway && <Snapshots groupId={groupId} />}
      <ol class="history">
        {bursts.value.map((burst) => (
          <li key={`${burst.at} ${burst.type} ${burst.user_id} ${burst.path}`}>
            <span>
              {personLabel(burst.user_id)} {describeBurst(burst)}
            </span>
            <time class="quiet" dateTime={new Date(burst.at).toISOString()}>
              {formatWhen(burst.at)}
            </time>
            {burst.rewindTo !== null && !isGateway && (
              <RewindButton
                groupId={groupId}
                to={{ revision: burst.rewindTo }}
                text="Rewind to here"
                label={`before ${burst.user_id} ${describeBurst(burst)}`}
              />
            )}
          </li>
        ))}
      </ol>
    </>
  );
}
