// A file's versions, newest first. An earlier one can be downloaded or restored, and the owner can purge them.

import type { Id } from '../../../codec/ids.ts';
import { formatSize } from '../../render/numbers.ts';
import { fileNameOf } from '../../render/paths.ts';
import { rpc } from '../api/server.ts';
import { reloadListings } from '../state/listing.ts';
import { Loading, useQuery } from '../state/live.tsx';
import { authorName } from '../state/names.ts';
import { findGroup } from '../state/page-state.ts';
import { QuietButton } from '../widgets/buttons.tsx';
import { DialogButton } from '../widgets/dialog.tsx';
import { attempt } from '../widgets/notices.tsx';
import { formatWhen } from '../widgets/when.ts';
import { PurgeVersionsDialog } from './purge-versions.tsx';

const REFRESH_MS = 5_000;

interface VersionsProps {
  readonly groupId: Id;
  readonly path: string;
  readonly mayRestore: boolean;
  readonly onDownload: (version: number) => void;
}

export function Versions({ groupId, path, mayRestore, onDownload }: VersionsProps) {
  const ref = { group_id: groupId, file_name: fileNameOf(path) };
  const { data, problem, refresh } = useQuery('list_versions', ref, REFRESH_MS);
  if (data === null) return <Loading problem={problem} />;

  const restore = (version: number) =>
    attempt(() => rpc('restore_file', { ...ref, version }), `Restored version ${version}.`)
      .then(refresh)
      .then(reloadListings);

  const isOwner = findGroup(groupId)?.standing === 'owner';
  return (
    <>
      <ul class="versions">
        {data.versions.map(({ version, user_id, user_removed, at, size, copies }, index) => (
          <li key={version}>
            <span>
              Version {version}
              {index === 0 && ' (current)'}
              <span class="quiet">
                {' '}
                {authorName(user_id, { user_removed })}, {formatWhen(at)}, {formatSize(size)}
                {copies === 0 && '. No computer has a readable copy'}
              </span>
            </span>
            {index > 0 && copies > 0 && (
              <span class="actions">
                {mayRestore && (
                  <QuietButton text="Restore" label={`Restore version ${version}`} onClick={() => restore(version)} />
                )}
                <QuietButton
                  text="Download"
                  label={`Download version ${version}`}
                  onClick={() => onDownload(version)}
                />
              </span>
            )}
          </li>
        ))}
        {data.versions.length === 1 && <li class="quiet">There are no earlier versions.</li>}
      </ul>
      {isOwner && (
        <p>
          <DialogButton text="Delete earlier versions for good">
            {(close) => <PurgeVersionsDialog groupId={groupId} path={path} onClose={close} onPurged={refresh} />}
          </DialogButton>
        </p>
      )}
    </>
  );
}
