// The built frame for office files in a real browser, with LibreOffice as the oracle: each word and each cell must
// agree with its export. With SHOTS=directory it saves screenshots.
import { execFile } from 'node:child_process';
import { existsSync, globSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { Browser, Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { findTool } from '../../../../codec/system/base/tools.ts';
import { testOrSkip } from '../../../harness/skip.ts';
import { findBrowser, openBrowser } from '../browser.ts';
import { docxOf, xlsxOf } from '../samples.ts';
import { DOCUMENTS, WORKBOOKS } from './office-cases.ts';

const test = suite('office files');
const noBrowser = findBrowser() === null ? 'there is no browser here (install chromium)' : null;
const soffice = findTool('soffice');
const hasCalc = soffice !== null && existsSync(join(dirname(realpathSync(soffice)), 'libsclo.so'));
const noOracle = hasCalc ? null : 'there is no LibreOffice Calc here (install libreoffice-calc-nogui)';
/** A run takes one filter. Calc's options: tabs, UTF-8, English, and ninth, cells as shown. */
const FILTERS = {
  docx: 'txt:Text (encoded):UTF8',
  xlsx: 'txt:Text - txt - csv (StarCalc):9,34,76,1,,1033,false,true,true',
};
const CASES = [
  ...Object.entries(DOCUMENTS).map(([name, one]) => ({ ...one, name, kind: 'docx' as const })),
  ...Object.entries(WORKBOOKS).map(([name, one]) => ({ ...one, name, kind: 'xlsx' as const })),
];

let browser: Browser;
let page: Page;

test.before(async () => {
  if (noBrowser) return;
  browser = await openBrowser(findBrowser()!, ['--disable-site-isolation-trials']);
  page = await browser.newPage({ viewport: { width: 390, height: 420 } });
  const html = readFileSync(join(import.meta.dirname, '../../../../dist/web/office.html'), 'utf8');
  await page.evaluate(`void (window.srcdoc = ${JSON.stringify(html)})`);
});
test.after(() => browser?.close());

/** @returns the frame's answer. */
async function show(file: Buffer, kind: 'docx' | 'xlsx'): Promise<string> {
  return await page.evaluate(`new Promise((resolve) => {
    const bytes = new Uint8Array(${JSON.stringify([...file])});
    onmessage = ({ source, data }) => data === 'ready' ? source.postMessage({ kind: '${kind}', bytes }, '*') : resolve(data);
    document.body.replaceChildren(Object.assign(document.createElement('iframe'), { sandbox: 'allow-scripts', srcdoc, width: 370, height: 400 }));
  })`);
}

const wordsOf = (...texts: string[]) => texts.join(' ').trim().split(/\s+/).join(' ');
const cellsOf = (lines: string[]) =>
  lines
    .map((line) =>
      line
        .split('\t')
        .map((cell) => wordsOf(cell))
        .join('¦'),
    )
    .join(' / ');

for (const { name, kind, file, text, remarks = /^$/, elements = {} } of CASES) {
  testOrSkip(test, `${kind} with ${name}: the expected text and remarks are shown`, noBrowser, async () => {
    assert.is(await show(file, kind), 'shown');
    if (process.env.SHOTS) await page.screenshot({ path: join(process.env.SHOTS, `${kind} ${name}.png`) });
    const find = (selector: string) => page.frames()[1]!.locator(selector);
    assert.is(
      kind === 'docx' ? wordsOf(...(await find('main').allInnerTexts())) : cellsOf(await find('tr').allInnerTexts()),
      text,
    );
    const said = wordsOf(...(await find('.remarks').allInnerTexts()));
    assert.match(said, remarks, said);
    for (const [selector, texts] of Object.entries(elements))
      assert.equal(await find(selector).allTextContents(), texts);
  });
}

testOrSkip(test, 'only a damaged file is called damaged', noBrowser, async () => {
  assert.is(await show(docxOf('<w:p>'), 'docx'), 'damaged');
  assert.is(await show(xlsxOf({ A: '<row>' }), 'xlsx'), 'damaged');
  assert.is(await show(xlsxOf({ A: '' }), 'docx'), 'misnamed');
  assert.is(await show(docxOf(''), 'xlsx'), 'misnamed');
});

testOrSkip(test, 'LibreOffice reads the same words and cells', noOracle, async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'mt-office-'));
  try {
    const compared = CASES.filter(({ differs }) => !differs);
    for (const { name, kind, file } of compared) writeFileSync(join(cwd, `${name}.${kind}`), file);
    const words = [`-env:UserInstallation=file://${cwd}/profile`, '--headless', '--convert-to'];
    const env = { PATH: process.env.PATH, HOME: cwd, LC_ALL: 'C.UTF-8' };
    for (const [kind, filter] of Object.entries(FILTERS))
      await promisify(execFile)(soffice!, [...words, filter, ...globSync(`*.${kind}`, { cwd })], { cwd, env });
    const exported = compared.map(({ name, kind }) => {
      const text = readFileSync(join(cwd, `${name}.txt`), 'utf8');
      return kind === 'docx' ? wordsOf(text) : cellsOf(text.split('\n').slice(0, -1));
    });
    assert.equal(
      exported,
      compared.map(({ text }) => text),
    );
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
});

test.run();
