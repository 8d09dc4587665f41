// The viewer's address: `?view=<path>` at the end of the fragment, so that the listing below keeps its state. Every
// change is a `hashchange`.

const VERSIONS = '&details';

/** Returns the viewed file's path; null if the viewer is closed. */
export function viewedPath(): string | null {
  return new URLSearchParams(/\?.*/.exec(location.hash)?.[0]).get('view') || null;
}

/** Reports whether the URL requests the file's versions, as that of `mt desktop show` does. */
export function wantsVersions(): boolean {
  return location.hash.endsWith(VERSIONS);
}

/** Opens a file in the viewer with a new history entry, so that Back closes it. */
export function openViewer(path: string, { showsVersions = false } = {}): void {
  // The entry keeps its listing's state, and so its search and position.
  history.pushState(
    { ...history.state, isAfterListing: true },
    '',
    viewerUrlOf(path) + (showsVersions ? VERSIONS : ''),
  );
  dispatchEvent(new HashChangeEvent('hashchange'));
}

/** Changes the viewed file without adding a history entry. null closes the viewer. */
export function replaceViewedPath(path: string | null): void {
  history.replaceState(history.state, '', viewerUrlOf(path));
  dispatchEvent(new HashChangeEvent('hashchange'));
}

/**
 * Closes the viewer. It goes back only if the listing is the previous history entry, so a user who came straight to the
 * viewer stays on this page.
 */
export function closeViewer(): void {
  if (!history.state?.isAfterListing) return replaceViewedPath(null);
  // Going back takes a moment, in which a second call must not go back further.
  history.replaceState({ ...history.state, isAfterListing: false }, '');
  history.back();
}

/** Returns the current URL with the viewer open on `path`, or closed if that is null. */
export function viewerUrlOf(path: string | null): string {
  const listing = location.hash.slice(1).split('?')[0]!;
  const fragment = path === null ? listing : `${listing}?view=${path.split('/').map(encodeURIComponent).join('/')}`;
  return location.pathname + location.search + (fragment && `#${fragment}`);
}
