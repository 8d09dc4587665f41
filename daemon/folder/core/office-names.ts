// The lock files that LibreOffice (`.~lock.NAME#`), Microsoft Office (`~$NAME`) and design programs put beside an open
// document. Each needs a default rule in rules/ignore.ts, since only an ignored lock file counts.

const LOCK_FILE = /^(?:\.~lock\.(.+)#|~\$(.+))$/s;
const OTHER_LOCK_FILE = /.(?:\.(?:dwl2?|laccdb|prlock|idlk|3dm\.rhl|(?:pln|kicad_\w+)\.lck)|~lock~)$/s;
/** Other programs' documents, and the replacements that turn their names into those of their lock files. */
const OTHER_PROGRAMS: readonly (readonly [document: RegExp, ...lockFiles: string[]])[] = [
  [/\.(?:dwg|dwt|dxf)$/i, '.dwl', '.dwl2'], // AutoCAD
  [/\.accd[be]$/i, '.laccdb'], // Access
  [/\.prproj$/i, '.prlock'], // Premiere Pro
  [/\.3dm$/, '$&.rhl'], // Rhino
  [/\.pln$/, '$&.lck'], // Archicad
  [/^.+\.kicad_\w+$/s, '~$&.lck'], // KiCad
  [/\.af(?:design|photo|pub)?$/i, '$&~lock~'], // Affinity
];
/** InDesign's lock file has the start of the document's name in lower case, and a random part. */
const INDESIGN = { document: /^(.+)\.(?:indd|icml)$/is, lockFile: /^~(.+)~[^~]+\.idlk$/s, stemLengthMax: 18 };

/** Reports whether a name is that of a LibreOffice or Microsoft Office lock file. No user's file has such a name. */
export function isOfficeLockFile(name: string): boolean {
  return LOCK_FILE.test(name);
}

/** Reports whether a name is that of any known program's lock file. */
export function isLockFile(name: string): boolean {
  return LOCK_FILE.test(name) || OTHER_LOCK_FILE.test(name);
}

/** Returns the names that a document's lock files may have. */
export function lockFilesOf(name: string, siblings: () => readonly string[]): string[] {
  const stem = INDESIGN.document.exec(name)?.[1];
  if (stem !== undefined) {
    const startOf = (text = ''): string => text.toLowerCase().slice(0, INDESIGN.stemLengthMax);
    return siblings().filter((sibling) => startOf(INDESIGN.lockFile.exec(sibling)?.[1]) === startOf(stem));
  }
  const others = OTHER_PROGRAMS.flatMap(([document, ...lockFiles]) =>
    document.test(name) ? lockFiles.map((lockFile) => name.replace(document, lockFile)) : [],
  );
  return [...new Set([`.~lock.${name}#`, `~$${name}`, `~$${shortened(name)}`, ...others])];
}

/** Returns the names that a lock file may stand for: `~$ Minutes.docx` fits `01 Minutes.docx` and `02 Minutes.docx`. */
export function documentsOf(lockFile: string, siblings: () => readonly string[]): string[] {
  const libre = LOCK_FILE.exec(lockFile)?.[1];
  if (libre !== undefined) return [libre];
  const fitting = siblings().filter(
    (name) => !isLockFile(name) && lockFilesOf(name, () => [lockFile]).includes(lockFile),
  );
  // A DXF file beside a drawing of the same name is its export.
  const drawings = /\.dwl2?$/.test(lockFile) ? fitting.filter((name) => /\.dwg$/i.test(name)) : [];
  return drawings.length > 0 ? drawings : fitting;
}

/** Returns the day in the text of a LibreOffice lock file as YYYY-MM-DD, or null. Unlike the mtime, a copy keeps it. */
export function dayOfLock(text: string): string | null {
  return /,(\d\d)\.(\d\d)\.(\d{4}) \d\d:\d\d,/.exec(text)?.slice(1).reverse().join('-') ?? null;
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
  const short = (hostName: string): string => hostName.split('.')[0]!.toLowerCase();
  return LOCK_FILE.exec(name)?.[1] !== undefined && writer === account && short(writerHost) === short(host);
}
