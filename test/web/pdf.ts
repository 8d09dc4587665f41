// Small PDFs: a plain one, and ones with a script that is more or less hidden.
import { deflateSync } from 'node:zlib';

export const SCRIPT = '/OpenAction<</S/JavaScript/JS(app.alert\\(1\\))>>';

/** @param catalog further keys of the catalog. @param packed the content of a compressed object stream. */
export function pdfWith(catalog = '', packed = '5 0 <</Title(plain)>>', filter = '/Filter/FlateDecode'): Buffer {
  const stream = deflateSync(packed).toString('latin1');
  const lines = [
    '%PDF-1.5',
    `1 0 obj<</Type/Catalog/Pages 2 0 R${catalog}>>endobj`,
    '2 0 obj<</Type/Pages/Kids[3 0 R]/Count 1>>endobj',
    '3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 200 200]>>endobj',
    `4 0 obj<</Type/ObjStm/N 1/First 4/Length ${stream.length}${filter}>>stream\n${stream}\nendstream endobj`,
    'trailer<</Root 1 0 R>>',
  ];
  return Buffer.from(lines.join('\n'), 'latin1');
}
