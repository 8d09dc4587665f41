// What the viewer shows behind "Details": a file's holders, its hash and its versions.
import type { EntryRow } from '../../../codec/control/browse-api.ts';
import { formatSize, percentOf, plural } from '../../render/numbers.ts';
import { fileNameOf } from '../../render/paths.ts';
import { isGateway } from '../api/mode.ts';
import { ask } from '../api/server.ts';
import { reloadListings } from '../state/listing.ts';
import { Loading, useAnswer } from '../state/live.tsx';
import { personLabel, personName } from '../state/names.ts';
import { shortPath } from '../transfers/fetching.ts';
import { attempt } from '../widgets/notices.tsx';
import { formatWhen } from '../widgets/when.ts';

const REFRESH_MS = 5_000;

interface DetailsProps {
  readonly groupId: string;
  readonly entry: EntryRow;
  readonly mayChange: boolean;
  readonly onDownload: (version: number) => void;
}
type FileRef = { readonly group_id: string; readonly file_name: string };

export function FileDetails({ groupId, entry, mayChange, onDownload }: DetailsProps) {
  const { path, file, local_path, changed_at, editor } = entry;
  const ref = { group_id: groupId, file_name: fileNameOf(path) };
  return (
    <>
      {local_path === null && !isGateway && <p class="quiet">This file is not on this computer.</p>}
      <dl>
        <dt>Path</dt>
        <dd class="hash">{path}</dd>
        <dt>Size</dt>
        <dd>{formatSize(entry.size)}</dd>
        {changed_at !== null && (
          <>
            <dt>Changed</dt>
            <dd>{[formatWhen(changed_at), editor].filter(Boolean).join(' by ')}</dd>
          </>
        )}
        {local_path !== null && (
          <>
            <dt>Here</dt>
            <dd class="hash">{shortPath(local_path)}</dd>
          </>
        )}
        {file && (
          <>
            <dt>Who has it</dt>
            <dd>
              <Seeders file={ref} pieceCount={file.piece_count} />
            </dd>
            <dt>Copies</dt>
            <dd>
              {file.copies === 1
                ? 'Only one computer has all of it'
                : `${plural(file.copies, 'computer')} have all of it`}
            </dd>
            <dt>SHA-1</dt>
            <dd class="hash">{file.sha1}</dd>
          </>
        )}
      </dl>
      {file && <Versions file={ref} mayRestore={mayChange} onDownload={onDownload} onRestored={reloadListings} />}
    </>
  );
}

function Seeders({ file, pieceCount }: { file: FileRef; pieceCount: number }) {
  const { answer, problem } = useAnswer('list_seeders', file, REFRESH_MS);
  if (answer === null) return <Loading problem={problem} />;
  if (answer.seeders.length === 0) return <>Nobody has it online now.</>;
  return (
    <>
      {answer.seeders.map(({ user_id, complete, pieces, store }) => (
        <span class="chip" key={user_id}>
          {store ? 'the server' : personName(user_id)}
          {!complete && ` ${percentOf(pieces, pieceCount)}%`}
        </span>
      ))}
    </>
  );
}

interface VersionsProps {
  readonly file: FileRef;
  readonly mayRestore: boolean;
  readonly onDownload: (version: number) => void;
  readonly onRestored: () => void;
}

function Versions({ file: ref, mayRestore, onDownload, onRestored }: VersionsProps) {
  const { answer, refresh } = useAnswer('list_versions', ref, REFRESH_MS);
  if (answer === null || answer.versions.length < 2) return null;
  const restore = (version: number) =>
    attempt(() => ask('restore_file', { ...ref, version }), `Version ${version} is the newest again.`)
      .then(refresh)
      .then(onRestored);
  return (
    <ul class="versions">
      {answer.versions.map(({ version, user_id, at, size, copies }, index) => (
        <li key={version}>
          <span>
            Version {version}
            <span class="quiet">
              {' '}
              {personLabel(user_id)}, {formatWhen(at)}, {formatSize(size)}
              {copies === 0 && '. Nobody has it any more'}
            </span>
          </span>
          {index > 0 && copies > 0 && (
            <span class="actions">
              {mayRestore && (
                <button
                  type="button"
                  class="quiet-button"
                  aria-label={`Restore version ${version}`}
                  onClick={() => restore(version)}
                >
                  Restore
                </button>
              )}
              <button
                type="button"
                class="quiet-button"
                aria-label={`Download version ${version}`}
                onClick={() => onDownload(version)}
              >
                Download
              </button>
            </span>
          )}
        </li>
      ))}
    </ul>
  );
}
