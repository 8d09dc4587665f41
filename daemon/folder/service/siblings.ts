// Lists the folders between which the user can move entries. The scanner needs a list for each new entry, so the lists
// are cached.
import { getOrInsert } from '../../../codec/maps.ts';
import { pathWithin } from '../disk/root.ts';
import type { Sibling } from '../engine/engine.ts';
import type { Folder } from './folder.ts';

type Lists = Readonly<Record<'siblings' | 'predecessors', readonly Sibling[]>>;

export class Siblings {
  readonly #lists = new Map<string, Lists>();
  #folders: readonly Folder[] = [];

  /** @param folders all running ones. The array is replaced whenever one starts or stops. */
  of(folderId: string, folders: readonly Folder[]): Lists {
    if (folders !== this.#folders) this.invalidate();
    this.#folders = folders;
    return getOrInsert(this.#lists, folderId, () => {
      const own = folders.find(({ record }) => record.id === folderId);
      const others = folders.filter((other) => own && !covers(own, other) && !covers(other, own));
      const ended = folders.filter((other) => own && precedes(other, own));
      return {
        siblings: others.map(({ engine }) => engine.asSibling),
        predecessors: ended.map(({ engine }) => engine.asSibling),
      };
    });
  }

  /** Call it after a folder's directory or nesting has changed, or it has ended. */
  invalidate(): void {
    this.#lists.clear();
  }
}

/** Whether `former` is another group's ended folder that had the directory of `present`. */
function precedes(former: Folder, present: Folder): boolean {
  return !former.record.isActive && former.record.groupId !== present.record.groupId && covers(former, present);
}

/** Whether one folder also scans the other's directory, so that both see an entry that has not moved. */
function covers(outer: Folder, inner: Folder): boolean {
  if (outer.record.path === inner.record.path) return true;
  // The inner folder's marker keeps the outer one out. Once it is deleted, the inner one's private files must wait.
  if (inner.record.mode !== 'send') return false;
  const path = pathWithin(outer.record.path, inner.record.path);
  return path !== null && !outer.view.settings.nested.includes(path);
}
