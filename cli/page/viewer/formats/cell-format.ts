// A cell's value as its number format shows it (ECMA-376 part 1, §18.8.31).
import { format, formatColor, getFormatDateInfo, getFormatFromId, isValidFormat } from 'numfmt';

/** Formats a spreadsheet cell's value for display. */
export type CellFormat = (value: number | string) => string;

/** From the 1900 date system's first day to the 1904 system's. */
export const DAYS_TO_1904 = 1_462;
/** Excel's own limit for a code. It also bounds the text that a code copies for each cell. */
const LENGTH_MAX = 255;

/**
 * The General format. Spreadsheets keep 15 digits, so that 0.1 + 0.2 is 0.3. numfmt's General would shorten a barcode
 * to 4.8929E+12.
 */
export const GENERAL: CellFormat = (value) =>
  String(typeof value === 'string' || Number.isSafeInteger(value) ? value : Number(value.toPrecision(15)));

/**
 * Returns a built-in format's code. The short date, which follows the reader's system in Excel, becomes the unambiguous
 * ISO 8601.
 */
export function builtInCodeOf(id: number): string {
  return (getFormatFromId(id) || 'General').replace('m/d/yyyy', 'yyyy-mm-dd');
}

/** Compiles a number format code. @returns null if it is invalid or too long. */
export function cellFormatOf(written: string, is1904: boolean): CellFormat | null {
  if (/^(\[\$-\w+\])?(general|@|)$/i.test(written)) return GENERAL;
  if (written.length > LENGTH_MAX || !isValidFormat(written)) return null;

  const { type, year, month, day } = getFormatDateInfo(written);
  const isDate = year || month || day;
  const isTime = !isDate && (type !== 'none' || /\[(h+|m+|s+)\]/i.test(written));
  // A currency's locale would swap the point and the comma in some cells of a sheet.
  const code = isDate ? written : written.replaceAll(/\[\$([^\]-]*)-[^\]]*\]/g, (_, sign) => sign && `[$${sign}]`);
  if (!isValidFormat(code)) return null;

  const sections: string[] = code.match(/(?:"[^"]*"|\\.|[^;])+/g) ?? [];
  const repeatsText = code.indexOf('@') !== code.lastIndexOf('@');
  const textOf = (value: number): string => {
    if (isDate) return format(code, is1904 ? value + DAYS_TO_1904 : value);
    if (!isTime || value >= 0) return format(code, value);
    // numfmt counts a negative time back from midnight, which turns -36:00 into -12:00.
    const [positive, negative = '@'] = sections;
    return negative.includes('@') ? `-${format(positive!, -value)}` : format(negative, -value);
  };

  return (value) => {
    if (typeof value === 'string') return repeatsText || value.length > LENGTH_MAX ? value : format(code, value);
    const text = textOf(value).trim();
    // The table has no colours, so a number that is negative only by its colour needs a sign.
    const isColoured = value < 0 && formatColor(code, value) !== formatColor(code, -value);
    return isColoured && /[1-9]/.test(text) && text === textOf(-value).trim() ? `-${text}` : text;
  };
}
