// The viewer's address: `?view=<path>` at the end of the fragment, so that the listing below keeps its state. Every change is a `hashchange`.

/** The state of a history entry that lies directly after its listing's. */
const AFTER_LISTING = 'after listing';

/** null: the viewer is closed. */
export function viewedPath(): string | null {
  return new URLSearchParams(/\?.*/.exec(location.hash)?.[0]).get('view') || null;
}

/** Whether the address asks for the file's versions, as that of `mt desktop show` does. */
export function wantsVersions(): boolean {
  return location.hash.endsWith('&details');
}

/** Adds a history entry, so that Back closes the viewer. */
export function openViewer(path: string): void {
  history.pushState(AFTER_LISTING, '', addressOf(path));
  dispatchEvent(new HashChangeEvent('hashchange'));
}

/** Adds no history entry. */
export function viewInstead(path: string | null): void {
  history.replaceState(history.state, '', addressOf(path));
  dispatchEvent(new HashChangeEvent('hashchange'));
}

/** Somebody who came straight to the viewer's address stays on this page. */
export function closeViewer(): void {
  if (history.state !== AFTER_LISTING) return viewInstead(null);
  // Going back takes a moment, in which a second call must not go back further.
  history.replaceState(null, '');
  history.back();
}

export function addressOf(path: string | null): string {
  const listing = location.hash.slice(1).split('?')[0]!;
  const fragment = path === null ? listing : `${listing}?view=${path.split('/').map(encodeURIComponent).join('/')}`;
  return location.pathname + location.search + (fragment && `#${fragment}`);
}
