import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { allLicences } from '../../../cli/packaging/licences.ts';

const text = allLicences('the licence of Node');
const lists = (name) => new RegExp(`^${name} \\d.*\\n=+$`, 'm').test(text);

test("the page's bundled devDependencies are listed, with what they depend on", () => {
  const bundled = ['preact', '@preact/signals', 'pdfjs-dist', 'photoswipe', 'markdown-it', 'tus-js-client'];
  for (const name of [
    ...bundled,
    'docx-preview',
    'jszip',
    'numfmt',
    'chardet',
    'fflate',
    'papaparse',
    'diff',
    'dingbat-to-unicode',
  ])
    assert.ok(lists(name), name);
  assert.not(lists('uvu'));
});

test('the notices of wasm-vips, pdf.js and the common passwords are included, and no GPL font is', () => {
  for (const notice of [/libvips.*LGPL/, /Universite catholique de Louvain/, /PDFium/, /Mark Burnett/])
    assert.match(text, notice);
  assert.not.match(text, /Liberation/);
});

test.run();
