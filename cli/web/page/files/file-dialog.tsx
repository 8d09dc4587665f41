// One file: its preview, details and versions, and what can be done with it.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { EntryRow } from '../../../../codec/control/browse-api.ts';
import { isOpenable } from '../../../../codec/http/file-types.ts';
import { formatSize, percentOf, plural } from '../../../render/numbers.ts';
import { fileNameOf, lastNameOf } from '../../../render/paths.ts';
import { isGateway } from '../api/mode.ts';
import { ask, request } from '../api/server.ts';
import { reloadListings } from '../state/listing.ts';
import { Loading, useAnswer } from '../state/live.tsx';
import { computer, downloads } from '../state/store.ts';
import { download, shortPath } from '../transfers/fetching.ts';
import { save } from '../transfers/gateway-transfers.ts';
import { Chooser } from '../widgets/chooser.tsx';
import { ConfirmButton, Dialog } from '../widgets/dialog.tsx';
import { attempt } from '../widgets/notices.tsx';
import { ProgressLine } from '../widgets/progress-line.tsx';
import { formatWhen } from '../widgets/when.ts';
import { useMayChange } from './edits.tsx';
import { LinkButton } from './links.tsx';
import { Preview } from './preview.tsx';

const REFRESH_MS = 5_000;

interface FileDialogProps {
  readonly groupId: string;
  readonly entry: EntryRow;
  readonly onClose: () => void;
  /** Shown below the preview. */
  readonly steps: ComponentChildren;
  /** The buttons that keep or free it, if the group has a folder here. */
  readonly space: ComponentChildren;
  /** Further buttons, for those who may change the file. */
  readonly children: ComponentChildren;
}
type FileRef = { readonly group_id: string; readonly file_name: string };

export function FileDialog({ groupId, entry, onClose, steps, space, children }: FileDialogProps) {
  const [isPlacing, setIsPlacing] = useState(false);
  const { path, file, local_path, kind } = entry;
  const ref = { group_id: groupId, file_name: fileNameOf(path) };
  const transfer = downloads.value.find((row) => row.group_id === groupId && row.file_name === ref.file_name);
  const fetch = (version: number | null, folder?: string) => {
    onClose();
    void (isGateway ? save(groupId, path, version) : download({ ...ref, version }, folder));
  };
  const remove = async () => {
    if (await attempt(() => ask('delete_entry', { group_id: groupId, path }), `Removed ${path}.`)) onClose();
    reloadListings();
  };
  const launch = (route: string) =>
    attempt(() => request('POST', route, { body: JSON.stringify({ group_id: groupId, path }) }));
  const mayChange = useMayChange(groupId)(file?.publisher);
  if (isPlacing) {
    return (
      <Dialog key="place" title={`Save ${lastNameOf(path)} to`} onClose={onClose}>
        <Chooser start={computer.value?.downloads ?? ''} onFile={null}>
          {(folder) => (
            <button type="button" onClick={() => fetch(null, folder.path)}>
              Save here
            </button>
          )}
        </Chooser>
      </Dialog>
    );
  }
  return (
    <Dialog key="facts" title={lastNameOf(path)} onClose={onClose}>
      {kind === 'file' && <Preview groupId={groupId} entry={entry} />}
      {steps}
      {local_path === null && file && !isGateway && (
        <div class="no-preview">
          <p class="quiet">This file is not on this computer.</p>
          {transfer && transfer.state !== 'complete' ? (
            <ProgressLine transfer={transfer} />
          ) : (
            entry.state === 'remote' &&
            !space && (
              <button type="button" onClick={() => download({ ...ref, version: null })}>
                Download
              </button>
            )
          )}
        </div>
      )}
      <dl>
        <dt>Size</dt>
        <dd>{formatSize(entry.size)}</dd>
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
      {file && <Versions key={path} file={ref} mayRestore={mayChange} onDownload={fetch} onRestored={reloadListings} />}
      <footer>
        {mayChange && file && kind === 'file' && children}
        {mayChange && file && (
          <ConfirmButton
            action="Remove"
            of={path}
            question={`Remove ${path} from ${groupId} for everybody?`}
            onYes={remove}
          />
        )}
        {file && space}
        {file && <LinkButton groupId={groupId} entry={entry} />}
        {isGateway && (
          <button type="button" onClick={() => fetch(null)}>
            Download
          </button>
        )}
        {local_path === null && file && !isGateway && (
          <button type="button" class="quiet-button" onClick={() => setIsPlacing(true)}>
            Save to …
          </button>
        )}
        {local_path !== null && (
          <button type="button" class="quiet-button" onClick={() => launch('/reveal')}>
            Show in folder
          </button>
        )}
        {local_path !== null && kind === 'file' && isOpenable(path) && (
          <button type="button" onClick={() => launch('/open-file')}>
            Open
          </button>
        )}
      </footer>
    </Dialog>
  );
}

function Seeders({ file, pieceCount }: { file: FileRef; pieceCount: number }) {
  const { answer, problem } = useAnswer('list_seeders', file, REFRESH_MS);
  if (answer === null) return <Loading problem={problem} />;
  if (answer.seeders.length === 0) return <>Nobody has it online now.</>;
  return (
    <>
      {answer.seeders.map(({ user_id, complete, pieces }) => (
        <span class="chip" key={user_id}>
          {user_id}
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
              {user_id}, {formatWhen(at)}, {formatSize(size)}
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
