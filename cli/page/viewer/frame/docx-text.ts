// Turns into plain text what a document stores otherwise: special characters, symbol fonts, and the values of fields.
import { codePoint } from 'dingbat-to-unicode';
import type { Omissions } from '../formats/omissions.ts';
import {
  attributeOf,
  childAt,
  isOn,
  type MaybeElement,
  makeElement,
  makeText,
  queryAll,
  type Styles,
  styleChainOf,
  valueAt,
} from './docx-xml.ts';

/** Where Word stores the characters of a symbol font. */
export const PRIVATE_SYMBOLS = /[\uf020-\uf0ff]/g;
/** The fields that print nothing by design. */
const SILENT_FIELD = /^(XE|TC|TA|RD|SET|ASK|NEXT|PRIVATE|ADDIN|ADVANCE|FORM\w+|)$/i;

interface Field {
  readonly start: Element;
  code: string;
  /** The results of fields within its code, which are not printed. */
  readonly operands: Element[];
  /** The texts of its stored result. */
  readonly result: Element[];
  hasResult: boolean;
}

export function spellOutText(root: Element, styles: Styles, omissions: Omissions): void {
  for (const run of queryAll(root, 'r')) {
    const font = [run, ...styleChainOf(styles, valueAt(run, 'rPr', 'rStyle'))].map(fontOf).find(Boolean);
    if (!font || !codePoint(font, 0x41)) continue;
    for (const text of queryAll(run, ':scope > t, :scope > delText'))
      text.textContent = decodeSymbols(text.textContent, font);
    childAt(run, 'rPr', 'rFonts')?.remove();
  }
  for (const symbol of queryAll(root, 'sym')) {
    const character = String.fromCharCode(Math.max(Number.parseInt(attributeOf(symbol, 'char') ?? '', 16) || 0, 0x20));
    symbol.replaceWith(makeText(decodeSymbols(character, attributeOf(symbol, 'font'))));
  }
  omissions.add('symbol', root.textContent.match(PRIVATE_SYMBOLS)?.length ?? 0);
  for (const hyphen of queryAll(root, 'noBreakHyphen')) hyphen.replaceWith(makeText('\u2011'));
  for (const tab of queryAll(root, 'ptab')) tab.replaceWith(makeElement('tab'));
  for (const end of queryAll(root, 'cr, br[*|type=column]')) end.replaceWith(makeElement('br'));
  // docx-preview drops every page break but the first of a paragraph outside tables, which would join two words.
  for (const end of queryAll(root, 'br[*|type=page]')) end.before(makeText(' '));
  for (const ruby of queryAll(root, 'ruby'))
    ruby.replaceWith(...queryAll(ruby, 'rubyBase t'), makeText('('), ...queryAll(ruby, 'rt t'), makeText(')'));
  spellOutFields(root, omissions);
}

/** Returns the Latin font that a docx run or style sets. */
export function fontOf(owner: MaybeElement): string | undefined {
  const fonts = childAt(owner, 'rPr', 'rFonts');
  return attributeOf(fonts, 'ascii') ?? attributeOf(fonts, 'hAnsi');
}

/**
 * Converts text in a symbol font to Unicode, since phones lack such fonts. In the font Symbol, "5 mg" reads as "5 μγ".
 */
export function decodeSymbols(text: string, font = ''): string {
  return text.replaceAll(
    /[!-\xff\uf020-\uf0ff]/g,
    (sign) => codePoint(font, sign.charCodeAt(0) & 0xff)?.string ?? sign,
  );
}

/**
 * Replaces fields by their stored results or a placeholder. A complex field is `begin`, its code, `separate`, its
 * stored result, `end` (ECMA-376 part 1, §17.16.18).
 */
function spellOutFields(root: Element, omissions: Omissions): void {
  const placeholderOf = (code = ''): Element => {
    const name = code.trim().split(/\s/, 1)[0]!;
    if (SILENT_FIELD.test(name)) return makeText('');
    omissions.add('uncalculated field');
    return makeText(`[${name}]`);
  };
  // A header or footer stores one page's number for all pages, and the preview's pages are not the print's.
  const maskPageNumber = (code: string, result: readonly Element[]): void => {
    if (root.localName === 'document' || !/^\s*PAGE\b/i.test(code)) return;
    for (const [at, text] of result.entries()) text.textContent = at === 0 ? '[page]' : '';
  };

  for (const field of queryAll(root, 'fldSimple')) {
    maskPageNumber(attributeOf(field, 'instr') ?? '', queryAll(field, 't'));
    if (!field.querySelector('r')) field.append(makeElement('r', [placeholderOf(attributeOf(field, 'instr'))]));
  }

  // A complex field is a sequence: begin, its code, separate, its result, end. Fields nest, so `open` is a stack.
  const open: Field[] = [];
  for (const element of queryAll(root, 'fldChar, instrText, t')) {
    const step = attributeOf(element, 'fldCharType') ?? element.localName;
    const field = open.at(-1);
    if (step === 'begin') open.push({ start: element, code: '', operands: [], result: [], hasResult: false });
    if (!field) continue;
    if (step === 'instrText') field.code += element.textContent;
    if (step === 'separate') field.hasResult = true;
    if (step === 't' && open.length > 1 && !open.at(-2)!.hasResult) open.at(-2)!.operands.push(element);
    if (step === 't' && field.hasResult) field.result.push(element);
    if (step !== 'end') continue;

    maskPageNumber(field.code, field.result);
    open.pop();
    for (const operand of field.operands) operand.remove();
    if (!field.hasResult && open.at(-1)?.hasResult !== false) field.start.before(placeholderOf(field.code));
  }

  // Form fields: check boxes and drop-down lists.
  for (const box of queryAll(root, 'fldChar checkBox'))
    box.closest('fldChar')!.before(makeText(isOn(childAt(box, 'checked') ?? childAt(box, 'default')) ? '☒' : '☐'));
  for (const list of queryAll(root, 'fldChar ddList')) {
    const chosen = queryAll(list, 'listEntry')[Number(valueAt(list, 'result') ?? valueAt(list, 'default') ?? 0)];
    list.closest('fldChar')!.before(makeText(valueAt(chosen) ?? ''));
  }

  // docx-preview drops every run that contains one of these.
  for (const element of queryAll(root, 'fldChar, instrText')) element.remove();
}
