// Documents and workbooks, and what a reader must see of each (office.test.ts).
import { docxOf, WORD_NAMESPACES, xlsxOf } from '../samples.ts';

export interface OfficeCase {
  readonly file: Buffer;
  /** A document's words, or a sheet's rows with `¦` between cells and ` / ` between rows. */
  readonly text: string;
  readonly remarks?: RegExp;
  /** Why LibreOffice's export is no oracle for it. */
  readonly differs?: string;
  /** The text of the elements that each selector finds. */
  readonly elements?: Readonly<Record<string, readonly string[]>>;
}

const w = (name: string, content = '', attributes = '') => `<w:${name} ${attributes}>${content}</w:${name}>`;
const val = (name: string, value: string | number) => w(name, '', `w:val="${value}"`);
const t = (text: string) => w('t', text, 'xml:space="preserve"');
const r = (text: string, properties = '') => w('r', w('rPr', properties) + t(text));
const p = (...content: string[]) => w('p', content.join(''));
const tc = (text: string) => w('tc', p(r(text)));
const table = (...rows: string[]) => w('tbl', w('tblGrid', '<w:gridCol w:w="2000"/>'.repeat(3)) + rows.join('')) + p();
const sdt = (content: string) => w('sdt', w('sdtPr') + w('sdtContent', content));
const step = (type: string, data = '') => w('fldChar', data, `w:fldCharType="${type}"`);
const form = (code: string, data: string) =>
  w('r', step('begin', w('ffData', data)) + w('instrText', code) + step('end'));
const change = (name: string, content = '') => w(name, content, 'w:id="1" w:author="Ann"');
const numbered = (id: number, depth = 0) => w('numPr', val('ilvl', depth) + val('numId', id));
const item = (text: string, id: number, depth = 0) => p(w('pPr', numbered(id, depth)), r(text));
const level = (depth: number, start: number, format: string, text: string) =>
  w('lvl', val('start', start) + val('numFmt', format) + val('lvlText', text), `w:ilvl="${depth}"`);
const definition = (id: number, ...levels: string[]) => w('abstractNum', levels.join(''), `w:abstractNumId="${id}"`);
const list = (id: number, of: number, override = '') =>
  w('num', val('abstractNumId', of) + override, `w:numId="${id}"`);
const style = (id: string, content: string) =>
  w('style', val('name', id) + content, `w:type="paragraph" w:styleId="${id}"`);
const note = (id: number, text: string) => w('footnote', p(w('r', w('footnoteRef')), r(text)), `w:id="${id}"`);
const cite = (id: number) => w('footnoteReference', '', `w:id="${id}"`);
const HYPHEN = w('noBreakHyphen');

/** @param parts the content of each by its type, which is also the id of its relation. */
function documentOf(blocks: readonly string[], parts: Readonly<Record<string, string>> = {}): Buffer {
  const types = Object.keys(parts);
  const xmlOf = (type: string) => w(type === 'header' ? 'hdr' : type, parts[type], WORD_NAMESPACES);
  return docxOf(
    blocks.join(''),
    Object.fromEntries(types.map((type) => [type, [type, `${type}.xml`]])),
    Object.fromEntries(types.map((type) => [`word/${type}.xml`, xmlOf(type)])),
  );
}

export const DOCUMENTS: Readonly<Record<string, OfficeCase>> = {
  'special characters': {
    file: documentOf([
      p(w('r', HYPHEN + t('80 °C for 10') + HYPHEN + t('20 days'))),
      p(w('r', t('12') + w('cr') + t('34') + w('tab') + t('56'))),
      p(w('hyperlink', w('smartTag', w('r', t('A') + HYPHEN + t('7'))), 'w:anchor="top"')),
    ]),
    text: '‑80 °C for 10‑20 days 12 34 56 A‑7',
  },
  'symbol fonts and older form fields': {
    file: documentOf([
      p(
        r('5 '),
        r('m', '<w:rFonts w:ascii="Symbol"/>'),
        r('g '),
        w('r', '<w:sym w:font="Symbol" w:char="F0B1"/>'),
        r('1'),
      ),
      p(form('FORMCHECKBOX', w('checkBox', val('default', 0) + w('checked'))), form('FORMCHECKBOX', w('checkBox'))),
      p(form('FORMDROPDOWN', w('ddList', val('result', 1) + val('listEntry', 'yes') + val('listEntry', 'no')))),
    ]),
    text: '5 μg ±1 ☒☐ no',
    differs: 'it has neither fonts nor forms',
  },
  'formatting that carries meaning': {
    file: documentOf(
      [
        p(r('10'), r('6', val('rStyle', 'Power'))),
        p(r('void', w('strike') + val('u', 'none')), r(' valid ', val('strike', 0)), r('twice', w('dstrike'))),
        table(
          w(
            'tr',
            ['000000', 'EEEEEE'].map((fill) => w('tc', w('tcPr', `<w:shd w:fill="${fill}"/>`) + p(r(fill)))).join(''),
          ),
        ),
      ],
      { styles: w('style', w('rPr', val('vertAlign', 'superscript')), 'w:type="character" w:styleId="Power"') },
    ),
    text: '106 void valid twice 000000 EEEEEE',
    elements: { sup: ['6'], '[style*=line-through]': ['void', 'twice'], 'span[style*="255, 255, 255"]': ['000000'] },
  },
  'brackets in an equation': {
    file: documentOf([p(`<oMath><d><e>${r('1')}</e><e>${r('2')}</e></d></oMath>`)]),
    text: '( 1 | 2 )',
    differs: 'it has no equations',
  },
  'a binomial coefficient': {
    file: documentOf([
      p(`<oMath><f><fPr><type val="noBar"/></fPr><num>${r('5')}</num><den>${r('2')}</den></f></oMath>`),
    ]),
    text: '5 2',
    elements: { mfrac: [], mtr: ['5', '2'] },
    differs: 'it has no equations',
  },
  'a title page, and page numbers': {
    file: documentOf(
      [
        p(r('Title'), w('r', '<w:br w:type="page"/>')),
        p(r('Next')),
        w('sectPr', `<w:headerReference w:type="default" r:id="header"/>${w('titlePg')}`),
      ],
      {
        header: p(
          w('fldSimple', r('7'), 'w:instr=" PAGE "'),
          w('r', t('/') + step('begin') + w('instrText', 'PAGE \\* Arabic') + step('separate') + t('7') + step('end')),
        ),
      },
    ),
    text: 'Title [page]/[page] Next',
    differs: 'it exports no headers',
  },
  'form controls': {
    file: documentOf([
      table(
        w('tr', tc('Tips') + sdt(tc('3')) + tc('250')),
        sdt(w('tr', tc('Tubes') + tc('4') + tc('90'))),
        w('tr', tc('Racks') + w('tc', p(w('hyperlink', sdt(r('5')), 'w:anchor="top"'))) + tc('12')),
      ),
    ]),
    text: 'Tips 3 250 Tubes 4 90 Racks 5 12',
    elements: { 'td:nth-child(2)': ['3', '4', '5'] },
  },
  fields: {
    file: documentOf([
      p(r('Table '), w('fldSimple', r('1'), 'w:instr="SEQ Table"')),
      p(w('fldSimple', r('Ann'), 'w:instr="MERGEFIELD Name"')),
      p(
        w('r', step('begin')),
        w('r', w('instrText', 'MERGEFIELD Town')),
        w('r', step('separate') + t('Bonn')),
        w('r', step('end')),
      ),
    ]),
    text: 'Table 1 Ann Bonn',
  },
  'tracked changes': {
    file: documentOf([
      p(r('Pay '), change('del', w('r', w('delText', '100'))), r(' '), change('ins', r('900'))),
      p(change('moveFrom', r('now')), r(' or '), change('moveTo', r('now'))),
      table(w('tr', w('trPr', change('del')) + tc('fee'))),
    ]),
    text: 'Pay 100 900 now or now fee',
    remarks: /^This document has tracked changes/,
    elements: { del: ['100', 'now', 'fee'], ins: ['900', 'now'] },
  },
  lists: {
    file: documentOf(
      [
        ...[item('a', 1), item('b', 1, 1), item('c', 1, 1), p(r('pause')), item('d', 2), item('e', 2, 1)],
        ...[item('f', 3), item('g', 3), ...['Part', 'Annex'].map((id) => p(w('pPr', val('pStyle', id)), r(id)))],
      ],
      {
        numbering: [
          definition(1, level(0, 5, 'decimal', '%1.'), level(1, 1, 'lowerLetter', '%1.%2)')),
          definition(2, level(0, 9, 'upperRoman', '§%1')),
          ...[list(1, 1), list(2, 1), list(3, 1, w('lvlOverride', val('startOverride', 20), 'w:ilvl="0"')), list(4, 2)],
        ].join(''),
        styles: style('Part', w('pPr', numbered(4))) + style('Annex', val('basedOn', 'Part')),
      },
    ),
    text: '5. a 5.a) b 5.b) c pause 6. d 6.a) e 20. f 21. g §IX Part §X Annex',
  },
  'a header, notes and a text box': {
    file: documentOf(
      [
        p(
          w('pPr', w('sectPr', '<w:headerReference w:type="default" r:id="header"/>')),
          w('r', t('a') + cite(7) + t('b')),
        ),
        p(
          w('r', t('c') + cite(4)),
          w('r', w('pict', `<roundrect><textbox>${w('txbxContent', p(r('Boxed')))}</textbox></roundrect>`)),
        ),
      ],
      { header: p(w('fldSimple', r('Draft'))), footnotes: note(4, ' later') + note(7, ' first') + note(9, 'unused') },
    ),
    text: 'Draft a1b c2 Boxed 1 first 2 later',
    elements: { sup: ['1', '2', '1', '2'] },
    differs: 'it has only the body',
  },
  'comments and objects': {
    file: documentOf(
      [
        p(r('Sales '), r('secret', w('vanish')), w('fldSimple', '', 'w:instr=" DATE "')),
        p(w('r', w('drawing', '<inline><graphic><graphicData><chart/></graphicData></graphic></inline>'))),
        p(w('r', w('object'))),
      ],
      { comments: w('comment', p(r('Too low'))).repeat(2) },
    ),
    text: 'Sales [DATE] [chart not shown] [embedded object not shown]',
    remarks: /^Not shown: 2 comments, 1 uncalculated field, 1 embedded object, 1 chart, 1 hidden passage\.$/,
    differs: 'it has no placeholders',
  },
  'text that the renderer drops': {
    file: documentOf([p(r('3 of '), w('unknown', r('3'))), p(`<oMath><acc><e>${r('x')}</e></acc></oMath>`)]),
    text: '3 of',
    remarks: /^Text is missing from 2 paragraphs/,
    elements: { 'details p': ['3', 'x'] },
    differs: 'the elements are invented',
  },
};

const row = (...cells: string[]) => `<row>${cells.join('')}</row>`;
const word = (text: string, attributes = '') => `<c t="inlineStr" ${attributes}><is><t>${text}</t></is></c>`;

/** One row for each. A text value is an ISO date. */
function formatted(
  cells: readonly (readonly [code: string, value: number | string, text: string])[],
  properties = '',
): OfficeCase {
  const rows = cells.map(([, value], at) =>
    row(`<c s="${at + 2}" t="${typeof value === 'string' ? 'd' : 'n'}"><v>${value}</v></c>`),
  );
  return {
    file: xlsxOf({ A: rows.join('') }, { codes: cells.map(([code]) => code), properties }),
    text: cells.map(([, , text]) => text).join(' / '),
  };
}

export const WORKBOOKS: Readonly<Record<string, OfficeCase>> = {
  durations: formatted([
    ['[h]:mm', 1.5625, '37:30'],
    ['[mm]:ss', 0.0625, '90:00'],
    ['[h]:mm', -1.5625, '-37:30'],
    ['[h]:mm;[Red]\\-[h]:mm', -0.0625, '-1:30'],
    ['h:mm AM/PM', 1.5625, '1:30 PM'],
    ['[h]', -2, '-48'],
  ]),
  dates: formatted(
    [
      ['dd\\.mm\\.yyyy', 46_082, '01.03.2026'],
      ['[$-407]d\\. mmmm yyyy', 46_082, '1. März 2026'],
      ['yyyy-mm-dd hh:mm', '2026-03-01T08:15:00', '2026-03-01 08:15'],
    ],
    'date1904="false"',
  ),
  'dates from 1904': formatted(
    [
      ['yyyy-mm-dd', 44_620, '2026-03-01'],
      ['[h]:mm', 1.5625, '37:30'],
    ],
    'date1904="true"',
  ),
  'weekdays from 1904': formatted(
    [
      ['dddd', 44_620, 'Sunday'],
      ['mmm yy h:mm', 44_620.5, 'Mar 26 12:00'],
    ],
    'date1904="1"',
  ),
  numbers: formatted([
    ['0.0%', 0.075, '7.5%'],
    ['00000', 1067, '01067'],
    ['0.00\\ "€"', 10 / 3, '3.33 €'],
    ['#,##0.00\\ [$€-407]', 1234.5, '1,234.50 €'],
    ['#,##0_);(#,##0)', -1200, '(1,200)'],
    ['# ?/?', 1.75, '1 3/4'],
    ['0.00E+00', 0.000_123, '1.23E-04'],
    ['General', 4_892_900_000_123, '4892900000123'],
    ['0.0,,"M"', 2_500_000, '2.5M'],
  ]),
  'a loss in red, and an unreadable format': {
    ...formatted([
      ['0.00;[Red]0.00', -5, '-5.00'],
      ['0;0;0;0;0;0', 1.5, '1.5'],
    ]),
    remarks: /^Some numbers are shown without their format/,
    differs: 'it loses the sign with the colour',
  },
  'cells as exporters write them': {
    file: xlsxOf(
      {
        A:
          row(word('a'), word('c', 'r="C1"'), '<c><v>4</v></c>') +
          `<row r="3"><c/><c t="s"><v>0</v></c><c t="s"><v>1</v></c></row>${row(word('<![CDATA[<b>]]>'), '<c t="b"><v>1</v></c>')}`,
      },
      {
        strings: [
          '<r><t>東</t></r><r><t>京</t></r><rPh sb="0" eb="2"><t>トウキョウ</t></rPh>',
          '<t>a_x005F_x0041_</t>',
        ],
      },
    ),
    text: 'a¦¦c¦4 / ¦¦¦ / ¦東京¦a_x0041_¦ / <b>¦TRUE¦¦',
  },
  'merged cells, and a picture in a cell': {
    file: xlsxOf(
      {
        A:
          row('<c><v>1</v></c><c><v>2</v></c><c t="e" vm="1"><v>#VALUE!</v></c>') +
          row('<c><v>3</v></c><c><v>4</v></c><c t="inlineStr"><is><t>東</t><rPh><r><t>ヒガシ</t></r></rPh></is></c>'),
      },
      { after: '<mergeCells><mergeCell ref="A1:B2"/></mergeCells>' },
    ),
    text: '1¦¦[picture or linked data] / ¦¦東',
    remarks: /^Not shown: 1 in-cell object, 3 covered values\.$/,
    differs: 'it shows no picture in a cell',
  },
  'hidden sheets, rows and columns': {
    file: xlsxOf(
      {
        Pay: row(word('secret')),
        Keys: row(word('secret')),
        Offer: `<row hidden="true">${word('secret')}</row>${row(word('Tea'), word('secret'), word('5'))}`,
      },
      { states: ['hidden', 'veryHidden'], columns: '<cols><col min="2" max="2" hidden="1"/></cols>' },
    ),
    text: 'Tea¦5',
    remarks: /^Not shown: 2 hidden sheets, 1 hidden row, 1 hidden column\.$/,
    elements: { 'nav button': ['Offer'] },
    differs: 'it has hidden cells too',
  },
  'a chart, a comment and formulas': {
    file: xlsxOf(
      { A: row('<c><f>1+1</f><v/></c><c t="str"><f>""</f><v/></c><c><f>1+2</f><v>3</v></c>') },
      { related: { drawing: '<x:wsDr xmlns:x="x"><x:chart/></x:wsDr>', comments: '<comments><comment/></comments>' } },
    ),
    text: '=1+1¦¦3',
    remarks: /^Not shown: 1 chart, 1 comment\. Some formulas have no stored result/,
    differs: 'it calculates',
  },
};
