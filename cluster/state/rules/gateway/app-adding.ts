// The limits of an app password that only adds. It changes no entry, except to fill or date its own new file.
//
//   the name of an upload has                       the upload
//   nothing, or the password's own empty file       takes the name
//   this content, or a numbered form of it has      adds only a holder
//   anything else                                   gets a numbered name
import { MtError } from '../../../../codec/errors.ts';
import { join, leafName, parentOf } from '../../../../codec/group-path.ts';
import { type AppEdit, addOnlyError } from '../../../../codec/tracker/app-rpc.ts';
import type { Transaction } from '../../access/transaction.ts';
import type { Payloads } from '../../log/types.ts';
import type { AppPassword } from '../../model/app-passwords.ts';
import type { File } from '../../model/entry.ts';
import { isOwnNewFile, pathBelow } from '../../queries/app-queries.ts';
import { addCompleteShare } from '../../tree/holding.ts';
import { findIgnoringCase } from '../../tree/similar-names.ts';
import { findNumberedCopy, isPathUnused, numberedNames } from './numbered-names.ts';
import { openSpool, requireSpoolQuota } from './spools.ts';

/** Throws FORBIDDEN unless the edit creates a directory or touches the app password's own new file. */
export function requireAddition(tx: Transaction, app: AppPassword, op: AppEdit['op'], path: string): void {
  const entry = tx.state.entries.at(app.terms.group, path);
  const isAllowed = op === 'mkdir' || (op === 'touch' && entry && isOwnNewFile(app, entry, tx.now));
  if (!isAllowed) throw addOnlyError();
}

/**
 * Returns the file that already has this upload, if any, and makes the spool its holder: the earlier copies may be
 * lost, and the phone may delete its own next.
 * @param hash in hex.
 */
export function holdDuplicateUpload(
  tx: Transaction,
  { terms: { group, user } }: AppPassword,
  { path, hash, holder }: { path: string; hash: string; holder: Payloads['app_upload']['holder'] },
): File | undefined {
  const named = findIgnoringCase(tx.state, group, path);
  const file = (named?.content.manifestHash === hash ? named : findNumberedCopy(tx.state, group, path, hash)) as
    | File
    | undefined;
  if (!file) return undefined;
  requireSpoolQuota(tx.state, user, holder.fingerprint, 'member');
  addCompleteShare(tx, file, openSpool(tx, group, user, holder).daemon);
  return file;
}

/**
 * Returns the path for an add-only upload: the requested path or a numbered form.
 * @throws MtError INVALID_NAME, FILE_EXISTS
 */
export function pathToAdd(tx: Transaction, app: AppPassword, path: string): string {
  const { group } = app.terms;
  const taken = findIgnoringCase(tx.state, group, path);
  if (!taken || (taken.path === path && taken.content.size === 0 && isOwnNewFile(app, taken, tx.now))) return path;
  const directory = parentOf(path);
  const free = numberedNames(leafName(path), tx.index).find((name) =>
    isPathUnused(tx.state, group, join(directory, name)),
  );
  if (free !== undefined) return pathBelow(directory, free);
  throw new MtError('FILE_EXISTS', `"${path}" and its numbered names are taken`, 'Send it again.');
}
