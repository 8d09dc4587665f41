// Decides whether a directory's ZIP archive may be sent: it must be complete, or be exactly the partial archive that an
// earlier error offered.
import { type Archive, type ExactListing, type MissingFiles, type ZipSource, zipOf } from '../../../codec/http/zip.ts';
import { maskBidi } from '../../../codec/text/bidi.ts';
import type { PathRow } from '../../../codec/tracker/path-rpc.ts';
import type { GroupTree } from '../../transfers/reader/group-tree.ts';
import { refusalOf } from '../../tree-downloads/base/write-subtree.ts';
import { PublicError } from './errors.ts';

/**
 * The query parameter that requests an archive without its missing files. Its value identifies those bytes, so that the
 * download can resume.
 */
const REST_PARAMETER = 'rest';

export const OLD_LINK_MESSAGE = 'This link is old, and may lack files that were changed or deleted after it was made';

/** The error for a ZIP download that would lack files. It offers the URL of the partial archive. */
export class IncompleteArchive extends PublicError {
  readonly missing: MissingFiles;
  /** The URL of the archive without the missing files. */
  readonly restUrl: string;

  constructor(missing: MissingFiles, restUrl: string) {
    const [lacks, files] = missing.count === 1 ? ['one file', 'this file'] : [`${missing.count} files`, 'these files'];
    const start = `${missing.hasUnknown ? `${OLD_LINK_MESSAGE}. The ZIP file would also` : 'The ZIP file would'} lack ${lacks}.`;
    if (missing.count === 0) super('PATH_NOT_FOUND', OLD_LINK_MESSAGE, 'Ask its sender for a new link.');
    else if (missing.isGone) super('PATH_NOT_FOUND', `${start} No computer has ${files} any more`);
    else super('NO_SEEDERS', `${start} No computer that has ${files} is online`, 'Try again later.');
    this.missing = missing;
    this.restUrl = restUrl;
  }

  /** Formats the missing files and the partial archive's URL as plain text. @param origin the gateway's origin. */
  detailsAt(origin: string): string {
    const { count, paths } = this.missing;
    const lines = [...paths.map(maskBidi), ...(count > paths.length ? [`and ${count - paths.length} more`] : [])];
    return `${lines.map((line) => `\n  ${line}`).join('')}\nThe other files: ${origin}${this.restUrl}`;
  }
}

/**
 * Checks that the archive is the one that `url` requests.
 * @param url the request's path and query.
 * @throws IncompleteArchive; `versionReplaced` if the partial archive has changed since it was offered.
 */
export function requireRequestedArchive(archive: Archive, url: string): void {
  const requested = parametersOf(url).get(REST_PARAMETER);
  if (requested === shortTagOf(archive) || (requested === null && !archive.missing)) return;
  throw archive.missing ? new IncompleteArchive(archive.missing, partialArchiveUrlOf(archive, url)) : versionReplaced();
}

/**
 * Returns an archive that unpacks to what `mt download_snapshot` writes. It is never partial.
 * @throws MtError FORBIDDEN for an entry that the command refuses; PATH_NOT_FOUND or NO_SEEDERS for a missing file.
 */
export async function exactArchiveOf(
  source: ZipSource & { readonly tree: GroupTree },
  signal: AbortSignal,
): Promise<Archive> {
  const { tree, directory, name } = source;
  const requireWritable = (path: string, { kind, target = '' }: Pick<PathRow, 'kind' | 'target'>): void => {
    const refusal = refusalOf({ path, kind, target }, { hasParent: true });
    if (!refusal) return;
    const message = `The ZIP file would contain "${maskBidi(path)}", and ${refusal.reason}`;
    throw new PublicError('FORBIDDEN', message, 'Download another directory, or single files.');
  };
  requireWritable(name, directory);

  // Paths count from the archive's top directory, so that no symlink leads out of it.
  const prefixLength = directory.path === '' ? 0 : directory.path.length + 1;
  const listExactly: ExactListing = (...request) =>
    tree.listExactly(...request, (entry) => requireWritable(entry.path.slice(prefixLength), entry));
  const archive = await zipOf({ ...source, listExactly }, signal);
  if (!archive.missing) return archive;

  const { count, paths, isGone } = archive.missing;
  const files = `"${maskBidi(paths[0]!)}"${count > 1 ? ` and ${count - 1} more` : ''}`;
  if (isGone)
    throw new PublicError('PATH_NOT_FOUND', `No computer has ${files} of this snapshot`, 'Use another snapshot.');
  throw new PublicError('NO_SEEDERS', `No computer that has ${files} is online`, 'Try again later.');
}

/** Returns the URL that downloads exactly this ZIP archive although it lacks files. */
export function partialArchiveUrlOf(archive: Archive, url: string): string {
  const parameters = parametersOf(url);
  parameters.set(REST_PARAMETER, shortTagOf(archive));
  return `${url.split('?', 1)[0]}?${parameters}`;
}

/** Builds the error for a download URL whose content has changed since it was issued. */
export function versionReplaced(): PublicError {
  const advice = 'Open the link or the page again, and download it from the start.';
  return new PublicError('PATH_NOT_FOUND', 'This has changed since its address was made', advice);
}

function shortTagOf({ tag }: Archive): string {
  return tag.slice(0, 24);
}

function parametersOf(url: string): URLSearchParams {
  return new URLSearchParams(/\?.*/.exec(url)?.[0]);
}
