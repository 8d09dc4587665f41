/** The metadata files that file managers create, such as `.DS_Store`. A shared directory ignores them. */
export const SYSTEM_FILES: ReadonlySet<string> = new Set(['.DS_Store', 'Thumbs.db', 'desktop.ini', '.directory']);

/** Where a download sets the user's changes aside if they cannot go beside its directory. It is never published. */
export const SET_ASIDE_DIRECTORY = '.mt-old';
