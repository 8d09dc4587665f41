// The legacy encodings in which each language is usually saved. Western languages need no row: theirs is the default.
import { orNull } from '../../../../codec/or-null.ts';

export interface LocalEncodings {
  readonly encodings: readonly string[];
  /** For a language in Latin script, its small letters beyond ASCII. */
  readonly letters?: string;
}

const CENTRAL_EUROPEAN = ['windows-1250', 'iso-8859-2'];

/** By languages, or by their script where that decides. */
const LOCAL_ENCODINGS: Readonly<Record<string, LocalEncodings>> = {
  cs: { encodings: CENTRAL_EUROPEAN, letters: 'áčďéěíňóřšťúůýž' },
  // With the letters of Czech names, and without the rare ŕ, whose byte is a Western à.
  sk: { encodings: CENTRAL_EUROPEAN, letters: 'áäčďéěíĺľňóôřšťúýž' },
  pl: { encodings: CENTRAL_EUROPEAN, letters: 'ąćęłńóśźż' },
  hu: { encodings: CENTRAL_EUROPEAN, letters: 'áéíóöőúüű' },
  ro: { encodings: CENTRAL_EUROPEAN, letters: 'ăâîşţ' },
  'bs hr sl sr': { encodings: CENTRAL_EUROPEAN, letters: 'čćđšž' },
  'az tr': { encodings: ['windows-1254'], letters: 'âçğıİîöşûü' },
  et: { encodings: ['windows-1257'], letters: 'äõöšüž' },
  lt: { encodings: ['windows-1257'], letters: 'ąčėęįšūųž' },
  lv: { encodings: ['windows-1257'], letters: 'āčēģīķļņšūž' },
  Cyrl: { encodings: ['windows-1251'] },
  Grek: { encodings: ['windows-1253'] },
  Hebr: { encodings: ['windows-1255'] },
  Arab: { encodings: ['windows-1256'] },
  Thai: { encodings: ['windows-874'] },
  Jpan: { encodings: ['shift_jis'] },
  Hans: { encodings: ['gb18030'] },
  Hant: { encodings: ['big5'] },
  Kore: { encodings: ['euc-kr'] },
};

/** Returns the rows for a language tag such as `cs-CZ`. Serbian has one for each of its scripts. */
export function localEncodingsOf(tag: string): LocalEncodings[] {
  const locale = orNull(() => new Intl.Locale(tag).maximize());
  const applies = (key: string): boolean => key === locale?.language || key === locale?.script;
  return Object.entries(LOCAL_ENCODINGS).flatMap(([keys, row]) => (keys.split(' ').some(applies) ? row : []));
}
