// Decides whether a directory's ZIP archive may be sent: it must be complete, or be exactly the partial archive that an
// earlier error offered.
import type { Archive, MissingFiles } from '../../../codec/http/zip.ts';
import { maskBidi } from '../../../codec/text/bidi.ts';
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
    const start = `${missing.hasUnknown ? `${OLD_LINK_MESSAGE}. The archive would also` : 'The archive would'} lack ${lacks}.`;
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
