// The viewer in a real browser: for a member at the gateway, on links, and in `mt web`. Every request and every console
// error is recorded. With SHOTS=directory it saves screenshots.
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { dirname } from 'node:path';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { findBrowser, openBrowser } from '../../cli/page/browser.ts';
import { inspect } from '../../cli/page/inspect.ts';
import { bombOf, docxOf, docxPictureOf, flatPngOf, pdfOf, wavOf, xlsxOf } from '../../cli/page/samples.ts';
import { visit } from '../../cli/page/visit.ts';
import { type Folder, Scene, settle } from '../../harness/folders.ts';
import { Gateway, hostIn, linkTo } from '../../harness/gateway.ts';
import { heicOf, noHeic, startVips } from '../../harness/pictures.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { World } from '../../harness/world.ts';

const test = suite('the viewer');
const reason = findBrowser() === null ? 'there is no browser here (install chromium)' : null;
const PHONE = { viewport: { width: 390, height: 780 }, hasTouch: true, ignoreHTTPSErrors: true };
/**
 * A sandboxed frame otherwise moves to a process of its own, and a call into it at that moment can wait for ever. Its
 * sandbox stays.
 */
const IN_PROCESS_FRAMES = ['--disable-site-isolation-trials'];
const ODD = 'Größe #1 + 50% & more?.txt';

const world = new World({ trackerCount: 1 });
/** Another site, which hostile files name. Nothing may connect to it. */
const TRAP = `http://${hostIn(world, 199)}:8080/trap`;
let trapCount = 0;
const trap = createServer((_, response) => response.end()).on('connection', () => trapCount++);
let gateway: Gateway;
let browser: Browser;
let a: Folder;

const words = (text: string) => `<w:r><w:t>${text}</w:t></w:r>`;
const cell = (address: string, text: string) => `<c r="${address}" t="inlineStr"><is><t>${text}</t></is></c>`;
const HTML = `<img src="${TRAP}" onerror="alert(1)"><script>alert(2)</script>`;

function samples(): Record<string, string | Buffer> {
  const script = `/S/JavaScript/JS(app.alert\\(1\\);app.launchURL\\("${TRAP}"\\))`;
  const numbered = (count: number, make: (number: number) => string) =>
    Array.from({ length: count }, (_, at) => make(at + 1));
  return {
    'Photos/1.png': flatPngOf(3_000, 2_000, '008080'),
    'Photos/2.png': flatPngOf(2_000, 3_000, 'd9822b'),
    'Photos/3.svg': `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 9 6" onload="alert(1)"><circle cx="4" cy="3" r="2"/><image href="${TRAP}" width="1" height="1"/><script>alert(2)</script></svg>`,
    'Photos/4.png': flatPngOf(30_000, 30_000),
    'Photos/5.png': flatPngOf(16_000, 16_000),
    'Photos/6.jpg': Buffer.from('ffd8ffe000104a464946', 'hex'),
    [`Docs/${ODD}`]: Buffer.from('Gr\xf6\xdfe 5 \x80', 'latin1'),
    'Docs/wide.txt': Buffer.from('\ufeffПривет', 'utf16le'),
    'Docs/page.html': HTML,
    'Docs/notes.md': `# Plan\n\nSee [the site](${TRAP}) and *more*.\n\n- one\n- two\n\n| a | b |\n|--|--:|\n| x | 1 |\n\n![a cat](${TRAP}) ![](/trap) [run](javascript:alert(1))\n\n${HTML}`,
    'Docs/data.csv': `\ufeffName;Preis\r\n"Müller; ""Q""";1,5\r\n${numbered(200_000, (number) => `row ${number};2,5\r\n`).join('')}`,
    'Docs/paper.pdf': pdfOf(
      numbered(40, (number) => `Chapter ${number}.`),
      {
        catalog: `/OpenAction<<${script}>>`,
        page: `/AA<</O<</S/URI/URI(${TRAP})>>>>/Annots[<</Subtype/Link/Rect[0 0 600 840]/Border[0 0 0]/A<<${script}>>>>]`,
      },
    ),
    'Guide/read me.md':
      '![near](img/a%20b.png) ![above](../Photos/1.png) ![coded](%2e%2e%2fPhotos/2.png)\n\n[next](img/next.md) [up](../Docs/wide.txt)',
    'Guide/img/next.md': '![again](../img/./a%20b.png)',
    'Guide/img/a b.png': flatPngOf(300, 100),
    'Guide/old.txt': Buffer.from('cff0e8e2e5f22c20ece8f0', 'hex'),
    'Guide/sound only.mov': wavOf(16_044),
    'Guide/unknown.mp4': Buffer.alloc(999, 1),
    'Guide/review.pdf': pdfOf(['Draft'], {
      page: `/Annots[${['Text/T(Ann)/Contents(Do not sign)', 'Square/Contents(<b>Too low)', 'Sound'].map((one) => `<</Rect[9 9 40 40]/Subtype/${one}>>`).join('')}]`,
    }),
    'Docs/locked.pdf': pdfOf(['Salary'], { password: 'sesame' }),
    'Docs/broken.pdf': HTML,
    'Docs/letter.docx': docxOf(
      `<w:p>${words('Dear all, this line is longer than a phone is wide, so it has to flow.')}</w:p>
      <w:p><w:hyperlink r:id="run">${words('run it')}</w:hyperlink></w:p><w:p><w:hyperlink r:id="go">${words('go there')}</w:hyperlink></w:p>
      ${['near', 'far', 'huge'].map(docxPictureOf).join('')}<w:altChunk r:id="html"/>`,
      {
        run: ['hyperlink', 'javascript:alert(1)'],
        go: ['hyperlink', TRAP],
        html: ['aFChunk', 'a.html'],
        near: ['image', 'a.png'],
        far: ['image', TRAP],
        huge: ['image', 'b.png'],
      },
      { 'word/a.png': flatPngOf(300, 200), 'word/b.png': flatPngOf(16_000, 16_000), 'word/a.html': HTML },
    ),
    'Docs/bomb.docx': bombOf(2 ** 31),
    'Docs/budget.xlsx': xlsxOf({
      Costs: `<row r="1">${cell('A1', 'Item')}${cell('B1', 'Sum')}${cell('C1', 'Day')}${cell('D1', 'Check')}</row>
        <row r="2">${cell('A2', '&lt;b&gt;Tea')}<c r="B2"><v>0.30000000000000004</v></c><c r="C2" s="1"><v>46381</v></c><c r="D2" t="e"><v>#DIV/0!</v></c></row>`,
      Notes: `<row r="1">${cell('A1', 'second sheet')}</row>`,
    }),
    'Docs/talk.wav': wavOf(160_044),
    'Docs/tool.bin': Buffer.alloc(99),
  };
}

/** Half a second of video, from the browser's own encoder. */
const RECORD_FILM = `new Promise((resolve) => {
  const canvas = document.createElement('canvas');
  const recorder = new MediaRecorder(canvas.captureStream(), { mimeType: 'video/webm' });
  setInterval(() => canvas.getContext('2d').fillRect(Math.random() * 300, 50, 9, 9), 30);
  const chunks = [];
  recorder.ondataavailable = ({ data }) => chunks.push(data) && new Blob(chunks).size > 1000 && recorder.state !== 'inactive' && recorder.stop();
  recorder.onstop = async () => resolve([...new Uint8Array(await new Blob(chunks).arrayBuffer())]);
  recorder.start(100);
})`;

test.before(async () => {
  if (reason) return;
  trap.listen(8080, hostIn(world, 199));
  await world.startTrackers();
  const scene = new Scene(world, 'lab', await world.people('ann', 'bob'));
  let b: Folder;
  [gateway, browser, [a, b]] = await Promise.all([
    Gateway.of(world),
    openBrowser(findBrowser()!, IN_PROCESS_FRAMES),
    scene.pair({ a: 'a' }),
  ]);
  const studio = await browser.newPage();
  const film = Buffer.from(await studio.evaluate<number[]>(RECORD_FILM));
  await studio.close();
  const vips = await startVips();
  const scan = vips.Image.black(800, 1_200).newFromImage([0, 128, 128]).copy({ interpretation: 'srgb' });
  const heic = !noHeic && heicOf(scan.jpegsaveBuffer(), world.dir);
  const photos = {
    ...(heic && { 'Scans/phone.HEIC': heic, 'Scans/renamed.jpg': heic }),
    'Camera/whole.jpg': scan.jpegsaveBuffer(),
    'Scans/pages.tif': scan.tiffsaveBuffer({ page_height: 600, compression: 'lzw' }),
  };
  vips.shutdown();
  for (const [path, content] of Object.entries({ ...samples(), ...photos, 'Photos/7.webm': film })) {
    mkdirSync(dirname(a.path(path)), { recursive: true });
    writeFileSync(a.path(path), content);
  }
  await settle(a, b);
});
test.after(async () => {
  trap.close();
  // A daemon that is killed would leave its decoder working on a huge picture.
  await a?.member.program.stop();
  await browser?.close();
  await world.close();
});

/** The page's own files, its questions, and the content of a file. */
const EXPECTED = /^\/($|(page|visit|viewer)\.(js|css)$|icon\.svg$|office\.html$|assets\/|api\/|[sf]\/)/;

function onPhone(
  name: string,
  body: (page: Page, asked: string[]) => Promise<void>,
  options: BrowserContextOptions = {},
  lack: string | null = null,
) {
  if (!name.includes(process.env.CASE ?? '')) return;
  testOrSkip(test, name, reason ?? lack, async () => {
    const context = await browser.newContext({ ...PHONE, baseURL: gateway.url, ...options });
    const [asked, complaints]: [string[], string[]] = [[], []];
    context.setDefaultTimeout(45_000);
    context.on('request', (request) => asked.push(request.url().replace(gateway.url, '')));
    context.on('console', (message) => {
      // A picture that cannot be decoded has no thumbnail.
      if (message.type() === 'error' && !message.location().url.includes('thumbnail')) complaints.push(message.text());
    });
    context.on('weberror', (error) => complaints.push(String(error.error().stack)));
    context.on('dialog', (dialog) => complaints.push(dialog.message()));
    const page = await context.newPage();
    await body(page, asked)
      .catch(async (error) => {
        console.error(`${page.url()}\n${await page.locator('body').textContent()}\n${complaints.join('\n')}`);
        throw error;
      })
      .finally(() => context.close());
    safety.equal(
      { complaints, unexpectedRequests: asked.filter((url) => !EXPECTED.test(url)), trapCount },
      { complaints: [], unexpectedRequests: [], trapCount: 0 },
    );
  });
}

const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).last().click();
const viewer = (page: Page) => page.locator('dialog.viewer');
const isShown = (page: Page, text: string | RegExp) => viewer(page).getByText(text).first().waitFor();
const isClosed = (page: Page) => viewer(page).waitFor({ state: 'detached' });
const picture = (page: Page, path: string) => page.getByAltText(`Preview of ${path}`);
const frame = (page: Page) => page.frameLocator('dialog iframe');
const viewerCodeIn = (asked: string[]) => asked.filter((url) => /viewer|photoswipe|markdown|pdfjs|office/.test(url));

async function logInAt(page: Page, address: string): Promise<void> {
  await page.goto(address);
  await page.getByLabel('User name').fill('bob');
  await page.getByLabel('Password', { exact: true }).fill('pw-bob');
  await click(page, 'Log in');
}

/** By its address, as a colleague would. */
async function show(page: Page, path: string): Promise<void> {
  await page.evaluate(
    `location.hash = ${JSON.stringify(`#/group/lab/files/${dirname(path)}?view=${encodeURIComponent(path)}`)}`,
  );
  await page.getByRole('dialog', { name: path.split('/').at(-1)!, exact: true }).waitFor();
}

async function inspectViewer(page: Page, view: string): Promise<void> {
  await inspect(page, view);
  const { width, height } = page.viewportSize()!;
  assert.equal(await viewer(page).boundingBox(), { x: 0, y: 0, width, height }, `${view} fills the window`);
  assert.ok(await viewer(page).evaluate((one) => one.scrollWidth <= one.clientWidth), `${view} fits`);
}

/** Moves fingers across the middle of the screen. @param fingers where each begins and ends. */
async function touch(page: Page, ...fingers: [from: number, to: number][]): Promise<void> {
  const devtools = await page.context().newCDPSession(page);
  const at = (share: number) => fingers.map(([from, to], id) => ({ id, x: from + (to - from) * share, y: 390 }));
  await devtools.send('Input.dispatchTouchEvent', { type: 'touchStart', touchPoints: at(0) });
  for (const share of [0.1, 0.2, 0.4, 0.6, 0.8, 1, 1]) {
    await devtools.send('Input.dispatchTouchEvent', { type: 'touchMove', touchPoints: at(share) });
    await page.evaluate('new Promise(requestAnimationFrame)');
  }
  await devtools.send('Input.dispatchTouchEvent', { type: 'touchEnd', touchPoints: [] });
}

async function untilBox(
  page: Page,
  path: string,
  what: string,
  isRight: (box: { x: number; width: number }) => boolean,
) {
  await until(`${path} ${what}`, async () => {
    const box = await picture(page, path).boundingBox();
    return box !== null && isRight(box);
  });
}
const fits = (page: Page, path: string) => untilBox(page, path, 'fits', ({ x, width }) => x === 0 && width === 390);

async function showsPdf(page: Page): Promise<void> {
  await isShown(page, 'Chapter 1.');
  const middle = '(({ width, height }, pen) => [...pen.getImageData(width / 2, height / 2, 1, 1).data])';
  const canvas = 'document.querySelector(".page canvas")';
  assert.equal(await page.evaluate(`${middle}(${canvas}, ${canvas}.getContext("2d"))`), [255, 0, 0, 255]);
}

onPhone('its address leads through the login, and Back closes it', async (page, asked) => {
  await logInAt(page, '/#/group/lab/files/Docs');
  await page.getByRole('button', { name: ODD, exact: true }).waitFor();
  assert.equal(viewerCodeIn(asked), []);
  await page.getByLabel('Find a file').fill('more');
  await page.getByText('1 result').waitFor();
  for (const close of [() => page.goBack(), () => page.keyboard.press('Escape'), () => click(page, 'Close')]) {
    await click(page, ODD);
    await page.getByLabel(`Text of Docs/${ODD}`).waitFor();
    await close();
    await isClosed(page);
    assert.equal(
      [new URL(page.url()).hash, await page.getByLabel('Find a file').inputValue()],
      ['#/group/lab/files/Docs', 'more'],
    );
  }
  await page.goForward();
  await viewer(page).waitFor();
  const address = page.url();
  await page.goto('about:blank');
  await page.context().clearCookies();
  await logInAt(page, address);
  assert.is(await page.getByLabel(`Text of Docs/${ODD}`).inputValue(), 'Größe 5 €');
  assert.is(await viewer(page).getByText('SHA-1').count(), 0);
  await click(page, 'Details');
  await isShown(page, 'SHA-1');
  await viewer(page).locator('.chip', { hasText: 'ann' }).waitFor();
  await viewer(page)
    .getByRole('button', { name: /^Delete/ })
    .waitFor();
  assert.match((await viewer(page).getByRole('button').allInnerTexts()).join(), /Download,.*Delete/);
  await inspectViewer(page, 'details');
  await click(page, 'Close');
  await isClosed(page);
  assert.is(new URL(page.url()).hash, '#/group/lab/files/Docs');
  await show(page, 'Docs/none.txt');
  await isShown(page, 'Docs/none.txt is not in lab');
});

onPhone('pictures are swiped and zoomed, a video plays, and a huge picture gets a sentence', async (page) => {
  await logInAt(page, '/#/group/lab/files/Photos');
  await click(page, '1.png');
  await fits(page, 'Photos/1.png');
  await inspectViewer(page, 'picture');
  await fits(page, 'Photos/1.png');
  await touch(page, [350, 40]);
  await isShown(page, '2 of 7');
  await fits(page, 'Photos/2.png');
  assert.match(page.url(), /view=Photos\/2\.png$/);
  await touch(page, [170, 60], [220, 330]);
  await untilBox(page, 'Photos/2.png', 'is zoomed', ({ width }) => width > 800);
  await page.keyboard.press('ArrowRight');
  await fits(page, 'Photos/3.svg');
  await inspectViewer(page, 'drawing');
  await click(page, 'Next');
  await isShown(page, /This picture is .*too large/);
  await inspectViewer(page, 'too-large');
  await click(page, 'Next');
  await isShown(page, 'This picture is too large to show: 16,000 × 16,000 pixels.');
  await touch(page, [350, 40]);
  await isShown(page, 'This browser cannot read this picture');
  await click(page, 'Next');
  await page.locator('video').evaluate((video) => Object.assign(video, { muted: true }).play());
  await until('it plays', () =>
    page.locator('video').evaluate((video) => video.videoWidth === 300 && video.currentTime > 0),
  );
  await isShown(page, 'No sound');
  await inspectViewer(page, 'video');
  await page.goBack();
  await isClosed(page);
});

onPhone(
  'TIFF and HEIC are converted, for a member and on a link',
  async (page) => {
    await logInAt(page, '/#/group/lab/files/Scans?view=Scans/pages.tif');
    await fits(page, 'Scans/pages.tif');
    await isShown(page, 'Only the first page is shown.');
    await inspectViewer(page, 'tiff');
    await show(page, 'Scans/renamed.jpg');
    await fits(page, 'Scans/renamed.jpg');
    await page.goto((await linkTo(a, 'Scans/phone.HEIC')).page);
    await fits(page, 'phone.HEIC');
    await page.route(/\?large$/, (route) => route.fulfill({ json: { image: null, has_heic_decoder: false } }));
    await page.reload();
    await isShown(page, 'libheif-examples');
  },
  {},
  noHeic,
);

onPhone("Markdown's relative pictures and links work, and never reach outside a link", async (page, asked) => {
  const follow = async () => {
    await viewer(page).getByRole('link', { name: 'next' }).click();
    await page.getByAltText('again').waitFor();
  };
  await logInAt(page, '/#/group/lab/files/Guide?view=Guide/read%20me.md');
  for (const name of ['near', 'above', 'coded']) await page.getByAltText(name).waitFor();
  await follow();
  // The visitor is also a member, whose rights the link's page must not use.
  await page.goto('about:blank');
  asked.length = 0;
  await page.goto(`${(await linkTo(a, 'Guide')).page}#?view=read%20me.md`);
  await page.getByAltText('near').waitFor();
  safety.is(await page.getByText('outside the shared files').count(), 3);
  await inspectViewer(page, 'relative');
  await follow();
  await page.goto((await linkTo(a, 'Guide/read me.md')).page);
  await isShown(page, 'Picture: near (outside the shared files)');
  safety.equal(
    asked.filter((url) => /Photos|^\/api/.test(url)),
    [],
  );
});

onPhone("it names an encoding, a missing codec, a PDF's notes, and a browser that is too old", async (page) => {
  await logInAt(page, '/#/group/lab/files/Guide?view=Guide/old.txt');
  assert.is(await page.locator('textarea').inputValue(), 'Привет, мир');
  await inspectViewer(page, 'encoding');
  await page.getByLabel('Encoding').selectOption('windows-1252');
  await until('it is decoded again', async () => (await page.locator('textarea').inputValue()) === 'Ïðèâåò, ìèð');
  await show(page, 'Guide/sound only.mov');
  await isShown(page, 'No picture: this browser lacks the video codec');
  await show(page, 'Guide/unknown.mp4');
  await isShown(page, 'may lack its codec');
  await show(page, 'Guide/review.pdf');
  await isShown(page, 'Draft');
  assert.equal(await page.locator('.notes li').allInnerTexts(), [
    'Note on page 1 by Ann: Do not sign',
    'Note on page 1: <b>Too low',
    'An attachment on page 1 is not shown.',
  ]);
  await inspectViewer(page, 'notes');
  await page.evaluate('delete Promise.withResolvers');
  await show(page, 'Docs/paper.pdf');
  await isShown(page, 'This browser is too old to show PDFs.');
});

onPhone('the page holds a wake lock while it uploads', async (page) => {
  // A browser without a screen grants none.
  await page.addInitScript(`window.locks = [];
    navigator.wakeLock.request = async () => locks[locks.push({ released: false, release() { this.released = true } }) - 1]`);
  const locksAre = (states: string) =>
    until(
      `the locks are ${states}`,
      async () => states === (await page.evaluate('locks.map((one) => one.released ? "released" : "held").join()')),
    );
  const network = Promise.withResolvers<void>();
  await page.route('**/api/upload*', (route) => network.promise.then(() => route.continue()));
  await logInAt(page, '/#/group/lab/files/Guide');
  await page
    .locator('input[type=file]')
    .first()
    .setInputFiles({ name: 'new.txt', mimeType: 'text/plain', buffer: Buffer.from('new') });
  await locksAre('held');
  await page.evaluate('locks[0].release(); document.dispatchEvent(new Event("visibilitychange", { bubbles: true }))');
  await locksAre('released,held');
  network.resolve();
  await locksAre('released,released');
});

onPhone('text, Markdown, CSV and audio are shown, and run nothing', async (page) => {
  await logInAt(page, '/#/group/lab/files/Docs?view=Docs/wide.txt');
  assert.is(await page.getByLabel('Text of Docs/wide.txt').inputValue(), 'Привет');
  await show(page, 'Docs/page.html');
  assert.is(await page.getByLabel('Text of Docs/page.html').inputValue(), HTML);
  await click(page, 'Previous');
  await viewer(page).getByRole('heading', { name: 'Plan' }).waitFor();
  await isShown(page, 'Picture: a cat');
  assert.equal(await viewer(page).getByRole('link').allInnerTexts(), ['the site', TRAP]);
  await inspectViewer(page, 'markdown');
  await click(page, 'Show as text');
  await until('its source is shown', async () => (await page.locator('textarea').inputValue()).startsWith('# Plan'));
  await show(page, 'Docs/data.csv');
  await isShown(page, 'Only the first');
  const cells = viewer(page).locator('tr:nth-child(1) > *');
  assert.equal(await cells.allInnerTexts(), ['Name', 'Preis', 'Müller; "Q"', '1,5']);
  await inspectViewer(page, 'csv');
  await click(page, 'Show more rows');
  await isShown(page, 'row 998');
  await show(page, 'Docs/talk.wav');
  await until('its length is known', () => page.locator('audio').evaluate(({ duration }) => duration === 10));
  await show(page, 'Docs/tool.bin');
  await isShown(page, 'There is no preview for this file.');
});

onPhone('a PDF is drawn page by page, and runs nothing', async (page) => {
  await logInAt(page, '/#/group/lab/files/Docs?view=Docs/paper.pdf');
  await showsPdf(page);
  await page.mouse.click(200, 300);
  await inspectViewer(page, 'pdf');
  assert.ok((await page.locator('.page canvas').count()) < 10);
  const { headers } = await gateway.visitor().send(new URL(page.workers()[0]!.url()).pathname);
  safety.is(headers['content-security-policy'], "default-src 'none'; script-src 'wasm-unsafe-eval'");
  await page.locator('.page').last().scrollIntoViewIfNeeded();
  await isShown(page, 'Chapter 40.');
  await click(page, 'Zoom in');
  await until('it is zoomed', async () => (await page.locator('.page').last().boundingBox())!.width > 500);
  await show(page, 'Docs/locked.pdf');
  for (const [password, text] of [
    ['wrong', 'The password is wrong'],
    ['sesame', 'Salary'],
  ] as const) {
    await page.getByLabel('This PDF needs a password').fill(password);
    await click(page, 'Show it');
    await isShown(page, text);
  }
  await show(page, 'Docs/broken.pdf');
  await isShown(page, 'This file is damaged');
  await page.keyboard.press('Escape');
  await until('no worker is left', () => page.workers().length === 0);
});

onPhone('office files are shown in a frame that has no rights, and a bomb gets a sentence', async (page) => {
  await logInAt(page, '/#/group/lab/files/Docs?view=Docs/bomb.docx');
  await isShown(page, 'This file is too large to show once it is unpacked.');
  await show(page, 'Docs/letter.docx');
  for (const text of ['run it', 'go there']) await frame(page).getByText(text).click();
  assert.is(await frame(page).getByText('A picture that cannot be shown').count(), 2);
  assert.equal(
    await frame(page)
      .locator('img')
      .evaluateAll((all) => all.map((one) => one.naturalWidth)),
    [300],
  );
  assert.is(await frame(page).locator('iframe, [href]').count(), 0);
  safety.is(await page.frames()[1]!.evaluate('origin'), 'null');
  await inspectViewer(page, 'docx');
  await show(page, 'Docs/budget.xlsx');
  await frame(page).getByText('Item').waitFor();
  assert.equal(await frame(page).locator('td').allInnerTexts(), ['<b>Tea', '0.3', '2026-12-25', '#DIV/0!']);
  await inspectViewer(page, 'xlsx');
  await frame(page).getByRole('button', { name: 'Notes' }).click();
  await frame(page).getByText('second sheet').waitFor();
  await page.keyboard.press('Escape');
  await isClosed(page);
  const { headers } = await gateway.visitor().send('/office.html');
  safety.match(
    String(headers['content-security-policy']),
    /^sandbox allow-scripts; default-src 'none'; script-src 'sha256-/,
  );
});

onPhone('a link has the same viewer, and its address leads through the password', async (page, asked) => {
  const link = await linkTo(a, '/', 'password=sesame');
  await page.goto(`${link.page}/Docs#?view=paper.pdf`);
  await page.getByLabel('Password').fill('sesame');
  await click(page, 'Open');
  await showsPdf(page);
  await click(page, 'Close');
  await page.getByRole('link', { name: 'letter.docx' }).click();
  await frame(page).getByText('Dear all').waitFor();
  await page.goBack();
  await isClosed(page);
  asked.length = 0;
  await page.goto(`${link.page}/Photos`);
  assert.equal(viewerCodeIn(asked), []);
  await page.getByRole('link', { name: '1.png' }).click();
  await fits(page, '1.png');
  await touch(page, [350, 40]);
  await fits(page, '2.png');
  await click(page, 'Details');
  await isShown(page, 'Shared by ann');
  await inspectViewer(page, 'link');
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('link', { name: 'Download' }).click(),
  ]);
  assert.is(download.suggestedFilename(), '2.png');
  const single = await linkTo(a, 'Photos/3.svg');
  await page.goto(single.page);
  await fits(page, '3.svg');
  const { headers } = await gateway
    .visitor()
    .send((await picture(page, '3.svg').getAttribute('src'))!.replace(gateway.url, ''));
  safety.match(`${headers['x-content-type-options']} ${headers['content-security-policy']}`, /^nosniff sandbox;/);
  await click(page, 'Close');
  await page.getByRole('link', { name: 'View' }).click();
  await fits(page, '3.svg');
});

onPhone('neither a view nor a converted copy counts as a download', async (page) => {
  const viewed = await linkTo(a, 'Camera/whole.jpg');
  await page.goto(viewed.page);
  await picture(page, 'whole.jpg').waitFor();
  const converted = await linkTo(a, 'Scans/pages.tif');
  const html = await (await page.request.get(converted.page)).text();
  assert.is(await gateway.visitor().status(`${/href="(\/f\/[^"]+)"/.exec(html)![1]}?large`), 200);
  const countOf = async (wanted: string) => {
    const { links } = await a.ok<{ links: { path: string; downloads: number }[] }>('link');
    return links.find(({ path }) => path === wanted)!.downloads;
  };
  const downloaded = await (await page.request.get((await linkTo(a, 'Docs/tool.bin')).page)).text();
  assert.is(await gateway.visitor().status(/href="(\/f\/[^"]+)"/.exec(downloaded)![1]!), 200);
  await until('a later download is reported', async () => (await countOf('Docs/tool.bin')) === 1, { everyMs: 200 });
  assert.equal([await countOf('Camera/whole.jpg'), await countOf('Scans/pages.tif')], [0, 0]);
});

onPhone(
  'without scripts, a link downloads',
  async (page) => {
    for (const [path, name] of [
      ['Docs', 'paper.pdf'],
      ['Docs/paper.pdf', 'Download'],
    ] as const) {
      await page.goto((await linkTo(a, path)).page);
      assert.is(await page.getByRole('link', { name: 'View' }).count(), 0);
      const [download] = await Promise.all([
        page.waitForEvent('download'),
        page.getByRole('link', { name, exact: true }).click(),
      ]);
      assert.is(download.suggestedFilename(), 'paper.pdf');
    }
  },
  { javaScriptEnabled: false },
);

if ('mt web'.includes(process.env.CASE ?? '')) {
  testOrSkip(test, 'mt web has the same viewer', reason, () =>
    visit(world, a.member, async ({ page }) => {
      await page.getByText(': up to date').waitFor();
      await show(page, 'Docs/paper.pdf');
      await showsPdf(page);
      await page.reload();
      await showsPdf(page);
      await show(page, 'Docs/letter.docx');
      await frame(page).getByText('Dear all').waitFor();
      await show(page, 'Scans/pages.tif');
      await picture(page, 'Scans/pages.tif').waitFor();
      await show(page, 'Guide/img/next.md');
      await page.getByAltText('again').waitFor();
      await show(page, 'Photos/1.png');
      await picture(page, 'Photos/1.png').click();
      await untilBox(page, 'Photos/1.png', 'is zoomed', ({ width }) => width > 1_500);
      await inspectViewer(page, 'local');
      safety.is(trapCount, 0);
    }),
  );
}

test.run();
