// Small files of each kind that the viewer shows, and hostile ones.
import { createHash } from 'node:crypto';
import { constants, crc32, deflateRawSync, deflateSync } from 'node:zlib';

/** Silence, which a browser plays and seeks in like a film: 16 KB a second. */
export function wavOf(size: number): Buffer {
  const wav = Buffer.alloc(size);
  Buffer.from('524946460000000057415645666d74201000000001000100401f0000803e00000200100064617461', 'hex').copy(wav);
  wav.writeUInt32LE(size - 8, 4);
  wav.writeUInt32LE(size - 44, 40);
  return wav;
}

/** A deflate stream that repeats these bytes, made without compressing them each time. */
export function repeatedDeflate(bytes: Buffer, count: number): Buffer {
  const block = deflateRawSync(bytes, { finishFlush: constants.Z_FULL_FLUSH });
  return Buffer.concat([...Array(count).fill(block), deflateRawSync('')]);
}

/** Of one colour. @param height a multiple of 100. */
export function flatPngOf(width: number, height: number, colour = '008080'): Buffer {
  const numbers = (...all: number[]) =>
    Buffer.from(all.map((one) => one.toString(16).padStart(8, '0')).join(''), 'hex');
  const chunk = (type: string, ...data: Buffer[]) => {
    const body = Buffer.concat([Buffer.from(type), ...data]);
    return Buffer.concat([numbers(body.length - 4), body, numbers(crc32(body))]);
  };
  const rowBytes = 1 + Math.ceil(width / 8);
  const adler32 = ((rowBytes * height) % 65_521) * 2 ** 16 + 1;
  return Buffer.concat([
    Buffer.from('89504e470d0a1a0a', 'hex'),
    chunk('IHDR', numbers(width, height), Buffer.from([1, 3, 0, 0, 0])),
    chunk('PLTE', Buffer.from(colour, 'hex')),
    chunk(
      'IDAT',
      Buffer.from('789c', 'hex'),
      repeatedDeflate(Buffer.alloc(rowBytes * 100), height / 100),
      numbers(adler32),
    ),
    chunk('IEND'),
  ]);
}

interface PdfOptions {
  /** Further keys of the catalog, and of each page. */
  readonly catalog?: string;
  readonly page?: string;
  readonly password?: string;
}

/** One page for each text, which is drawn in a font that the file lacks, above a red square. */
export function pdfOf(texts: readonly string[], { catalog = '', page = '', password }: PdfOptions = {}): Buffer {
  const lock = password === undefined ? null : pdfLockOf(password);
  const fonts =
    '/Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>/Z<</Type/Font/Subtype/Type1/BaseFont/ZapfDingbats>>>>';
  const objects = [
    `<</Type/Catalog/Pages 2 0 R${catalog}>>`,
    `<</Type/Pages/Kids[${texts.map((_, at) => `${3 + 2 * at} 0 R`).join(' ')}]/Count ${texts.length}>>`,
    ...texts.flatMap((text, at) => {
      const packed = deflateSync(
        `BT /F 24 Tf 60 760 Td (${text}) Tj /Z 24 Tf ( 4) Tj ET 1 0 0 rg 200 320 200 200 re f`,
      );
      const stream = (lock?.encrypt(4 + 2 * at, packed) ?? packed).toString('latin1');
      return [
        `<</Type/Page/Parent 2 0 R/MediaBox[0 0 600 840]/Resources<<${fonts}>>/Contents ${4 + 2 * at} 0 R${page}>>`,
        `<</Length ${stream.length}/Filter/FlateDecode>>stream\n${stream}\nendstream`,
      ];
    }),
  ];
  let pdf = '%PDF-1.5\n';
  let table = `xref\n0 ${objects.length + 1}\n0000000000 65535 f \n`;
  for (const [at, object] of objects.entries()) {
    table += `${String(pdf.length).padStart(10, '0')} 00000 n \n`;
    pdf += `${at + 1} 0 obj\n${object}\nendobj\n`;
  }
  const trailer = `trailer<</Size ${objects.length + 1}/Root 1 0 R${lock?.trailer ?? ''}>>`;
  return Buffer.from(`${pdf}${table}${trailer}\nstartxref\n${pdf.length}\n%%EOF\n`, 'latin1');
}

/** ISO 32000-1 §7.6.3, revision 2. */
function pdfLockOf(password: string) {
  const padding = Buffer.from('28bf4e5e4e758a4164004e56fffa01082e2e00b6d0683e802f0ca9fe6453697a', 'hex');
  const md5 = (...parts: Buffer[]) => createHash('md5').update(Buffer.concat(parts)).digest();
  const owner = Buffer.alloc(32, 1);
  const id = Buffer.alloc(16, 2);
  const padded = Buffer.concat([Buffer.from(password), padding]).subarray(0, 32);
  const key = md5(padded, owner, Buffer.alloc(4, 0xff), id).subarray(0, 5);
  const [o, u, i] = [owner, rc4(key, padding), id].map((bytes) => `<${bytes.toString('hex')}>`);
  return {
    trailer: `/Encrypt<</Filter/Standard/V 1/R 2/P -1/O${o}/U${u}>>/ID[${i}${i}]`,
    encrypt: (object: number, bytes: Buffer) => rc4(md5(key, Buffer.from([object, 0, 0, 0, 0])).subarray(0, 10), bytes),
  };
}

function rc4(key: Buffer, bytes: Buffer): Buffer {
  const state = Array.from({ length: 256 }, (_, at) => at);
  let j = 0;
  const swap = (i: number, add: number) => {
    j = (j + state[i]! + add) % 256;
    [state[i], state[j]] = [state[j]!, state[i]!];
    return state[(state[i]! + state[j]!) % 256]!;
  };
  for (let i = 0; i < 256; i++) swap(i, key[i % key.length]!);
  j = 0;
  return Buffer.from(bytes.map((byte, at) => byte ^ swap((at + 1) % 256, 0)));
}

/** A part's content, or its deflate stream and the size that the headers claim. */
type ZipPart = string | Buffer | { readonly packed: Buffer; readonly size: number };

export function zipOf(parts: Readonly<Record<string, ZipPart>>): Buffer {
  const [locals, centrals]: [Buffer[], Buffer[]] = [[], []];
  const record = (layout: string, ...values: number[]) =>
    Buffer.concat(
      [...layout].map((width, at) => {
        const field = Buffer.alloc(Number(width));
        field.writeUIntLE(values[at] ?? 0, 0, field.length);
        return field;
      }),
    );
  let offset = 0;
  for (const [name, part] of Object.entries(parts)) {
    const isPlain = typeof part === 'string' || Buffer.isBuffer(part);
    const { packed, size } = isPlain ? { packed: deflateRawSync(part), size: Buffer.byteLength(part) } : part;
    const shared = record('222444422', 20, 0, 8, 0, isPlain ? crc32(part) : 0, packed.length, size, name.length);
    locals.push(record('4', 0x04034b50), shared, Buffer.from(name), packed);
    centrals.push(record('42', 0x02014b50, 20), shared, record('22244', 0, 0, 0, 0, offset), Buffer.from(name));
    offset += 30 + name.length + packed.length;
  }
  const count = Object.keys(parts).length;
  const directory = Buffer.concat(centrals);
  return Buffer.concat([
    ...locals,
    directory,
    record('4422442', 0x06054b50, 0, count, count, directory.length, offset),
  ]);
}

const SCHEMAS = 'http://schemas.openxmlformats.org';
const RELATIONS = `${SCHEMAS}/officeDocument/2006/relationships`;
export const WORD_NAMESPACES = `xmlns:w="${SCHEMAS}/wordprocessingml/2006/main" xmlns:r="${RELATIONS}"`;

/** By id. A target with a scheme is outside the file. */
type Relations = Readonly<Record<string, readonly [type: string, target: string]>>;

function relationsOf(relations: Relations): string {
  const all = Object.entries(relations).map(
    ([id, [type, target]]) =>
      `<Relationship Id="${id}" Type="${RELATIONS}/${type}" Target="${target}"${target.includes(':') ? ' TargetMode="External"' : ''}/>`,
  );
  return `<Relationships xmlns="${SCHEMAS}/package/2006/relationships">${all.join('')}</Relationships>`;
}

function packageOf(main: string, type: string): Record<string, string> {
  const override = `<Override PartName="/${main}" ContentType="application/vnd.openxmlformats-officedocument.${type}.main+xml"/>`;
  return {
    '[Content_Types].xml': `<Types xmlns="${SCHEMAS}/package/2006/content-types">${override}</Types>`,
    '_rels/.rels': relationsOf({ main: ['officeDocument', main] }),
  };
}

export function docxOf(body: string, relations: Relations = {}, parts: Readonly<Record<string, ZipPart>> = {}): Buffer {
  const paper =
    '<w:sectPr><w:pgSz w:w="11906" w:h="16838"/><w:pgMar w:top="1440" w:right="1440" w:bottom="1440" w:left="1440"/></w:sectPr>';
  return zipOf({
    ...packageOf('word/document.xml', 'wordprocessingml.document'),
    'word/_rels/document.xml.rels': relationsOf(relations),
    'word/document.xml': `<w:document ${WORD_NAMESPACES}><w:body>${body}${paper}</w:body></w:document>`,
    ...parts,
  });
}

/** A paragraph with the picture that this relation names. */
export function docxPictureOf(id: string): string {
  const picture = `<graphic><graphicData><pic><blipFill><blip r:embed="${id}"/></blipFill><spPr/></pic></graphicData></graphic>`;
  return `<w:p><w:r><w:drawing><inline><extent cx="1800000" cy="1200000"/>${picture}</inline></w:drawing></w:r></w:p>`;
}

interface XlsxOptions {
  /** The number formats of the styles from 2 on. */
  readonly codes?: readonly string[];
  /** The attributes of `workbookPr`. */
  readonly properties?: string;
  readonly states?: readonly string[];
  readonly strings?: readonly string[];
  readonly columns?: string;
  /** What follows each sheet's rows. */
  readonly after?: string;
  /** Parts of the first sheet, by their type. */
  readonly related?: Readonly<Record<string, string>>;
}

/** @param sheets the rows of each, as XML. Style 1 is a date. */
export function xlsxOf(sheets: Readonly<Record<string, string>>, options: XlsxOptions = {}): Buffer {
  const { codes = [], properties = '', states = [], strings = [], columns = '', after = '', related = {} } = options;
  const formats = codes.map((code, at) => `<numFmt numFmtId="${164 + at}" formatCode='${code}'/>`).join('');
  const styles = [0, 14, ...codes.map((_, at) => 164 + at)].map((id) => `<xf numFmtId="${id}"/>`).join('');
  const xmlns = `xmlns="${SCHEMAS}/spreadsheetml/2006/main" xmlns:r="${RELATIONS}"`;
  const each = <T>(make: (name: string, at: number) => T) => Object.keys(sheets).map(make);
  return zipOf({
    ...packageOf('xl/workbook.xml', 'spreadsheetml.sheet'),
    ...related,
    'xl/worksheets/_rels/sheet0.xml.rels': relationsOf(
      Object.fromEntries(Object.keys(related).map((type) => [type, [type, `../../${type}`]])),
    ),
    'xl/texts.xml': `<sst ${xmlns}>${strings.map((one) => `<si>${one}</si>`).join('')}</sst>`,
    'xl/workbook.xml': `<workbook ${xmlns}><workbookPr ${properties}/><sheets>${each((name, at) => `<sheet name="${name}" sheetId="${at + 1}" state="${states[at] ?? 'visible'}" r:id="s${at}"/>`).join('')}</sheets></workbook>`,
    'xl/_rels/workbook.xml.rels': relationsOf({
      ...Object.fromEntries(each((_, at) => [`s${at}`, ['worksheet', `worksheets/sheet${at}.xml`]])),
      strings: ['sharedStrings', '/xl/texts.xml'],
      styles: ['styles', 'styles.xml'],
    }),
    'xl/styles.xml': `<styleSheet ${xmlns}><numFmts>${formats}</numFmts><cellXfs>${styles}</cellXfs></styleSheet>`,
    ...Object.fromEntries(
      each((name, at) => [
        `xl/worksheets/sheet${at}.xml`,
        `<worksheet ${xmlns}>${columns}<sheetData>${sheets[name]}</sheetData>${after}</worksheet>`,
      ]),
    ),
  });
}

/** Its document is 4 GiB of spaces. @param size what its headers say. */
export function bombOf(size: number): Buffer {
  return docxOf('', {}, { 'word/document.xml': { packed: repeatedDeflate(Buffer.alloc(2 ** 20, ' '), 4_096), size } });
}
