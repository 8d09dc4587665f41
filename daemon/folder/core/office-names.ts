// The lock files that LibreOffice (`.~lock.NAME#`) and Microsoft Office (`~$NAME`) put beside an open document.

const LOCK_FILE = /^(?:\.~lock\.(.+)#|~\$(.+))$/s;

/** Reports whether a name is that of a LibreOffice or Microsoft Office lock file. */
export function isLockFile(name: string): boolean {
  return LOCK_FILE.test(name);
}

/** Returns the names that a document's lock file may have. */
export function lockFilesOf(name: string): string[] {
  return [...new Set([`.~lock.${name}#`, `~$${name}`, `~$${shortened(name)}`])];
}

/** Returns the names that a lock file may stand for: `~$ Minutes.docx` fits `01 Minutes.docx` and `02 Minutes.docx`. */
export function documentsOf(lockFile: string, siblings: () => readonly string[]): string[] {
  const [, libre, microsoft] = LOCK_FILE.exec(lockFile) ?? [];
  if (microsoft === undefined) return libre === undefined ? [] : [libre];
  return siblings().filter((name) => !isLockFile(name) && (name === microsoft || shortened(name) === microsoft));
}

/**
 * Returns the part of a document's name that Microsoft Office keeps in its lock file's name. Word drops one character
 * of a name with a stem of 7, and two of a longer one. Excel and PowerPoint drop none.
 */
function shortened(name: string): string {
  return /\.(xl|pp)\w+$/i.test(name) ? name : name.slice(Math.min(2, Math.max(0, name.lastIndexOf('.') - 6)));
}

/**
 * Reports whether a lock file is LibreOffice's, and of this account on this computer. Its text is `full
 * name,account,host,date,profile;`.
 */
export function isLockOf(name: string, text: string, { account, host }: Record<'account' | 'host', string>): boolean {
  const [, writer, writerHost = ''] = text.split(/(?<!\\),/);
  const short = (one: string): string => one.split('.')[0]!.toLowerCase();
  return LOCK_FILE.exec(name)?.[1] !== undefined && writer === account && short(writerHost) === short(host);
}
