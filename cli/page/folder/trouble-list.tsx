// A folder's problems below its status line, each with the button that resolves it.
import { useState } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import { parentOf } from '../../render/paths.ts';
import { ask, request } from '../api/server.ts';
import { hrefOf } from '../files/files.tsx';
import { useLinks } from '../files/links.tsx';
import { go, refreshGroups } from '../state/store.ts';
import { Icon } from '../widgets/icons.tsx';
import { attempt } from '../widgets/notices.tsx';
import { type FolderProps, MissingFolderButtons } from './locate.tsx';
import type { Trouble } from './troubles.ts';

const SHOWN_AT_FIRST = 3;
const SHOWN_STEP = 50;

export function TroubleList({ troubles, ...props }: FolderProps & { readonly troubles: readonly Trouble[] }) {
  const [count, setCount] = useState(SHOWN_AT_FIRST);
  return (
    <>
      {troubles.slice(0, count).map((trouble) => (
        <div key={trouble.title ?? trouble.text} class={`team-folder decision is-${trouble.severity}`} role="alert">
          <Icon name={trouble.severity === 'waiting' ? 'clock' : 'warning'} />
          <span class="name">
            {trouble.title && <b>{trouble.title}</b>}
            <Files groupId={props.folder.group_id} paths={trouble.files} />
            <span class="quiet">{trouble.text}</span>
          </span>
          {props.folder.mode === 'two-way' && <RemedyButton trouble={trouble} {...props} />}
        </div>
      ))}
      {troubles.length > count && (
        <div class="team-folder decision">
          <button type="button" class="link" onClick={() => setCount(count + SHOWN_STEP)}>
            Show more ({troubles.length - count})
          </button>
        </div>
      )}
    </>
  );
}

/** Lists the affected files. Each name opens the viewer, which has the file's versions and Remove. */
function Files({ groupId, paths }: { groupId: Id; paths: readonly string[] }) {
  const [count, setCount] = useState(SHOWN_AT_FIRST);
  return (
    <span class="affected">
      {paths.slice(0, count).map((path) => (
        <a key={path} href={`${hrefOf(groupId, parentOf(path))}?${new URLSearchParams({ view: path })}`}>
          {path}
        </a>
      ))}
      {paths.length > count && (
        <button type="button" class="link" onClick={() => setCount(count + SHOWN_STEP)}>
          and {paths.length - count} more
        </button>
      )}
    </span>
  );
}

function RemedyButton({ trouble: { remedy, files }, folder, onChanged }: FolderProps & { readonly trouble: Trouble }) {
  const { group_id } = folder;
  const reveal = () =>
    attempt(() => request('POST', '/reveal', { body: JSON.stringify({ group_id, path: files[0] }) }));
  const stop = async () => {
    if (
      !(await attempt(
        () => ask('unsync', { group_id }),
        'The folder no longer syncs. Its files stay on this computer.',
      ))
    )
      return;
    await refreshGroups();
    go();
  };
  const button = (text: string, onClick: () => void) => (
    <button type="button" class="quiet-button" onClick={onClick}>
      {text}
    </button>
  );
  switch (remedy) {
    case 'locate':
      return <MissingFolderButtons folder={folder} onChanged={onChanged} />;
    case 'stop':
      return button('Stop syncing', stop);
    case 'select':
      return button('Choose folders', () => go('group', group_id, 'settings'));
    case 'reveal':
      return button('Show in folder', reveal);
    case 'rename-at-gateway':
      return <GatewayLink groupId={group_id} directory={parentOf(files[0]!)} />;
    case null:
      return null;
  }
}

/** Opens the directory on the gateway's page, which can rename a file that this disk cannot store. */
function GatewayLink({ groupId, directory }: { groupId: Id; directory: string }) {
  const url = useLinks(groupId).answer?.gateway_url;
  if (!url) return null;
  return (
    <a class="quiet-button" href={url + hrefOf(groupId, directory)} target="_blank" rel="noreferrer">
      Rename on the server
    </a>
  );
}
