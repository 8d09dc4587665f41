// Stores what removed folders ignored until another folder has inherited it. The command that removes them may fail or
// be killed before it starts one, and it starts only one.

import type { Sqlite } from '../../storage/database/database.ts';
import { type Setting, SettingsTable } from '../../storage/database/settings-table.ts';
import type { InheritanceSource } from '../rules/inheritance.ts';
import type { FolderRecord } from '../rules/settings.ts';

type GroupParams = Pick<FolderRecord, 'userId' | 'groupId'>;

export class RemovedFolders {
  readonly #settings: SettingsTable;

  constructor(db: Sqlite) {
    this.#settings = new SettingsTable(db);
  }

  of(group: GroupParams): InheritanceSource[] {
    return this.#all().filter((removed) => isOf(group, removed));
  }

  add({ userId, groupId }: GroupParams, source: InheritanceSource): void {
    this.#settings.set('removed_folders', [...this.#all(), { ...source, userId, groupId, state: 'removed' }]);
  }

  /**
   * Drops the rules that a folder has inherited, since `mt ignore` now changes them there. Records that apply only in
   * another directory are kept.
   */
  onInherited(successor: FolderRecord): void {
    if (this.of(successor).length === 0) return;
    const left = this.#all().flatMap((removed) => {
      if (!isOf(successor, removed)) return removed;
      const records = removed.path === successor.path ? [] : removed.records.filter(({ isOfRule }) => !isOfRule);
      return records.length > 0 ? { ...removed, localRules: [], keptRules: [], records } : [];
    });
    this.#settings.set('removed_folders', left);
  }

  #all(): Setting<'removed_folders'> {
    return this.#settings.get('removed_folders') ?? [];
  }
}

function isOf(group: GroupParams, { userId, groupId }: GroupParams): boolean {
  return userId === group.userId && groupId === group.groupId;
}
