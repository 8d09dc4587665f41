// Which PDFs the page refuses to preview.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { beginsLikeProgram } from '../../codec/http/file-types.ts';
import { mayHaveScripts } from '../../codec/http/pdf-scripts.ts';
import { pdfWith, SCRIPT } from './pdf.ts';

const test = suite('PDF scripts');

const CASES: readonly [name: string, pdf: Buffer, isRefused: boolean][] = [
  ['a plain PDF', pdfWith(), false],
  ['a name that only begins alike', pdfWith('/JSON 1'), false],
  [
    'an image whose bytes spell short names',
    Buffer.concat([pdfWith(), Buffer.from('stream\n\xff/JS(\x01/js /XFA<', 'latin1')]),
    false,
  ],
  ["a field's script without its type", pdfWith('/AcroForm 5 0 R', '5 0 <</Fields[<</AA<</F<</#4AS(1)>>>>>>]>>'), true],
  ['a script', pdfWith(SCRIPT), true],
  ['a script with escaped names', pdfWith('/OpenAction<</S/J#61vaScript/#4a#53(1)>>'), true],
  ['a script in an object stream', pdfWith('', `5 0 <<${SCRIPT}>>`), true],
  ['an object stream with another filter', pdfWith('', undefined, '/Filter/LZWDecode'), true],
  ['an encrypted PDF', pdfWith('/Encrypt 6 0 R'), true],
];
for (const [name, pdf, isRefused] of CASES) {
  test(`${name} is ${isRefused ? 'refused' : 'previewed'}`, () => assert.is(mayHaveScripts(pdf), isRefused));
}

test('only programs and web pages begin like a program', () => {
  for (const head of ['Self-assessment', 'Shelf', 'mz,intensity\n', 'MZ,intensity\n', '# Notes'])
    assert.not.ok(beginsLikeProgram(head), head);
  for (const head of ['\x7fELF\x02', 'MZ\x90\0', '#!/bin/sh', '\n[Desktop Entry]', ' <HTML>'])
    assert.ok(beginsLikeProgram(head), head);
});

test.run();
