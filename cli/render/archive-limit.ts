// Describes what a new limit for a folder's archive will delete, for the prompt of `mt sync --archive-limit`.
import type { ArchivePreview } from '../../codec/control/preview-api.ts';
import { formatSize, plural } from './numbers.ts';

/**
 * A limit below this gets a warning, because it keeps almost nothing. It probably lacks its unit, or 0 was meant as no
 * limit.
 */
const USEFUL_BYTES_MIN = 2 ** 20;

/** Returns the warnings for a new limit. Versions that the store has confirmed are no loss, and get none. */
export function archiveLimitWarnings(groupId: string, typed: string, preview: ArchivePreview): string[] {
  const bytes = preview.limit ?? Number.POSITIVE_INFINITY;
  const warnings: string[] = [];
  if (preview.unconfirmed.files > 0) {
    const what = versionsText(preview.unconfirmed);
    warnings.push(
      `A limit of ${formatSize(bytes)} deletes ${what} from this computer's version archive of ${groupId}. The server has confirmed no copy, so that may be for good.`,
    );
  }
  if (bytes < USEFUL_BYTES_MIN) {
    const isBare = bytes > 0 && /^\s*[\d.,]+\s*$/.test(typed);
    const advice = isBare
      ? `A number without a unit is bytes: write ${typed.trim()}G for gigabytes.`
      : 'For no limit, write: none';
    warnings.push(`From now on, earlier versions beyond ${formatSize(bytes)} are deleted at once. ${advice}`);
  }
  return warnings;
}

/** Describes the versions that a new limit deletes without a loss; null if there are none. */
export function archiveLimitNote({ in_store }: ArchivePreview): string | null {
  if (in_store.files === 0) return null;
  return `The server has confirmed its copy of ${versionsText(in_store)}, which this limit deletes from this computer.`;
}

function versionsText({ files, size }: ArchivePreview['in_store']): string {
  return `${plural(files, 'earlier version or deleted file', 'earlier versions and deleted files')} (${formatSize(size)})`;
}
