// The file manager: one directory or one search result, with its breadcrumb, sorting and selection.

import { useEffect, useState } from 'preact/hooks';
import { reasonTextForPage } from '../../../codec/causes/causes.ts';
import type { EntryRow } from '../../../codec/control/browse-api.ts';
import { isMostlyPictures, isPicture } from '../../../codec/http/pictures.ts';
import type { Id } from '../../../codec/ids.ts';
import type { LockRow } from '../../../codec/tracker/lock-api.ts';
import { formatSize, plural } from '../../render/numbers.ts';
import { fileNameOf, lastNameOf, parentOf } from '../../render/paths.ts';
import { isGateway } from '../api/mode.ts';
import { hasUnsentFiles } from '../state/in-transit.ts';
import { directoryQuery, type Query, useListing } from '../state/listing.ts';
import { Loading, useQuery } from '../state/live.tsx';
import { groupName, personLabel, personName } from '../state/names.ts';
import { downloads, hrefTo, isInBanner } from '../state/page-state.ts';
import { updateLocalCopy } from '../transfers/fetching.ts';
import { Dialog } from '../widgets/dialog.tsx';
import { Icon, type IconName } from '../widgets/icons.tsx';
import { ProgressLine } from '../widgets/progress-line.tsx';
import { formatWhen } from '../widgets/when.ts';
import { EntryActions, NewFolderButton } from './entry-actions.tsx';
import { type Sorting, SortMenu, Tile } from './grid.tsx';
import { LinkButton } from './links.tsx';
import { lockedBy } from './locks.tsx';
import { OpenFile, openFile } from './open-file.tsx';
import { CopiesBadge, SpaceButtons, withSortedDirectories } from './space.tsx';
import { Thumbnail } from './thumbnail.tsx';

const LOCKS_MS = 3_000;
const COLUMNS = { name: 'Name', size: 'Size', changed: 'Changed', editor: 'By' } as const;
const STATES: Readonly<Record<EntryRow['state'] | 'sending', readonly [IconName, string]>> = {
  sending: ['sync', 'Sending'],
  synced: ['check', 'Synced'],
  pending: ['sync', 'Pending'],
  conflict: ['warning', 'Conflict'],
  problem: ['warning', 'Not synced'],
  ignored: ['close', 'Ignored'],
  remote: ['cloud', 'Only in the group'],
  here: ['computer', 'Here'],
  outdated: ['computer', 'Outdated'],
};

export function directoryHref(groupId: Id, directory: string): string {
  return hrefTo('group', groupId, 'files', ...directory.split('/').filter(Boolean));
}

interface FileManagerProps {
  readonly groupId: Id;
  readonly directory: string;
  /** Whether entries can be made, moved and deleted: through a two-way folder on this computer, or a gateway. */
  readonly canEdit: boolean;
  /** Whether this computer has a folder that receives the group's files. */
  readonly hasFolder?: boolean;
  /** Nothing syncs, for a reason that is shown above the listing. The rows then have no state. */
  readonly isStopped?: boolean;
  /** null: the user cannot upload here. */
  readonly onShare: (() => void) | null;
}

export function FileManager(props: FileManagerProps) {
  const { groupId, directory, canEdit, hasFolder = false, isStopped = false, onShare } = props;
  const [words, setWords] = useState('');
  const [sorting, setSorting] = useState<Sorting>({ order: 'name', descending: false });
  const [selected, setSelected] = useState<ReadonlySet<string>>(new Set());
  /** The directories for which the user has chosen between grid and list. */
  const [grids, setGrids] = useState<ReadonlyMap<string, boolean>>(new Map());
  useEffect(() => setWords(''), [directory]);
  useEffect(() => setSelected(new Set()), [directory, words]);
  const [menuPath, setMenuPath] = useState<string | null>(null);

  const isSearch = words.trim() !== '';
  const query = {
    ...directoryQuery(directory),
    ...sorting,
    ...(isSearch && { scope: 'search' as const, text: words }),
  };
  const { listing, problem, showMore } = useListing(groupId, query);
  const locks = useQuery('list_locks', { group_id: groupId }, LOCKS_MS);
  const lockOf = (path: string) => locks.data?.locks.find((lock) => lock.path === path);

  const listed = listing?.entries ?? [];
  const entries = withSortedDirectories(listed, sorting);
  const chosen = entries.filter(({ path }) => selected.has(path));
  const hasPictures = !isSearch && entries.some(({ path, kind }) => kind === 'file' && isPicture(path));
  const isGrid = hasPictures && (grids.get(directory) ?? isMostlyPictures(entries));

  const inMenu = entries.find(({ path }) => path === menuPath);
  // The menu of a renamed or deleted entry must not open again when its path returns.
  useEffect(() => void (inMenu || setMenuPath(null)), [inMenu]);
  const actionsFor = (some: readonly EntryRow[], onDone: () => void) => (
    <>
      {hasFolder && <SpaceButtons groupId={groupId} entries={some} canEdit={canEdit} onDone={onDone} />}
      <EntryActions groupId={groupId} entries={some} canEdit={canEdit} onDone={onDone} />
    </>
  );

  const view: ViewProps = {
    groupId,
    entries,
    isSearch,
    canEdit,
    isStopped,
    lockOf,
    sorting,
    selected,
    onSort: setSorting,
    onSelect: setSelected,
    onMenu: setMenuPath,
    onOpen: ({ kind, path }) => (kind === 'directory' ? setWords('') : openFile(path)),
  };

  return (
    <>
      <div class={isGrid ? 'tools of-grid' : 'tools'}>
        {chosen.length > 0 ? (
          <div class="selection">
            <b>{chosen.length} selected</b>
            {actionsFor(chosen, () => setSelected(new Set()))}
          </div>
        ) : (
          <>
            <Breadcrumb groupId={groupId} directory={directory} />
            <label class="search">
              <Icon name="search" />
              <input
                type="search"
                placeholder={`Search ${groupName(groupId)}`}
                aria-label="Find a file"
                maxLength={200}
                value={words}
                onInput={({ currentTarget }) => setWords(currentTarget.value)}
              />
            </label>
            <SortMenu sorting={sorting} onSort={setSorting} />
            {canEdit && !isStopped && <NewFolderButton groupId={groupId} directory={directory} />}
            {directory !== '' && <LinkButton groupId={groupId} entry={{ path: directory, kind: 'directory' }} isOpen />}
            {hasPictures && (
              <button
                type="button"
                class="quiet-button layout"
                aria-label={isGrid ? 'List' : 'Grid'}
                title={isGrid ? 'List' : 'Grid'}
                onClick={() => setGrids(new Map(grids).set(directory, !isGrid))}
              >
                <Icon name={isGrid ? 'list' : 'grid'} />
              </button>
            )}
          </>
        )}
      </div>
      {(listing === null || (problem && !isInBanner(problem))) && <Loading problem={problem} />}
      {listing && entries.length === 0 && isSearch && <p class="empty">Nothing matches “{words}”. Try fewer words.</p>}
      {listing && entries.length === 0 && !isSearch && (
        <div class="empty">
          <Icon name="folder" />
          <h2>No files yet</h2>
          {onShare && (
            <>
              <p class="quiet">Drop a file or a folder here, or choose one on this computer.</p>
              <button type="button" onClick={onShare}>
                {canEdit ? 'Upload a file' : 'Share a file'}
              </button>
            </>
          )}
        </div>
      )}
      {listing && entries.length > 0 && (
        <>
          {isGrid ? <Grid {...view} /> : <Table {...view} />}
          <footer class="listing-end">
            <span class="quiet">
              {listing.next && `${entries.length} of `}
              {plural(listing.next ? listing.total : entries.length, isSearch ? 'result' : 'item')}
            </span>
            {listing.next && (
              <button type="button" class="quiet-button" onClick={showMore}>
                Show more
              </button>
            )}
          </footer>
        </>
      )}
      {inMenu && (
        <Dialog title={lastNameOf(inMenu.path)} onClose={() => setMenuPath(null)}>
          <div class="row-actions">{actionsFor([inMenu], () => setMenuPath(null))}</div>
        </Dialog>
      )}
      <OpenFile groupId={groupId} entries={entries} hasFolder={hasFolder} onLast={listing?.next ? showMore : null} />
    </>
  );
}

interface ViewProps {
  readonly groupId: Id;
  readonly entries: readonly EntryRow[];
  readonly isSearch: boolean;
  readonly canEdit: boolean;
  readonly isStopped: boolean;
  readonly lockOf: (path: string) => LockRow | undefined;
  readonly sorting: Sorting;
  readonly selected: ReadonlySet<string>;
  readonly onSort: (sorting: Sorting) => void;
  readonly onSelect: (paths: ReadonlySet<string>) => void;
  readonly onOpen: (entry: EntryRow) => void;
  readonly onMenu: (path: string) => void;
}

function Table(view: ViewProps) {
  const { groupId, entries, isSearch, canEdit, lockOf, sorting, onSort, onOpen } = view;
  const sortBy = (order: Query['order']) =>
    onSort({
      order,
      descending: sorting.order === order ? !sorting.descending : order === 'size' || order === 'changed',
    });

  return (
    <table class="entries">
      <thead>
        <tr>
          <td class="pick">
            <PickAll {...view} />
          </td>
          {(Object.keys(COLUMNS) as Query['order'][]).map((order) => (
            <th
              key={order}
              class={`by-${order}`}
              aria-sort={sorting.order !== order ? undefined : sorting.descending ? 'descending' : 'ascending'}
            >
              <button type="button" class="plain" onClick={() => sortBy(order)}>
                {COLUMNS[order]}
              </button>
            </th>
          ))}
          {!isGateway && (
            <th class="status">
              <span class="hidden">Status</span>
            </th>
          )}
          <td class="row-menu" />
        </tr>
      </thead>
      <tbody>
        {entries.map((entry) => (
          <tr key={entry.path} class="row">
            <td class="pick">
              <PickOne {...view} path={entry.path} />
            </td>
            <Cells
              groupId={groupId}
              entry={entry}
              isSearch={isSearch}
              isStopped={view.isStopped}
              lock={lockOf(entry.path)}
              onOpen={() => onOpen(entry)}
            />
            {!isGateway && (
              <td class="status">{!view.isStopped && <Status groupId={groupId} entry={entry} canEdit={canEdit} />}</td>
            )}
            <td class="row-menu">
              <button
                type="button"
                class="plain"
                aria-label="Actions"
                aria-description={entry.path}
                aria-haspopup="dialog"
                onClick={() => view.onMenu(entry.path)}
              >
                <Icon name="more" />
              </button>
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function Grid(view: ViewProps) {
  const { groupId, entries, lockOf, onOpen } = view;
  return (
    <>
      <div class="grid-head">
        {/* biome-ignore lint/a11y/noLabelWithoutControl: PickAll is an input. */}
        <label class="pick">
          <PickAll {...view} />
          Select all
        </label>
      </div>
      <ul class="grid">
        {entries.map((entry) => (
          <Tile
            key={entry.path}
            groupId={groupId}
            entry={entry}
            href={entry.kind === 'directory' ? directoryHref(groupId, entry.path) : null}
            onOpen={() => onOpen(entry)}
          >
            {/* biome-ignore lint/a11y/noLabelWithoutControl: PickOne is an input. */}
            <label class="pick">
              <PickOne {...view} path={entry.path} />
            </label>
            {!view.isStopped && <Badges entry={entry} lock={lockOf(entry.path)} />}
          </Tile>
        ))}
      </ul>
    </>
  );
}

function PickAll({ entries, selected, onSelect }: ViewProps) {
  return (
    <input
      type="checkbox"
      aria-label="Select all that are shown"
      checked={entries.every(({ path }) => selected.has(path))}
      onChange={({ currentTarget }) => onSelect(new Set(currentTarget.checked ? entries.map(({ path }) => path) : []))}
    />
  );
}

function PickOne({ path, selected, onSelect }: ViewProps & { path: string }) {
  const toggle = () => {
    const next = new Set(selected);
    if (!next.delete(path)) next.add(path);
    onSelect(next);
  };
  return <input type="checkbox" aria-label={`Select ${path}`} checked={selected.has(path)} onChange={toggle} />;
}

/** A tile's badges. They show only what needs attention. */
function Badges({ entry: { state }, lock }: { entry: EntryRow; lock: LockRow | undefined }) {
  const badge = (kind: string, icon: IconName, text: string) => (
    <span class={`state is-${kind}`} title={text} role="img" aria-label={text}>
      <Icon name={icon} />
    </span>
  );
  return (
    <span class="marks">
      {lock && badge('locked', 'lock', lockedBy(lock))}
      {!['synced', 'here', 'remote'].includes(state) && badge(state, ...STATES[state])}
    </span>
  );
}

function Breadcrumb({ groupId, directory }: { groupId: Id; directory: string }) {
  const names = directory.split('/').filter(Boolean);
  return (
    <nav class="breadcrumb" aria-label="Path">
      {['All files', ...names].map((name, depth) => (
        <a
          key={depth}
          href={directoryHref(groupId, names.slice(0, depth).join('/'))}
          aria-current={depth === names.length ? 'page' : undefined}
        >
          {name}
        </a>
      ))}
    </nav>
  );
}

function Cells({
  groupId,
  entry,
  isSearch,
  isStopped,
  lock,
  onOpen,
}: {
  groupId: Id;
  entry: EntryRow;
  isSearch: boolean;
  isStopped: boolean;
  lock: LockRow | undefined;
  onOpen: () => void;
}) {
  const { path, kind, size, editor, note, state, totals } = entry;
  const changedAt = entry.content_changed_at ?? entry.changed_at;
  const name = lastNameOf(path);
  // A long name wraps before its extension, not within it.
  const extensionAt = Math.max(0, name.lastIndexOf('.'));
  const hasSize = kind === 'file' || kind === 'bundle';
  return (
    <>
      <td class="by-name">
        <div>
          <Thumbnail groupId={groupId} entry={entry} />
          <div>
            {kind === 'directory' ? (
              <a href={directoryHref(groupId, path)} onClick={onOpen}>
                {name}
              </a>
            ) : (
              <button type="button" class="plain" onClick={onOpen}>
                {name.slice(0, extensionAt)}
                <wbr />
                {name.slice(extensionAt)}
              </button>
            )}
            {!isStopped && <CopiesBadge entry={entry} />}
            {isSearch && parentOf(path) !== '' && (
              <a class="quiet" href={directoryHref(groupId, parentOf(path))}>
                in {parentOf(path)}
              </a>
            )}
            {lock && (
              <span class="state is-locked">
                <Icon name="lock" />
                {lockedBy(lock)}
              </span>
            )}
            {isGateway && state === 'conflict' && (
              <span class="badge" title="Two people changed the file at once, and both versions were kept.">
                Conflict copy
              </span>
            )}
            {note && state !== 'problem' && state !== 'conflict' && (
              <span class="quiet">
                {state === 'ignored' ? (entry.args?.plain ?? `Ignored by the rule ${note}`) : note}
              </span>
            )}
          </div>
        </div>
      </td>
      <td class="by-size" title={totals && plural(totals.files, 'file')}>
        {(hasSize || totals) && formatSize(totals?.size ?? size)}
      </td>
      <td class="by-changed">{changedAt !== null && formatWhen(changedAt)}</td>
      <td class="by-editor" title={editor ? personLabel(editor) : undefined}>
        {editor && personName(editor)}
      </td>
    </>
  );
}

function shownStateOf({ state, file, totals }: EntryRow): keyof typeof STATES {
  const isOnlyHere = state === 'synced' && (file ?? totals)?.copies === 1;
  return isOnlyHere && hasUnsentFiles.value ? 'sending' : state;
}

function Status({ groupId, entry, canEdit }: { groupId: Id; entry: EntryRow; canEdit: boolean }) {
  const { path, kind } = entry;
  const state = shownStateOf(entry);
  const fileName = fileNameOf(path);
  const transfer = downloads.value.find((row) => row.group_id === groupId && row.file_name === fileName);
  if (transfer && transfer.state !== 'complete' && state !== 'problem')
    return <ProgressLine transfer={transfer} isBrief={canEdit} />;

  if (state === 'remote' && !canEdit) return null;
  if (state === 'outdated') {
    if (kind === 'directory' || kind === 'link') return null;
    return (
      <button
        type="button"
        class="quiet-button"
        aria-label={`Update ${path}`}
        onClick={() => updateLocalCopy(groupId, entry)}
      >
        <Icon name="download" />
        <span>Update</span>
      </button>
    );
  }

  const [icon, text] = STATES[state];
  return (
    <span
      class={`state is-${state}`}
      title={(state === 'problem' && entry.note && reasonTextForPage({ ...entry, message: entry.note })) || text}
    >
      <Icon name={icon} />
      <span>{text}</span>
    </span>
  );
}
