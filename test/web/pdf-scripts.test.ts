// Which PDFs the page refuses to preview.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { mayHaveScripts } from '../../cli/web/pdf-scripts.ts';
import { pdfWith, SCRIPT } from './pdf.ts';

const test = suite('PDF scripts');

const CASES: readonly [name: string, pdf: Buffer, isRefused: boolean][] = [
  ['a plain PDF', pdfWith(), false],
  ['a name that only begins alike', pdfWith('/JSON 1'), false],
  ['a script', pdfWith(SCRIPT), true],
  ['a script with escaped names', pdfWith('/OpenAction<</S/J#61vaScript/#4a#53(1)>>'), true],
  ['a script in an object stream', pdfWith('', `5 0 <<${SCRIPT}>>`), true],
  ['an object stream with another filter', pdfWith('', undefined, '/Filter/LZWDecode'), true],
  ['an encrypted PDF', pdfWith('/Encrypt 6 0 R'), true],
];
for (const [name, pdf, isRefused] of CASES) {
  test(`${name} is ${isRefused ? 'refused' : 'previewed'}`, () => assert.is(mayHaveScripts(pdf), isRefused));
}

test.run();
