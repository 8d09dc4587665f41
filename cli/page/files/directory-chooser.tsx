// Walks through a group's directories, one level at a time.

import type { Id } from '../../../codec/ids.ts';
import { lastNameOf, parentOf } from '../../render/paths.ts';
import { directoryQuery, useListing } from '../state/listing.ts';
import { Loading } from '../state/live.tsx';
import { Icon } from '../widgets/icons.tsx';

interface ChooserProps {
  readonly groupId: Id;
  readonly directory: string;
  readonly onChoose: (directory: string) => void;
  /** Directories that are not offered. */
  readonly without?: readonly string[];
}

export function DirectoryChooser({ groupId, directory, onChoose, without = [] }: ChooserProps) {
  const { listing, problem, showMore } = useListing(groupId, directoryQuery(directory));
  const targets = listing?.entries.filter(({ kind, path }) => kind === 'directory' && !without.includes(path)) ?? [];
  return (
    <div class="chooser">
      {directory !== '' && (
        <button type="button" class="plain" onClick={() => onChoose(parentOf(directory))}>
          <Icon name="back" />
          Up one level
        </button>
      )}
      {targets.map(({ path }) => (
        <button key={path} type="button" class="plain" onClick={() => onChoose(path)}>
          <Icon name="folder" />
          <span class="name">{lastNameOf(path)}</span>
        </button>
      ))}
      {listing === null && <Loading problem={problem} />}
      {listing?.next?.is_directory && (
        <button type="button" class="link" onClick={showMore}>
          Show more
        </button>
      )}
    </div>
  );
}
