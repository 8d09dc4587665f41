// Reads the visible cells of an xlsx file as text, and names what else each sheet has (ECMA-376 part 1, §18). It
// calculates nothing.

import { DAY_MS } from '../../../../codec/time.ts';
import { builtInCodeOf, type CellFormat, cellFormatOf, DAYS_TO_1904, GENERAL } from './cell-format.ts';
import { type Attributes, isTrue, OfficePackage, pathOfType } from './office-package.ts';
import { OfficeRefusal, type Parts } from './office-zip.ts';
import { Omissions } from './omissions.ts';

/** The most cells in a workbook, counting the rectangle up to each sheet's last value. */
const CELLS_MAX = 30_000_000;
/** An empty row costs as much as a few cells. */
const ROW_CELLS_MIN = 8;
const DAYS_TO_1970 = 25_569;
/** The nouns for objects that are not shown, by their element in a sheet, its drawing or its comments. */
const OBJECTS = new Map(
  Object.entries({
    chart: 'chart',
    sparkline: 'chart',
    relIds: 'diagram',
    pic: 'picture',
    sp: 'shape',
    comment: 'comment',
    oleObject: 'embedded object',
    control: 'form control',
  }),
);
/** The reading of Japanese text, which a cell stores behind that text. */
const PRONUNCIATION = 'rPh';
const REMARKS = {
  uncalculated: 'Some formulas have no stored result, and are shown as formulas.',
  placeholders: 'This file asks to be recalculated, so a formula that shows 0 may have another result.',
  unformatted: 'Some numbers are shown without their format, which the viewer cannot read.',
};

/** A worksheet's visible cells as text, with notes on what the preview leaves out. */
export interface Sheet {
  readonly name: string;
  readonly rows: readonly (readonly (string | undefined)[])[];
  readonly remarks: readonly string[];
}

/** What the sheets share. */
interface Book {
  readonly file: OfficePackage;
  readonly strings: readonly string[];
  readonly formats: readonly (CellFormat | null)[];
  readonly is1904: boolean;
  readonly needsRecalculation: boolean;
  readonly hiddenSheetCount: number;
  cellsLeft: number;
}

/** A cell's value, inline text and formula. Each is null if its element is absent. */
interface Cell {
  readonly attributes: Attributes;
  v: string | null;
  t: string | null;
  f: string | null;
}

/** Reads a workbook's visible sheets. @returns at least one sheet. @throws OfficeRefusal */
export function readWorkbook(parts: Parts): Sheet[] {
  const file = new OfficePackage(parts);
  const main = file.mainPath('xl/workbook.xml');
  const relations = file.relationsOf(main);
  const paths = new Map(relations.map(({ id, path }) => [id, path]));

  /** The sheets' names by path, so that no part is read twice. */
  const names = new Map<string, string>();
  let is1904 = false;
  let needsRecalculation = false;
  let hiddenSheetCount = 0;
  file.walk(main, {
    open(name, attributes, parent) {
      if (!parent && name !== 'workbook') throw new OfficeRefusal('misnamed');
      if (name === 'workbookPr') is1904 ||= isTrue(attributes.date1904);
      if (name === 'calcPr') needsRecalculation = isTrue(attributes.fullCalcOnLoad);
      if (parent !== 'sheets') return;
      const path = paths.get(Object.entries(attributes).find(([key]) => key.endsWith(':id'))?.[1] ?? '');
      if (/hidden/i.test(attributes.state ?? '')) hiddenSheetCount++;
      else if (path) names.set(path, unescaped(attributes.name ?? ''));
      else throw new OfficeRefusal('damaged');
    },
  });
  if (names.size === 0) return [{ name: 'No sheet', rows: [], remarks: ['This workbook has no visible sheet.'] }];

  const book: Book = {
    file,
    is1904,
    needsRecalculation,
    hiddenSheetCount,
    cellsLeft: CELLS_MAX,
    strings: readStrings(file, pathOfType(relations, 'sharedStrings')),
    formats: readFormats(file, pathOfType(relations, 'styles'), is1904),
  };
  return [...names].map(([path, name]) => ({ name, ...readSheet(book, path) }));
}

function readStrings(file: OfficePackage, path: string | undefined): string[] {
  const strings: string[] = [];
  file.walk(path, {
    open: (name) => name === 'si' && strings.push(''),
    muted: PRONUNCIATION,
    text(text, name) {
      if (name === 't') strings[strings.length - 1] += text;
    },
  });
  return strings.map(unescaped);
}

function readFormats(file: OfficePackage, path: string | undefined, is1904: boolean): Book['formats'] {
  const codes = new Map<number, string | undefined>();
  const ids: number[] = [];
  file.walk(path, {
    open(name, { numFmtId = '0', formatCode }, parent) {
      if (parent === 'numFmts') codes.set(Number(numFmtId), formatCode);
      if (name === 'xf' && (parent === 'cellXfs' || (parent === 'Fallback' && ids.length > 0)))
        ids.push(Number(numFmtId));
    },
  });
  const formats = new Map(
    [...new Set(ids)].map((id) => [id, cellFormatOf(codes.get(id) ?? builtInCodeOf(id), is1904)]),
  );
  return ids.map((id) => formats.get(id)!);
}

function readSheet(book: Book, path: string): Omit<Sheet, 'name'> {
  const omissions = new Omissions();
  const remarks = new Set<string>();
  const rows: (string[] | undefined)[] = [];
  const hiddenRows = new Set<number>();
  const hiddenSpans: [first: number, last: number][] = [];
  const merged: string[] = [];
  let row = -1;
  let column = -1;
  let width = 0;
  let cell: Cell | null = null;
  const areaOf = (height: number): number => height * Math.max(width, ROW_CELLS_MIN);
  const countObject = (name: string, _: Attributes, parent: string | undefined): void => {
    if (OBJECTS.has(name) && parent !== 'Fallback') omissions.add(OBJECTS.get(name)!);
  };
  book.file.walk(path, {
    open(name, attributes, parent) {
      const { r, hidden, min, max } = attributes;
      if (name === 'c' && parent === 'row') {
        [row, column] = positionOf(r, row, column + 1);
        cell = { attributes, v: null, t: null, f: null };
      } else if (cell && (name === 'v' || name === 'f')) cell[name] = '';
      else if (name === 'row' && parent === 'sheetData') {
        [row, column] = positionOf(r, row + 1, -1);
        if (isTrue(hidden)) hiddenRows.add(row);
      } else if (name === 'col' && isTrue(hidden)) hiddenSpans.push([Number(min) - 1, Number(max) - 1]);
      else if (name === 'mergeCell' && attributes.ref) merged.push(attributes.ref);
      else countObject(name, attributes, parent);
    },
    muted: PRONUNCIATION,
    text(text, name) {
      if (cell && (name === 'v' || name === 'f' || name === 't')) cell[name] = (cell[name] ?? '') + text;
    },
    close(name) {
      if (name !== 'c' || !cell) return;
      // A picture or a linked data type in a cell is stored as an error, with `vm` naming its real value.
      const isObject = cell.attributes.vm !== undefined && cell.v === '#VALUE!';
      if (isObject) omissions.add('in-cell object');
      const text = isObject ? '[picture or linked data]' : textOf(cell, book, remarks);
      cell = null;
      if (text === '') return;
      width = Math.max(width, column + 1);
      if (areaOf(Math.max(rows.length, row + 1)) > book.cellsLeft) throw new OfficeRefusal('cells');
      rows[row] ??= [];
      rows[row]![column] = text;
    },
  });
  book.cellsLeft -= areaOf(rows.length);
  omissions.add('covered value', clearCovered(rows, merged, areaOf(rows.length)));
  const relations = book.file.relationsOf(path);
  for (const type of ['drawing', 'comments']) book.file.walk(pathOfType(relations, type), { open: countObject });

  const isHidden = new Uint8Array(width);
  for (const [first, last] of hiddenSpans) isHidden.fill(1, first, last + 1);
  const columns = [...isHidden.keys()].filter((at) => !isHidden[at]);
  const shown = [...rows].filter((_, at) => !hiddenRows.has(at));
  omissions.add('hidden sheet', book.hiddenSheetCount);
  omissions.add('hidden row', rows.length - shown.length);
  omissions.add('hidden column', width - columns.length);
  return {
    rows: shown.map((cells) => (cells && columns.length < width ? columns.map((at) => cells[at]) : (cells ?? []))),
    remarks: [...omissions.sentences, ...remarks],
  };
}

/**
 * Removes the values that merged cells hide: all but the first of each range.
 * @param area the sheet's cell count.
 * @returns how many were removed.
 */
function clearCovered(
  rows: readonly ((string | undefined)[] | undefined)[],
  ranges: readonly string[],
  area: number,
): number {
  let count = 0;
  let stepsLeft = 2 * area;
  for (const range of ranges) {
    const [first, last = first] = range.split(':');
    const [top, left] = positionOf(first, 0, 0);
    const [bottom, right] = positionOf(last, Infinity, Infinity);
    for (let row = top; row <= Math.min(bottom, rows.length - 1); row++) {
      const cells = rows[row] ?? [];
      const end = Math.min(right, cells.length - 1);
      // Only ranges that overlap each other can cost more than the sheet.
      stepsLeft -= 1 + Math.max(0, end - left);
      if (stepsLeft < 0) throw new OfficeRefusal('damaged');
      for (let column = row === top ? left + 1 : left; column <= end; column++) {
        if (cells[column] !== undefined) count++;
        cells[column] = undefined;
      }
    }
  }
  return count;
}

/** Parses a cell address to a 0-based position. A missing row or column defaults to the given value. */
function positionOf(address: string | undefined, row: number, column: number): [row: number, column: number] {
  const [, letters, digits] = /^\$?([A-Z]*)\$?(\d*)$/.exec(address?.toUpperCase() ?? '') ?? [];
  if (letters === undefined) throw new OfficeRefusal('damaged');
  const number = [...letters].reduce((sum, letter) => sum * 26 + letter.charCodeAt(0) - 64, 0);
  return [Number(digits) > 0 ? Number(digits) - 1 : row, number > 0 ? number - 1 : column];
}

function textOf(
  { attributes: { t: type = 'n', s: style = '0' }, v, t, f }: Cell,
  book: Book,
  remarks: Set<string>,
): string {
  const stored = t ?? v;
  if (!stored) {
    if (f === null || (type === 'str' && v !== null)) return '';
    remarks.add(REMARKS.uncalculated);
    return `=${f || '…'}`;
  }

  // The types are e (error), b (boolean), s (shared string), str (a formula's text), d (ISO date) and n (number).
  if (f !== null && stored === '0' && book.needsRecalculation) remarks.add(REMARKS.placeholders);
  if (type === 'e') return stored;
  if (type === 'b') return isTrue(stored.trim()) ? 'TRUE' : 'FALSE';

  const known = book.formats[Number(style)];
  const format = known ?? GENERAL;
  if (type === 's' && t === null) {
    const shared = book.strings[Number(stored)];
    if (shared === undefined) throw new OfficeRefusal('damaged');
    return format(shared);
  }
  if (t !== null || (type !== 'n' && type !== 'd')) return format(unescaped(stored));

  if (known === null) remarks.add(REMARKS.unformatted);
  if (stored.trim() === '' || (type === 'd' && format === GENERAL)) return stored;
  const number = type === 'd' ? serialOf(stored, book.is1904) : Number(stored);
  return Number.isFinite(number) ? format(number) : stored;
}

/** Converts an ISO 8601 date, time, or both to a serial number. A sheet has no time zones. */
function serialOf(iso: string, is1904: boolean): number {
  const day = /^\d{4}-\d\d-\d\d/.exec(iso)?.[0];
  const time = /\d\d:[\d:.]+/.exec(iso)?.[0] ?? (day && '00:00');
  const days = Date.parse(`${day ?? '1970-01-01'}T${time}Z`) / DAY_MS;
  return day ? days + DAYS_TO_1970 - (is1904 ? DAYS_TO_1904 : 0) : days;
}

function unescaped(text: string): string {
  return text.replaceAll(/_x([\dA-Fa-f]{4})_/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
}
