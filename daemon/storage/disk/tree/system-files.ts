/** The metadata files that file managers create, such as `.DS_Store`. A shared directory ignores them. */
export const SYSTEM_FILES: ReadonlySet<string> = new Set(['.DS_Store', 'Thumbs.db', 'desktop.ini', '.directory']);
