// Maps the names in a directory to the names of the trees, which are NFC and case-sensitive whatever the disk is.
import { isAscii, join, parentOf } from '../../../../codec/group-path.ts';
import type { TreeView } from '../../core/entries.ts';
import type { Disk } from '../../ports/disk.ts';

/**
 * Names that a disk may treat as another name. FAT, NTFS and SMB drop dots and spaces at an end, have short names such
 * as `LONGNA~1`, and name a stream after a colon.
 */
const MAY_BE_ALIAS = /[. ]$|^ |~\d|:/;
/** The basic Latin, Greek and Cyrillic letters. Disks disagree on the other case of letters such as ß. */
const FOLDED_EVERYWHERE = /[A-Za-zΑ-Ωα-ρσ-ωА-я]/;

/**
 * Reports whether `stat` cannot show whether the directory has exactly this name: it may have other spellings, or the
 * disk may ignore case or a final dot.
 */
export function needsListing(disk: Disk, directory: string, name: string): boolean {
  if (!isAscii(name) || MAY_BE_ALIAS.test(name)) return true;
  const upper = name.toUpperCase();
  const other = upper === name ? name.toLowerCase() : upper;
  return other !== name && disk.stat(join(directory, other)) !== null;
}

/**
 * Reports whether `stat` may have found this directory under another name, apart from its Unicode form. It probes
 * the other case of one letter, and prefers an ASCII one, since some disks fold no others.
 */
export function mayBeAlias(disk: Disk, directory: string, name: string): boolean {
  if (MAY_BE_ALIAS.test(name)) return true;
  const letter = (/[a-z]/i.exec(name) ?? /\p{Changes_When_Casemapped}/u.exec(name))?.[0];
  if (letter === undefined) return false;
  if (!FOLDED_EVERYWHERE.test(letter)) return true;

  const other = letter === letter.toUpperCase() ? letter.toLowerCase() : letter.toUpperCase();
  const probe = join(directory, name.replace(letter, other));
  // The other case is looked up, so that a system that only repeats the given name confirms nothing.
  return disk.stat(probe) !== null && disk.listedName(probe)?.normalize() !== name.normalize();
}

/** Reports whether two targets of a symlink differ at most in Unicode normalisation. */
export function isSameTarget(a: string, b: string): boolean {
  return a === b || a.normalize() === b.normalize();
}

/** Returns the target of the group's symlink at `path`, with each name as this disk spells it or will spell it. */
export function spellTarget(view: TreeView, path: string, target: string): string {
  if (isAscii(target)) return target;
  let at = parentOf(path);
  const spell = (name: string): string => {
    if (name === '..') at = parentOf(at);
    if (name === '' || name === '.' || name === '..') return name;
    at = join(at, name.normalize());
    return view.get(at).marks.spelling ?? name.normalize();
  };
  return target.split('/').map(spell).join('/');
}
