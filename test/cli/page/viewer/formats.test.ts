// How the viewer reads text, CSV, Markdown and the archives of office files.
import { randomBytes } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { parseCsv } from '../../../../cli/page/viewer/formats/csv.ts';
import { changedLines } from '../../../../cli/page/viewer/formats/line-diff.ts';
import { type MarkdownElement, parseMarkdown } from '../../../../cli/page/viewer/formats/markdown.ts';
import { storedZipOf, unpackOffice } from '../../../../cli/page/viewer/formats/office-zip.ts';
import { resolveRelative } from '../../../../cli/page/viewer/formats/relative-path.ts';
import { decodeText, ENCODINGS } from '../../../../cli/page/viewer/formats/text.ts';
import { hasSecondPage } from '../../../../cli/page/viewer/formats/tiff.ts';
import { readWorkbook } from '../../../../cli/page/viewer/formats/workbook.ts';
import { startVips } from '../../../harness/pictures.ts';
import { SEED } from '../../../harness/seed.ts';
import { bombOf, docxOf, flatPngOf, repeatedDeflate, wavOf, xlsxOf, zipOf } from '../samples.ts';

const test = suite("the viewer's formats");

const ENCODERS: Readonly<Record<string, (text: string) => Buffer>> = {
  'UTF-8': (text) => Buffer.from(text),
  'UTF-16 LE': (text) => Buffer.from(text, 'utf16le'),
  'UTF-16 BE': (text) => Buffer.from(text, 'utf16le').swap16(),
};

test('UTF-8 and marked UTF-16 are read, also when it is cut within a character', () => {
  for (const [name, encode] of Object.entries(ENCODERS)) {
    for (const text of ['plain\r\n', 'Größe: 5 €\n', 'Привет, мир\n', '報告書 2026\n', 'a b c 😀']) {
      for (const mark of name === 'UTF-8' ? ['', '\ufeff'] : ['\ufeff']) {
        assert.is(decodeText(encode(mark + text), false)?.text, text, `${name} ${mark.length} ${text}`);
        assert.is(decodeText(encode(`${mark + text}€`).subarray(0, -1), true)?.text, text, `cut ${name} ${text}`);
      }
    }
  }
});

test('other Western text is Windows-1252, and the control characters of a log are text', () => {
  const saved = Buffer.from('Gr\xf6\xdfe \x93caf\xe9\x94 5 \x80', 'latin1');
  assert.is(decodeText(saved, false)?.text, 'Größe “café” 5 €');
  assert.is(decodeText(Buffer.from('caf\xe9', 'latin1'), false)?.text, 'café');
  assert.is(decodeText(Buffer.from('\x1b[1mlog\x1b[0m\f'), false)?.text, '\x1b[1mlog\x1b[0m\f');
  assert.is(decodeText(Buffer.alloc(0), false)?.text, '');
});

test('short Western texts are not taken for another script', () => {
  for (const text of [
    'Nom;Téléphone;Référence',
    'Navn;Beløb;År',
    'Price £5',
    '20°C',
    'Été',
    'ÉTÉ À PARIS',
    'Città;Quantità',
    '10 µg/ml',
  ])
    assert.equal(decodeText(Buffer.from(text, 'latin1'), false), { encoding: 'windows-1252', text });
});

test('older encodings are guessed, and the reader can choose another', () => {
  const texts = {
    ['89ef8b6382cd338e9e82a982e782c582b78142'.repeat(9)]: '会議は3時からです。'.repeat(9),
    cff0e8e2e5f22c20ece8f0: 'Привет, мир',
    '4a6de96e6f3b50f8ed6a6d656eed3b4dec73746f3b4a69f8ed3b44766ff8e16b3b506c7a65f2':
      'Jméno;Příjmení;Město;Jiří;Dvořák;Plzeň',
    '41e7e36f2c20e974e92c204772f6df652c2070e4e47374e4': 'Ação, été, Größe, päästä',
  };
  for (const [hex, text] of Object.entries(texts)) assert.is(decodeText(Buffer.from(hex, 'hex'), false)?.text, text);
  assert.is(decodeText(Buffer.from('a3f3649f', 'hex'), false, 'windows-1250')?.text, 'Łódź');
  for (const label of Object.keys(ENCODINGS)) assert.is(new TextDecoder(label).encoding, label);
});

test('binary files are not text', () => {
  const withoutZeros = randomBytes(20_000).map((byte) => byte || 1);
  for (const bytes of [flatPngOf(9, 100), wavOf(999), docxOf(''), randomBytes(20_000), withoutZeros, Buffer.alloc(9)])
    assert.is(decodeText(bytes, false), null);
});

/** The text, and its rows with `/` between them and `¦` between values. */
const TABLES: Readonly<Record<string, readonly [string, string]>> = {
  commas: ['a,b\n1,2\n', 'a¦b/1¦2'],
  'semicolons and decimal commas': ['1,5;2,5\r\n3,5;4,5', '1,5¦2,5/3,5¦4,5'],
  'pipes and decimal commas, without a heading': ['1|Säge|19,90\n2|Feile|3,10', '1¦Säge¦19,90/2¦Feile¦3,10'],
  'a quoted word after a comma in a value': ['a;b\n1,5;x,"y"\n2,5;z', 'a¦b/1,5¦x,"y"/2,5¦z'],
  'commas, and semicolons in a value': ['name,tags\nx,a;b;c\ny,d;e;f', 'name¦tags/x¦a;b;c/y¦d;e;f'],
  'tabs and old line ends': ['a\tb, c\r1\t2, 3\r', 'a¦b, c/1¦2, 3'],
  'doubled carriage returns': ['a|b\r\r\n1|2\r\r\n', 'a¦b/1¦2'],
  quotes: ['"a;x","say ""hi"""\n"two\nlines","2" \n', 'a;x¦say "hi"/two\nlines¦2'],
  'a quote within a value': ['5" disk,1\n3" disk,2', '5" disk¦1/3" disk¦2'],
  'mixed line ends': ['a,b\r\n1,2\n3,4\r', 'a¦b/1¦2/3¦4'],
  "Excel's line for the delimiter": ['sep=;\r\na,x;b\r\n', 'a,x¦b'],
  'a title, and empty rows': ['Report, May\n\na;b\n1;2\n;\n\n', 'Report, May//a¦b/1¦2'],
  'one column of decimal commas': ['Wert\n1,5\n2\n-1.002,25\n', 'Wert/1,5/2/-1.002,25'],
  'no heading, and a bar in each row': ['1,red|blue,7\n2,a|b,8\n', '1¦red|blue¦7/2¦a|b¦8'],
  'no heading, and bars between decimal commas': ['1,5|2,5 €\n3,5|4,5 €\n', '1,5¦2,5 €/3,5¦4,5 €'],
  'no heading, and bars between names': ['Lee, Ann|7\nKim, Bob|8\n', 'Lee, Ann¦7/Kim, Bob¦8'],
  'empty values': [',a,\n,,1', '¦a¦/¦¦1'],
};
const rowsOf = (text: string, isCut: boolean) => (parseCsv(text, isCut) as { rows: string[][] }).rows;
const shown = (rows: string[][]) => rows.map((row) => row.join('¦')).join('/');

for (const [name, [text, rows]] of Object.entries(TABLES)) {
  test(`CSV with ${name} is parsed into the expected rows`, () => assert.is(shown(rowsOf(text, false)), rows));
}

test('CSV gives back what a spreadsheet wrote, and of a cut file only whole rows', async () => {
  const value = fc.string({ unit: fc.constantFrom(...'ab1 ,;"\n\t') });
  const table = fc.array(fc.array(value, { minLength: 3, maxLength: 3 }), { maxLength: 6 });
  const property = fc.property(table, fc.constantFrom(',', ';', '\t'), fc.nat(), (body, delimiter, cut) => {
    const rows = [['x', 'y', 'z'], ...body.map((row) => ['id', ...row.slice(1)])];
    const quoted = (one: string) => (/[,;"\s]/.test(one) ? `"${one.replaceAll('"', '""')}"` : one);
    const text = rows.map((row) => `${row.map(quoted).join(delimiter)}\r\n`).join('');
    assert.equal(rowsOf(text, false), rows);
    // A real file is cut after thousands of rows. Half a row says too little about its delimiter.
    const first = rowsOf(`sep=${delimiter}\n${text.slice(0, 7 + (cut % text.length))}`, true);
    assert.equal(first, rows.slice(0, first.length));
  });
  await fc.assert(property, { seed: SEED, numRuns: 500 });
});

test('a CSV row whose quotes would swallow the next rows is named', () => {
  for (const row of ['"Big" box,2', '"open,2']) assert.equal(parseCsv(`a,b\n${row}\nc,3\n`, false), { badRow: 2 });
});

test('a stray quote does not make decimal commas the delimiter, wherever it is', () => {
  const others = ['"Titel"', 'Nr;Artikel;Preis', '1;"Zange, klein";7,25', '2;Säge;19,90', '3;"zwei\nZeilen";1,00'];
  for (const delimiter of [';', '\t', '|']) {
    for (const row of [
      '"Profi" Hammer;4;12,50',
      '4;"Profi" Hammer;12,50',
      '4;12,50;"Profi" Hammer',
      '4;"offen;12,50',
      '4;12,50;"Profi","Hammer"',
    ]) {
      for (const before of [others.slice(1, 2), others.slice(2, 4), others]) {
        const text = [...before, row, '5;Feile;3,10', ''].join('\n').replaceAll(';', delimiter);
        assert.equal(parseCsv(text, false), { badRow: before.length + 1 }, text);
      }
    }
  }
});

test('an open quote near the start of a cut CSV file is named, and does not hide the rows after it', () => {
  assert.equal(parseCsv(`a;b\n1;"open\n${'2;3,5\n'.repeat(6_000)}`, true), { badRow: 2 });
});

test('a comparison marks the lines that the other text lacks', () => {
  assert.equal(changedLines([...'abcde'], [...'xacdye']), [new Set([1]), new Set([0, 4])]);
});

function outline(nodes: MarkdownElement['children']): string {
  const one = (node: MarkdownElement | string): string =>
    typeof node === 'string'
      ? node
      : `${[node.tag, ...Object.values(node.attributes)].join(' ')}{${outline(node.children)}}`;
  return nodes.map(one).join('');
}

test('Markdown has its structure', () => {
  const text = '---\ntitle: x\n---\n# A *b*\n\n3. `c`\n4. d\n\n| e |\n|--:|\n| f |\n\n```js\ng\n```';
  assert.is(
    outline(parseMarkdown(text)),
    'pre{title: x}h1{A em{b}}ol 3{li{code{c}}li{d}}table{thead{tr{th to-right{e}}}tbody{tr{td to-right{f}}}}pre{g\n}',
  );
});

test('Markdown has no HTML, and no address but those of the web', () => {
  const cases = {
    '<img src=/x onerror=f()>': '<img src=/x onerror=f()>',
    '![a cat](/api/logout)': 'picture /api/logout{a cat}',
    '[a](javascript:f())': '[a](javascript:f())',
    '[a](/api/download) [b](//host/x) [c](data:image/png;base64,AA)':
      'reference /api/download{a} reference //host/x{b} reference data:image/png;base64,AA{c}',
    '[a](https://example.org/ "t")': 'a https://example.org/ _blank noopener noreferrer{a}',
    [`[a](https://example.org/${'x'.repeat(3_000)})`]: 'span{a}',
  };
  for (const [text, expected] of Object.entries(cases)) assert.is(outline(parseMarkdown(text)), `p{${expected}}`);
  assert.match(outline(parseMarkdown(`${'*'.repeat(40_000)}deep${'*'.repeat(40_000)}`)), /^p\{(strong\{){62}deep\}/);
});

test('a relative URL stays below its root', () => {
  const inside = { 'a.png': 'd/a.png', './e/../a%20b.png?raw#x': 'd/a b.png', '..\\50%.png': '50%.png', '..': '' };
  for (const [url, path] of Object.entries(inside)) assert.is(resolveRelative('d/x.md', url), path);
  for (const url of ['../../a', '%2e%2e%2f%2E%2E/a', '..%5c..%5ca', '../../d/a', '/a', '//host/a', 'file:a', '#a', ''])
    assert.is(resolveRelative('d/x.md', url), null, url);
});

function refusalOf(bytes: Buffer, kind: 'docx' | 'xlsx'): string {
  try {
    const parts = unpackOffice({ kind, bytes });
    if (kind === 'xlsx') readWorkbook(parts);
    return 'accepted';
  } catch (error) {
    return (error as Error).message;
  }
}

test("an office file's parts are unpacked as they were", () => {
  const picture = randomBytes(50_000);
  const parts = unpackOffice({ kind: 'docx', bytes: zipOf({ 'a.xml': '<a/>', empty: '', picture }) });
  const repacked = Buffer.from(storedZipOf(parts));
  assert.ok(repacked.includes('a.xml<a/>') && repacked.includes(picture));
  assert.equal(unpackOffice({ kind: 'docx', bytes: storedZipOf(parts) }), parts);
});

test('an office file that unpacks to gigabytes is refused, or cut to the size in its header', () => {
  assert.match(refusalOf(bombOf(2 ** 31), 'docx'), 'too large');
  assert.is(unpackOffice({ kind: 'docx', bytes: bombOf(100) }).get('word/document.xml')?.length, 100);
  const zeros = { packed: repeatedDeflate(Buffer.alloc(2 ** 20), 50), size: 50 * 2 ** 20 };
  assert.match(refusalOf(zipOf({ a: zeros, b: zeros, c: zeros }), 'docx'), 'too large');
  assert.match(refusalOf(zipOf({ 'a.png': `<a>${' '.repeat(13 * 2 ** 20)}` }), 'docx'), 'too large');
});

test('a sheet with a value in its last cell is refused, and one with only a format there is not', () => {
  const sheetWith = (cell: string) => xlsxOf({ A: `<row r="1048576">${cell}</row>` });
  assert.match(refusalOf(sheetWith('<c r="XFD1048576"><v>1</v></c>'), 'xlsx'), 'too many cells');
  assert.is(refusalOf(sheetWith('<c r="XFD1048576" s="1"/>'), 'xlsx'), 'accepted');
  assert.match(refusalOf(sheetWith('<c r="&#88;FD1048576"><v>1</v></c>'), 'xlsx'), 'too many cells');
});

test('a workbook is read whatever its prefixes, part names and encoding, but not with entities', () => {
  const relation = (type: string, target: string) =>
    `<Relationships><Relationship Id="a" Type="x/${type}" Target="${target}"/></Relationships>`;
  const workbookWith = (prolog: string) =>
    zipOf({
      '_rels/.rels': relation('officeDocument', '/Book.xml'),
      'book.xml': '<x:workbook><x:sheets><x:sheet name="A" q:id="a"/></x:sheets></x:workbook>',
      '_rels\\book.xml.rels': relation('worksheet', 'my%20sheet'),
      'my sheet': Buffer.from(
        `\ufeff${prolog}<x:worksheet><x:sheetData><x:row><x:c><x:v>7</x:v></x:c></x:row></x:sheetData></x:worksheet>`,
        'utf16le',
      ),
    });
  assert.equal(readWorkbook(unpackOffice({ kind: 'xlsx', bytes: workbookWith('') })), [
    { name: 'A', rows: [['7']], remarks: [] },
  ]);
  assert.match(refusalOf(workbookWith('<!DOCTYPE a [<!ENTITY b "c">]>'), 'xlsx'), 'damaged');
});

test('a cut or encrypted office file is named as such', () => {
  for (const length of [1, 30, 200]) assert.match(refusalOf(docxOf('').subarray(0, length), 'docx'), 'damaged');
  assert.match(refusalOf(Buffer.from('d0cf11e0a1b11ae1', 'hex'), 'xlsx'), 'has a password');
  assert.match(refusalOf(Buffer.from('<table></table>'), 'xlsx'), 'does not match its name');
});

test("a TIFF's second page is detected", async () => {
  const vips = await startVips();
  try {
    const grey = vips.Image.gaussnoise(43, 26, { seed: 1, sigma: 60 }).cast('uchar');
    const colour = grey.bandjoin([grey.invert(), grey.flipHor()]).copy({ interpretation: 'srgb' });
    for (const bigtiff of [false, true]) {
      for (const page_height of [13, 26]) {
        const tiff = colour.tiffsaveBuffer({ bigtiff, page_height });
        assert.is(
          await hasSecondPage(async (first, length) => tiff.subarray(first, first + length)),
          page_height === 13,
        );
      }
    }
  } finally {
    vips.shutdown();
  }
});

test('the built page avoids features that Safari 16 lacks and esbuild does not replace', () => {
  const newer =
    /light-dark\(|color-mix\(|\(\?<[=!]|\.(groupBy|withResolvers|toWellFormed|fromAsync)\(|AbortSignal\.any/;
  const files = globSync(`${import.meta.dirname}/../../../../dist/web/{,assets/}*.{js,css,html}`);
  assert.ok(files.length > 5);
  for (const file of files) assert.is(newer.exec(readFileSync(file, 'utf8'))?.[0], undefined, file);
});

test.run();
