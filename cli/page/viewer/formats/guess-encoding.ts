// Guesses the legacy encoding of a text. chardet ranks the encodings by their languages' statistics, which say little
// about a few words, so an encoding also loses points for each sequence that no language writes. Statistics cannot
// place a list of names, so the encoding of the reader's language is preferred where the text is plausible in it.
import { analyse } from 'chardet';
import { type LocalEncodings, localEncodingsOf } from './local-encodings.ts';

/** The encodings that are guessed, with chardet's other name for each. A tie goes to the earlier one. */
const CANDIDATES: Readonly<Record<string, string | null>> = {
  'windows-1252': 'iso-8859-1',
  'windows-1250': 'iso-8859-2',
  'iso-8859-2': null,
  'windows-1254': 'iso-8859-9',
  'windows-1257': null,
  'windows-1251': null,
  'koi8-u': 'koi8-r',
  'windows-1253': 'iso-8859-7',
  'windows-1255': 'iso-8859-8',
  'windows-1256': null,
  shift_jis: null,
  'euc-jp': null,
  gb18030: null,
  big5: null,
  'euc-kr': null,
  'windows-874': null,
};
/** The confidence that chardet gives a multi-byte encoding merely for being able to decode a sample. */
const MERELY_VALID = 10;
/** The encodings in which a Western text still looks like words. */
const OTHER_LATIN = ['windows-1250', 'iso-8859-2', 'windows-1254', 'windows-1257'];
/** A lead that may be chance, in points times bytes. chardet gives about 300 for each trigram that it knows. */
const CHANCE_LEAD = 450;
/** The lead in points that overrides the reader's language, beyond chance. */
const PROSE_LEAD = 15;
/** The share of foreign letters that a text in the reader's language may have, for the names of foreigners. */
const FOREIGN_SHARE_MAX = 0.15;
const SAMPLE_BYTES = 16 * 1024;
/** The bytes before the first one beyond ASCII, so that its word is whole. */
const LEAD_BYTES = 64;

const IMPROBABLE = new RegExp(
  [
    // Undefined bytes, control characters, private use, half-width katakana and box drawing.
    /[\ufffd\x80-\x9f\ue000-\uf8ff\uff61-\uff9f\u2500-\u259f]/u,
    // Another script within a Latin word. The micro sign is a letter of no script.
    /[A-Za-z][^\P{L}\p{sc=Latin}µ]{1,3}(?![^\P{L}\p{sc=Latin}µ])|[^\P{L}\p{sc=Latin}µ](?=[a-z])/u,
    // A run of accented letters and symbols.
    /[\xa1-\u02ff\u2013-\u2122]{4,}/u,
    // Capitals after a small letter.
    /\p{Ll}[^\P{Lu}A-Z]+/u,
    // A symbol that stands in no word.
    /\p{L}?[¤¦¨¬¯±³¶¸¹¼-¾ƒˆˇ˘˛˜†‡‰‚₪]\p{L}/u,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gu',
);

/** The sample as one encoding decodes it. */
interface Reading {
  readonly encoding: string;
  readonly text: string;
  readonly score: number;
}

/**
 * Returns the WHATWG label of the likeliest encoding of bytes that are not UTF-8.
 * @param languages the reader's language tags, in order of preference.
 */
export function guessEncoding(bytes: Uint8Array, languages: readonly string[]): string {
  const start = Math.max(0, bytes.findIndex((byte) => byte > 0x7f) - LEAD_BYTES);
  const sample = bytes.subarray(start, start + SAMPLE_BYTES);
  const matches = analyse(sample);
  const readings = Object.entries(CANDIDATES).map(([encoding, alias]) => {
    const text = new TextDecoder(encoding).decode(sample, { stream: sample.length === SAMPLE_BYTES });
    const confidence = matches.find(({ name }) => [encoding, alias].includes(name.toLowerCase()))?.confidence ?? 0;
    return {
      encoding,
      text,
      score: (confidence === MERELY_VALID ? 0 : confidence) - 100 * improbableShareOf(text),
    };
  });
  const best = readings.reduce((a, b) => (b.score > a.score ? b : a));
  const western = readings.find(({ encoding }) => encoding === 'windows-1252')!;

  const contenders = readings.filter(({ score }) => best.score - score < PROSE_LEAD + CHANCE_LEAD / sample.length);
  // Among Latin encodings, the statistics count mostly ASCII words. Headings or English words say nothing about names.
  const isForeignProse = isProse(western.text) && matches[0]?.lang !== 'en';
  for (const local of languages.flatMap(localEncodingsOf)) {
    const trustsStatistics = isForeignProse || local.letters === undefined;
    const reading = plausibleReading(local, trustsStatistics ? contenders : readings, western);
    if (reading) return reading.encoding;
  }

  const isClose = OTHER_LATIN.includes(best.encoding) && (best.score - western.score) * sample.length < CHANCE_LEAD;
  if (isClose && improbableShareOf(western.text) === 0) return western.encoding;
  // Encodings that give the same text are indistinguishable.
  return readings.find(({ text }) => text === best.text)!.encoding;
}

/** Returns the reading that best fits a language, unless the text is implausible in all of its encodings. */
function plausibleReading(
  { encodings, letters }: LocalEncodings,
  readings: readonly Reading[],
  western: Reading,
): Reading | undefined {
  const misfitOf = ({ text }: Reading): number =>
    improbableShareOf(text) + (letters ? foreignShareOf(text, letters, western) : 0);
  return readings
    .filter((reading) => encodings.includes(reading.encoding) && misfitOf(reading) <= FOREIGN_SHARE_MAX)
    .sort((a, b) => countOf(b.text, /\p{L}/gu) - countOf(a.text, /\p{L}/gu) || misfitOf(a) - misfitOf(b))[0];
}

/** Among the characters that differ from the Western reading, returns the share that a language does not have. */
function foreignShareOf(text: string, letters: string, western: Reading): number {
  const alphabet = letters + letters.toUpperCase();
  const differing = [...text.matchAll(/\P{ASCII}/gu)].filter(({ index }) => text[index] !== western.text[index]);
  // Before a digit it is a symbol: Ł5 is £5.
  const foreign = differing.filter(({ index }) => !alphabet.includes(text[index]!) || /\d/.test(text[index + 1] ?? ''));
  return foreign.length / Math.max(1, differing.length);
}

/** Whether most words follow a space and begin with a small letter, unlike those of a table or a list of names. */
function isProse(text: string): boolean {
  return countOf(text, / \p{Ll}/gu) > countOf(text, /\p{L}+/gu) / 2;
}

export function countOf(text: string, pattern: RegExp): number {
  return text.match(pattern)?.length ?? 0;
}

function improbableShareOf(text: string): number {
  const countBeyondAscii = (part: string): number => part.match(/\P{ASCII}/gu)?.length ?? 0;
  return countBeyondAscii(text.match(IMPROBABLE)?.join('') ?? '') / Math.max(1, countBeyondAscii(text));
}
