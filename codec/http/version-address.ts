// The address of one version of what a link shows. It ends in the name to save it under, and never yields the bytes of
// another version, so a client may resume it without a validator.
//
//   /f/<secret>/<version>/<name of the link's top>[/<path>][.zip]
//
// A file's version is the start of its manifest hash. A directory's is `r` and a revision of the group, and it
// downloads as a ZIP archive.

const HASH_DIGITS = 24;

/** A file's or a directory's version in a link's URL. `offset` is the file's position in a bundle. */
export type Version = { readonly hash: string; readonly offset?: number } | { readonly revision: number };

/** Returns the URL segment that fixes a download to one revision or content hash. */
export function versionSegmentOf(version: Version): string {
  if ('revision' in version) return `r${version.revision}`;
  return version.hash.slice(0, HASH_DIGITS) + (version.offset ? `-${version.offset}` : '');
}

/**
 * Returns the URL of one version.
 * @param downloadUrl the link's download URL, with or without its origin.
 * @param path the last component of the link's path, or the group's name; then any names below that.
 */
export function versionUrlOf(downloadUrl: string, path: string, version: Version): string {
  // Mail programs and Markdown end a URL at some of the characters that encodeURIComponent leaves.
  const encode = (name: string) =>
    encodeURIComponent(name).replaceAll(/[!'()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`);
  const names = path.split('/').map(encode).join('/') + ('revision' in version ? '.zip' : '');
  return downloadUrl.replace(/\/d\/(\w+)$/, (_, secret) => `/f/${secret}/${versionSegmentOf(version)}/${names}`);
}
