// One line of a group's history: a single change, or a burst that opens to show its changes.
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import type { Activity } from '../../../codec/tracker/activity-rpc.ts';
import type { FeedLine } from '../../render/activity-feed.ts';
import { type Burst, burstsOf, describeBurst, textAroundPath } from '../../render/bursts.ts';
import { personLabel } from '../state/names.ts';
import { Icon } from '../widgets/icons.tsx';
import { formatWhen } from '../widgets/when.ts';
import { EntryAnchor } from './entry-anchor.tsx';
import { isUndoable } from './undo.tsx';

const FILES_PER_STEP = 50;

interface LineProps {
  readonly groupId: Id;
  readonly line: FeedLine;
  /** null for a reader. */
  readonly actions: {
    readonly undo: (row: Activity, label: string) => void;
    readonly rewind: (revision: number, label: string) => void;
  } | null;
}

/** Returns a unique string key for a history event, from its position in the log. */
export function activityKeyOf({ key }: Activity): string {
  return `${key.log_index}.${key.position}`;
}

/** One line of a group's history: a single change, or a burst that expands to its changes. */
export function HistoryLine({ groupId, line, actions }: LineProps): JSX.Element {
  const [shownCount, setShownCount] = useState(0);
  const { rows, rewindTo, isCut, at } = line;
  const isBurst = rows.length > 1;
  const label = `${personLabel(line.user_id)} ${describeBurst(line, isCut)}`;
  return (
    <li>
      <div class="change">
        {isBurst ? (
          <button
            type="button"
            class="plain what"
            aria-expanded={shownCount > 0}
            onClick={() => setShownCount(shownCount > 0 ? 0 : FILES_PER_STEP)}
          >
            {label}
            <Icon name="back" />
          </button>
        ) : (
          <span class="what">
            {personLabel(line.user_id)} <LinkedDescription groupId={groupId} single={line} />
          </span>
        )}
        <time class="quiet" dateTime={new Date(at).toISOString()} title={new Date(at).toLocaleString()}>
          {formatWhen(at)}
        </time>
        {actions && (
          <span class="change-actions">
            {!isBurst && isUndoable(rows[0]!) && (
              <button
                type="button"
                class="link"
                aria-label={`Undo: ${label}`}
                onClick={() => actions.undo(rows[0]!, label)}
              >
                Undo
              </button>
            )}
            {rewindTo !== null && !isCut && (
              <button
                type="button"
                class="link rewind"
                aria-label={`Rewind to here: before ${label}`}
                onClick={() => actions.rewind(rewindTo, label)}
              >
                Rewind to here
              </button>
            )}
          </span>
        )}
      </div>
      {isBurst && shownCount > 0 && (
        <ol>
          {rows.slice(0, shownCount).map((row) => (
            <HistoryLine
              key={activityKeyOf(row)}
              groupId={groupId}
              line={{ ...burstsOf([row])[0]!, rewindTo: null, isCut: false }}
              actions={actions}
            />
          ))}
          {rows.length > shownCount && (
            <li>
              <button type="button" class="link" onClick={() => setShownCount(shownCount + FILES_PER_STEP)}>
                Show more of these files
              </button>
            </li>
          )}
        </ol>
      )}
    </li>
  );
}

function LinkedDescription({ groupId, single }: { groupId: Id; single: Burst<Activity> }): JSX.Element {
  const { present_path, is_directory } = single.rows[0]!;
  if (present_path === null) return <>{describeBurst(single)}</>;
  const [before, after] = textAroundPath(single);
  return (
    <>
      {before}
      <EntryAnchor groupId={groupId} path={present_path} isDirectory={is_directory}>
        {single.path}
      </EntryAnchor>
      {after}
    </>
  );
}
