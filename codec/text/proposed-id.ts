// Proposes a group's id from its name: "Human Resources" becomes `human-resources`.

/** Leaves space for a number within an id's 64 characters. */
const STEM_LENGTH_MAX = 56;
/** Latin letters that Unicode does not decompose. */
const LETTERS: Readonly<Record<string, string>> = {
  ß: 'ss',
  æ: 'ae',
  œ: 'oe',
  ø: 'o',
  ł: 'l',
  đ: 'd',
  ð: 'd',
  þ: 'th',
  ı: 'i',
};

/** Returns an unused id for a name. A name in a non-Latin script gives `group`. @param taken the existing ids. */
export function proposedId(name: string, taken: readonly string[]): string {
  if (name.trim() === '') return '';
  const letters = [...name.normalize('NFKD').toLowerCase()].map((letter) => LETTERS[letter] ?? letter).join('');
  const words = letters.replace(/[\p{M}'’]/gu, '').replace(/[^a-z0-9._]+/g, '-');
  const stem = words.slice(0, STEM_LENGTH_MAX).replace(/^[-._]+|[-.]+$/g, '') || 'group';
  const used = new Set(taken.map((id) => id.toLowerCase()));
  let id = stem;
  for (let number = 2; used.has(id); number++) id = `${stem}-${number}`;
  return id;
}
