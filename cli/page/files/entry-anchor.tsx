// A hyperlink to a file or a directory from outside its listing.
import type { ComponentChildren, JSX } from 'preact';
import type { Id } from '../../../codec/ids.ts';
import { parentOf } from '../../render/paths.ts';
import { hrefTo, localGroups } from '../state/page-state.ts';
import { OpenFile, openFile } from './open-file.tsx';

export function directoryHref(groupId: Id, directory: string): string {
  return hrefTo('group', groupId, 'files', ...directory.split('/').filter(Boolean));
}

interface EntryAnchorProps {
  readonly groupId: Id;
  readonly path: string;
  readonly isDirectory: boolean;
  /** Called before the viewer opens. */
  readonly onOpen?: () => void;
  readonly children: ComponentChildren;
}

/**
 * An anchor to an entry. A file opens in `OpenedFile`, so the view behind it keeps its state. In a new tab, it opens
 * above its directory.
 */
export function EntryAnchor({ groupId, path, isDirectory, onOpen, children }: EntryAnchorProps): JSX.Element {
  if (isDirectory) return <a href={directoryHref(groupId, path)}>{children}</a>;
  const open = (event: MouseEvent): void => {
    if (event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    onOpen?.();
    openFile(path);
  };
  return (
    <a href={`${directoryHref(groupId, parentOf(path))}?view=${encodeURIComponent(path)}`} onClick={open}>
      {children}
    </a>
  );
}

/** Shows the viewer for the file that the URL names, in a view that has no file listing. */
export function OpenedFile({ groupId }: { groupId: Id }): JSX.Element {
  return <OpenFile groupId={groupId} entries={[]} hasFolder={localGroups.value.includes(groupId)} onLast={null} />;
}
