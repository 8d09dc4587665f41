// The group's deleted files. A deleted directory is one row, which can be opened or restored.
// The owner can purge a row.
import { useState } from 'preact/hooks';
import type { TrashRow } from '../../../codec/control/browse-api.ts';
import type { Id } from '../../../codec/ids.ts';
import { formatSize, plural } from '../../render/numbers.ts';
import { lastNameOf } from '../../render/paths.ts';
import { rpc } from '../api/server.ts';
import { Loading, useQuery } from '../state/live.tsx';
import { authorName } from '../state/names.ts';
import { findGroup } from '../state/page-state.ts';
import { PlainButton, QuietButton, TextButton } from '../widgets/buttons.tsx';
import { FileIcon } from '../widgets/file-icon.tsx';
import { attempt } from '../widgets/notices.tsx';
import { formatWhen } from '../widgets/when.ts';
import { useMayWrite } from './edits.tsx';
import { PurgeDialog } from './purge.tsx';
import { warnOfSuspendedLinks } from './suspended-links.ts';

const REFRESH_MS = 3_000;
const ROWS_PER_STEP = 100;

export function TrashView({ groupId }: { groupId: Id }) {
  /** The directories that the user has opened, outermost first. */
  const [trail, setTrail] = useState<readonly TrashRow[]>([]);
  const names = ['Trash', ...trail.map(({ path }, depth) => (depth === 0 ? path : lastNameOf(path)))];
  return (
    <>
      {trail.length > 0 && (
        <nav class="breadcrumb" aria-label="Path">
          {names.map((name, depth) => (
            <PlainButton
              key={depth}
              text={name}
              aria-current={depth === trail.length ? 'page' : undefined}
              onClick={() => setTrail(trail.slice(0, depth))}
            />
          ))}
        </nav>
      )}
      <TrashRows
        key={trail.length}
        groupId={groupId}
        parent={trail.at(-1)}
        onOpen={(row) => setTrail([...trail, row])}
      />
    </>
  );
}

interface RowsProps {
  readonly groupId: Id;
  readonly parent: TrashRow | undefined;
  readonly onOpen: (directory: TrashRow) => void;
}

function TrashRows({ groupId, parent, onOpen }: RowsProps) {
  const inside = parent && { path: parent.path, since: parent.since, at: parent.at };
  const nameOf = ({ path }: TrashRow): string => (parent ? lastNameOf(path) : path);
  const [limit, setLimit] = useState(ROWS_PER_STEP);
  const [isBusy, setIsBusy] = useState(false);
  // The dialog belongs to no row, because its row may leave the list while it is open.
  const [chosen, setChosen] = useState<TrashRow | null>(null);
  const isOwner = findGroup(groupId)?.standing === 'owner';
  const mayWrite = useMayWrite(groupId);
  const query = { group_id: groupId, limit, inside, partial_total: true };
  const { data, problem, refresh } = useQuery('list_trash', query, REFRESH_MS);

  const restore = async ({ path, since, at }: TrashRow) => {
    setIsBusy(true);
    if (await attempt(() => rpc('restore_deleted', { group_id: groupId, path, since, at }), `Restored ${path}.`))
      void warnOfSuspendedLinks(groupId, path);
    await refresh();
    setIsBusy(false);
  };

  if (data === null) return <Loading problem={problem} />;
  return (
    <>
      {data.total === 0 && parent && <p class="empty">Nothing of this folder is left in the Trash.</p>}
      {data.total === 0 && !parent && (
        <div class="empty">
          <h2>Trash is empty</h2>
          <p class="quiet">Deleted files are listed here as long as a computer still has them.</p>
        </div>
      )}
      <ul class="cards trash">
        {data.rows.map((row) => (
          <li key={`${row.since} ${row.user_id} ${row.path}`}>
            <FileIcon path={row.path} isFolder={row.is_directory} />
            <span class="name">
              {row.is_directory && row.files > 0 ? (
                <TextButton text={nameOf(row)} onClick={() => onOpen(row)} />
              ) : (
                nameOf(row)
              )}
              <span class="quiet">
                {row.is_directory && `${plural(row.files, 'file')}, `}
                {formatSize(row.size)} · deleted{row.user_id && ` by ${authorName(row.user_id, row)}`},{' '}
                {formatWhen(row.at)}
              </span>
            </span>
            <div class="actions">
              {mayWrite && !row.is_forbidden && (
                <QuietButton
                  text="Restore"
                  disabled={isBusy}
                  label={`Restore ${row.path}`}
                  onClick={() => restore(row)}
                />
              )}
              {isOwner && (
                <QuietButton
                  text="Delete for good"
                  disabled={isBusy}
                  label={`Delete for good: ${row.path}`}
                  onClick={() => setChosen(row)}
                />
              )}
            </div>
          </li>
        ))}
      </ul>
      {data.total > limit && <QuietButton text="Show more" onClick={() => setLimit(limit + ROWS_PER_STEP)} />}
      {data.stored_since !== undefined && (
        <p class="quiet">
          The deleted files and earlier versions on the server go back to {formatWhen(data.stored_since)}.
        </p>
      )}
      {chosen && <PurgeDialog groupId={groupId} row={chosen} onClose={() => setChosen(null)} onPurged={refresh} />}
    </>
  );
}
