// How the viewer reads text, CSV, Markdown and the archives of office files.
import { randomBytes } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { parseCsv } from '../../../../cli/page/viewer/formats/csv.ts';
import { jpegEndOf, mayEndInScan } from '../../../../cli/page/viewer/formats/jpeg.ts';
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

test('Unicode is read with and without a byte order mark, also when it is cut within a character', () => {
  for (const [name, encode] of Object.entries(ENCODERS)) {
    for (const text of ['plain\r\n', 'Größe: 5 €\n', 'Привет, мир\n', '報告書 2026\n', 'a b c 😀']) {
      for (const mark of ['', '\ufeff']) {
        assert.is(decodeText(encode(mark + text), false)?.text, text, `${name} ${mark.length} ${text}`);
        assert.is(decodeText(encode(`${mark + text}€`).subarray(0, -1), true)?.text, text, `cut ${name} ${text}`);
      }
    }
  }
});

test('other text is Windows-1252, but one broken byte leaves UTF-8 as it is', () => {
  const saved = Buffer.from('Gr\xf6\xdfe \x93caf\xe9\x94 5 \x80', 'latin1');
  assert.equal(decodeText(saved, false), { encoding: 'windows-1252', text: 'Größe “café” 5 €' });
  assert.is(decodeText(Buffer.from('caf\xe9', 'latin1'), false)?.text, 'café');
  assert.is(decodeText(Buffer.concat([Buffer.from('Größe '), Buffer.from([0xff])]), false)?.text, 'Größe \ufffd');
  assert.is(decodeText(Buffer.from('\x1b[1mlog\x1b[0m\f'), false)?.text, '\x1b[1mlog\x1b[0m\f');
  assert.is(decodeText(Buffer.alloc(0), false)?.text, '');
  for (const text of ['Hello, you\n', 'Hello you\n'])
    assert.is(decodeText(Buffer.from(`${text}\0`), false)?.text, text);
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
    'Numéro;Pièce;Modèle',
    'Søren Kierkegård;Ærø',
    'id;nome\n1;Niccolò',
    '10 µg/ml',
  ])
    assert.equal(decodeText(Buffer.from(text, 'latin1'), false), { encoding: 'windows-1252', text });
});

test('older encodings are guessed, and the reader can choose another', () => {
  const texts = {
    '89ef8b6382cd338e9e82a982e782c582b78142': '会議は3時からです。',
    '8e8196bc2c8f5a8f8a2c9364986294d48d86': '氏名,住所,電話番号',
    a4b3a4eca4cfbbf1cec1a4c7a4b9: 'これは資料です',
    '1b24423b714e41244724391b2842': '資料です',
    cff0e8e2e5f22c20ece8f0: 'Привет, мир',
    d6b3ede03bcab3ebfceab3f1f2fc: 'Ціна;Кількість',
    '4a6de96e6f3b50f8ed6a6d656eed3b4dec73746f3b4a69f8ed3b44766ff8e16b3b506c7a65f2':
      'Jméno;Příjmení;Město;Jiří;Dvořák;Plzeň',
    e4cfc2d2d9ca20c4c5ced8: 'Добрый день',
    '41e7e36f2c20e974e92c204772f6df652c2070e4e47374e4': 'Ação, été, Größe, päästä',
  };
  for (const [hex, text] of Object.entries(texts)) assert.is(decodeText(Buffer.from(hex, 'hex'), false)?.text, text);
  assert.is(decodeText(Buffer.from('a3f3649f', 'hex'), false, 'windows-1250')?.text, 'Łódź');
  for (const label of Object.keys(ENCODINGS)) assert.is(new TextDecoder(label).encoding, label);
});

/** Sets the browser's languages. Node takes its own from the environment. */
function setLanguages(...languages: string[]): void {
  Object.defineProperty(navigator, 'languages', { value: languages, configurable: true });
}
test.before.each(() => setLanguages('en-US'));

/** Saves a text in a single-byte encoding, and returns what the viewer shows. */
function shownAfterSaving(text: string, encoding: string): string | undefined {
  const characters = new TextDecoder(encoding).decode(Uint8Array.from({ length: 256 }, (_, byte) => byte));
  return decodeText(
    Uint8Array.from(text, (character) => characters.indexOf(character)),
    false,
  )?.text;
}

const NAMES = [
  ['cs-CZ', 'windows-1250', 'Jiří Dvořák Novák Černý Růžena Šťastný Zdeněk Petr Tomáš Müller'],
  ['cs', 'iso-8859-2', 'Jiří Dvořák Černý Růžena Šimek Zdeněk Petr Tomáš'],
  ['pl', 'windows-1250', 'Łukasz Wałęsa Dąbrowski Kamiński Wójcik Anna Woźniak'],
  ['hu', 'windows-1250', 'Győző Szűcs Kovács Erdős László Nagy'],
  ['tr', 'windows-1254', 'Ayşe Yılmaz İbrahim Doğan Çelik Mehmet'],
  ['lt', 'windows-1257', 'Eglė Šarūnas Kęstutis Žukauskas Jonas'],
  ['uk', 'windows-1251', 'Іван Шевченко Олена Коваль Юрій'],
  ['el', 'windows-1253', 'Νίκος Μαρία Παππάς Ελένη'],
] as const;

for (const [language, encoding, names] of NAMES) {
  test(`a table of names in ${encoding} is shown right in a browser with the language ${language}`, () => {
    setLanguages('en-US', 'not a tag', language);
    const name = fc.constantFrom(...names.split(' '));
    const rows = fc.array(fc.tuple(name, name, fc.nat(9_999)), { minLength: 1, maxLength: 60, size: 'max' });
    const property = fc.property(rows, (people) => {
      const text = `name;amount\r\n${people.map(([first, last, amount]) => `${first} ${last};${amount}\r\n`).join('')}`;
      assert.is(shownAfterSaving(text, encoding), text);
    });
    fc.assert(property, { numRuns: 100, seed: SEED });
  });
}

test("a text that is implausible in the encoding of the browser's language keeps its own", () => {
  const texts = [
    ['windows-1252', 'Søren Kierkegård;Ærø'],
    ['windows-1252', 'Größe;Müller;£5'],
    ['windows-1252', 'Il est déjà à la fenêtre, près de la rivière.'],
    [
      'windows-1252',
      'El niño de la señora que vive en la montaña va a la escuela por la mañana con los demás. '.repeat(3),
    ],
    [
      'windows-1251',
      'Мы получили ваше письмо и постараемся ответить на него в понедельник, после того как проверим счета.',
    ],
    ['koi8-u', 'Мы получили ваше письмо и постараемся ответить на него в понедельник, после того как проверим счета.'],
  ] as const;
  for (const language of ['cs', 'pl', 'ru', 'el', 'ja', 'zh']) {
    setLanguages(language);
    for (const [encoding, text] of texts) assert.is(shownAfterSaving(text, encoding), text, `${language}: ${text}`);
  }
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
  'commas, and semicolons in a value': ['name,tags\nx,a;b;c\ny,d;e;f', 'name¦tags/x¦a;b;c/y¦d;e;f'],
  'tabs and old line ends': ['a\tb, c\r1\t2, 3\r', 'a¦b, c/1¦2, 3'],
  'doubled carriage returns': ['a|b\r\r\n1|2\r\r\n', 'a¦b/1¦2'],
  quotes: ['"a;x","say ""hi"""\n"two\nlines", "2" \n', 'a;x¦say "hi"/two\nlines¦2'],
  'quotes that are characters': ['5" disk,"Big" box\n"open,2', '5" disk¦"Big" box/"open¦2'],
  "Excel's line for the delimiter": ['sep=;\r\na,x;b\r\n', 'a,x¦b'],
  'a title, and empty rows': ['Report, May\n\na;b\n1;2\n;\n\n', 'Report, May//a¦b/1¦2'],
  'one column of decimal commas': ['Wert\n1,5\n2\n-1.002,25\n', 'Wert/1,5/2/-1.002,25'],
  'empty values': [',a,\n,,1', '¦a¦/¦¦1'],
};
const shown = (rows: string[][]) => rows.map((row) => row.join('¦')).join('/');

for (const [name, [text, rows]] of Object.entries(TABLES)) {
  test(`CSV with ${name} is parsed into the expected rows`, () => assert.is(shown(parseCsv(text, false)), rows));
}

test('CSV gives back what a spreadsheet wrote, and of a cut file only whole rows', () => {
  const value = fc.string({ unit: fc.constantFrom(...'ab1 ,;"\n\r\t') });
  const table = fc.array(fc.array(value, { minLength: 3, maxLength: 3 }), { maxLength: 6 });
  const property = fc.property(table, fc.constantFrom(',', ';', '\t'), fc.nat(), (body, delimiter, cut) => {
    const rows = [['x', 'y', 'z'], ...body.map((row) => ['id', ...row.slice(1)])];
    const quoted = (one: string) => (/[,;"\s]/.test(one) ? `"${one.replaceAll('"', '""')}"` : one);
    const text = rows.map((row) => `${row.map(quoted).join(delimiter)}\r\n`).join('');
    assert.equal(parseCsv(text, false), rows);
    const first = parseCsv(text.slice(0, 7 + (cut % text.length)), true);
    assert.equal(first, rows.slice(0, first.length));
  });
  fc.assert(property, { seed: Number(process.env.SEED ?? 1), numRuns: 500 });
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

const refusalOf = (file: Buffer, kind: 'docx' | 'xlsx') =>
  unpackOffice(file, kind)
    .then((parts) => kind === 'xlsx' && readWorkbook(parts))
    .then(
      () => 'accepted',
      (error: Error) => error.message,
    );

test("an office file's parts are unpacked as they were", async () => {
  const picture = randomBytes(50_000);
  const parts = await unpackOffice(zipOf({ 'a.xml': '<a/>', empty: '', picture }), 'docx');
  const repacked = Buffer.from(storedZipOf(parts));
  assert.ok(repacked.includes('a.xml<a/>') && repacked.includes(picture));
  assert.equal(await unpackOffice(repacked, 'docx'), parts);
});

test('an office file that unpacks to gigabytes is refused, whatever its headers say', async () => {
  for (const size of [100, 2 ** 32 - 2]) assert.match(await refusalOf(bombOf(size), 'docx'), 'too large');
  const zeros = { packed: repeatedDeflate(Buffer.alloc(2 ** 20), 50), size: 1 };
  assert.match(await refusalOf(zipOf({ a: zeros, b: zeros, c: zeros }), 'docx'), 'too large');
  assert.match(await refusalOf(zipOf({ 'a.png': `<a>${' '.repeat(13 * 2 ** 20)}` }), 'docx'), 'too large');
});

test('a sheet with a value in its last cell is refused, and one with only a format there is not', async () => {
  const sheetWith = (cell: string) => xlsxOf({ A: `<row r="1048576">${cell}</row>` });
  assert.match(await refusalOf(sheetWith('<c r="XFD1048576"><v>1</v></c>'), 'xlsx'), 'too many cells');
  assert.is(await refusalOf(sheetWith('<c r="XFD1048576" s="1"/>'), 'xlsx'), 'accepted');
  assert.match(await refusalOf(sheetWith('<c r="&#88;FD1048576"><v>1</v></c>'), 'xlsx'), 'too many cells');
});

test('a workbook is read whatever its prefixes, part names and encoding, but not with entities', async () => {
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
  assert.equal(readWorkbook(await unpackOffice(workbookWith(''), 'xlsx')), [{ name: 'A', rows: [['7']], remarks: [] }]);
  assert.match(await refusalOf(workbookWith('<!DOCTYPE a [<!ENTITY b "c">]>'), 'xlsx'), 'damaged');
});

test('a cut or encrypted office file is named as such', async () => {
  for (const length of [1, 30, 200]) assert.match(await refusalOf(docxOf('').subarray(0, length), 'docx'), 'damaged');
  assert.match(await refusalOf(Buffer.from('d0cf11e0a1b11ae1', 'hex'), 'xlsx'), 'has a password');
  assert.match(await refusalOf(Buffer.from('<table></table>'), 'xlsx'), 'does not match its name');
});

test('a JPEG is whole only with its own end marker', () => {
  const thumbnail = 'ffe10006ffd8ffd9';
  const scan = 'ffda0003011234ff0056ffd078';
  const whole = Buffer.from(`ffd8${thumbnail}${scan}ffc40002${scan}ffffd9`, 'hex');
  for (let size = 2; size < whole.length; size++) assert.is.not(jpegEndOf(whole.subarray(0, size)), 'whole', `${size}`);
  for (const other of [whole, Buffer.concat([whole, Buffer.from(scan, 'hex')]), flatPngOf(300, 200)])
    assert.is(jpegEndOf(other), 'whole');
  assert.equal([mayEndInScan(whole.subarray(10, -1)), mayEndInScan(whole.subarray(10))], [true, false]);
});

test("a JPEG that lacks only its end marker is not called truncated, and a TIFF's second page is detected", async () => {
  const vips = await startVips();
  try {
    const grey = vips.Image.gaussnoise(43, 26, { seed: 1, sigma: 60 }).cast('uchar');
    const colour = grey.bandjoin([grey.invert(), grey.flipHor()]).copy({ interpretation: 'srgb' });
    for (const image of [grey, colour]) {
      for (const options of [{}, { Q: 100, optimize_coding: true }, { restart_interval: 2 }]) {
        const jpeg = image.jpegsaveBuffer(options);
        for (let size = 2; size < jpeg.length; size++) {
          // The zero after 0xff has no data.
          const lacking = jpeg.subarray(size, jpeg.at(-4) === 0xff ? -3 : -2).length;
          assert.is(jpegEndOf(jpeg.subarray(0, size)), lacking ? 'truncated' : 'unmarked', `${size} of ${jpeg.length}`);
        }
        assert.is.not(jpegEndOf(Buffer.concat([jpeg.subarray(0, -99), Buffer.alloc(9_999)])), 'unmarked');
      }
      const progressive = Buffer.from(image.jpegsaveBuffer({ interlace: true }));
      assert.is(jpegEndOf(progressive.subarray(0, -2)), 'unsure');
      assert.is(jpegEndOf(progressive.subarray(0, progressive.lastIndexOf('ffda', undefined, 'hex'))), 'truncated');
    }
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
