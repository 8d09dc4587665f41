// The words for a change, which Home and History share.
import type { Activity } from '../../../codec/tracker/activity-rpc.ts';
import { lastNameOf } from '../../render/paths.ts';

const ACTION_LABELS: Partial<Record<Activity['type'], string>> = {
  published: 'Uploaded by',
  replaced: 'Changed by',
  restored: 'Restored by',
  removed: 'Deleted by',
  received: 'Uploaded through a link for',
  lost: 'Its last copy left with',
  linked: 'Link made by',
  unlinked: 'Link revoked by',
};

type Change = Pick<Activity, 'type' | 'renamed_from' | 'file_name' | 'is_directory'>;

/** Returns the words before a person's name, such as "Deleted by". null: the event needs a whole sentence. */
export function actionLabelOf({ type, renamed_from, file_name, is_directory }: Change): string | null {
  if (file_name === null) return null;
  if (renamed_from !== null) return lastNameOf(renamed_from) === lastNameOf(file_name) ? 'Moved by' : 'Renamed by';
  return type === 'published' && is_directory ? 'Created by' : (ACTION_LABELS[type] ?? null);
}
