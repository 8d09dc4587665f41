// The Markdown files against the code: generated parts are current, and links, source paths, commands and flags exist.
import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { BaseCommand } from '../../cli/common/base-command.ts';
import { commandNamed, flagsOfActions, resolveLine } from '../../cli/help/command-table.ts';
import { manualFiles } from '../../cli/packaging/manual-files.ts';
import { anchorOf } from '../../cli/packaging/manual-markdown.ts';
import { PROJECT } from '../harness/program.ts';
import { generatedPages } from './generated.ts';

const test = suite('docs');
const pages = globSync(['*.md', '{docs,cli,cluster,codec,daemon,test}/**/*.md'], { cwd: PROJECT });
const read = (file: string): string => readFileSync(join(PROJECT, file), 'utf8');
const found = (file: string, pattern: RegExp): string[] => [...read(file).matchAll(pattern)].map((match) => match[1]!);

function anchorsOf(file: string): string[] {
  return found(file, /^#+ (.+)$/gm).map(anchorOf);
}

test('the generated parts are current', async () => {
  for (const { file, text } of await generatedPages())
    assert.fixture(read(file), text, `${file} is not up to date: npm run docs`);
});

test('every link leads to a file, and to a heading in it', () => {
  const broken = pages.flatMap((page) =>
    found(page, /\]\((?!https?:)([^)\s]+)\)/g).flatMap((link) => {
      const [path, anchor] = link.split('#');
      const file = path ? join(dirname(page), path) : page;
      const isGood = existsSync(join(PROJECT, file)) && (!anchor || anchorsOf(file).includes(anchor));
      return isGood ? [] : `${page}: ${link}`;
    }),
  );
  assert.equal(broken, []);
});

test('the table of contents links every page of the manual', () => {
  const linked = ['README.md', ...found('docs/README.md', /\]\(([\w/-]+\.md)/g)].map((page) => `docs/${page}`);
  assert.equal(
    pages.filter((page) => page.startsWith('docs/') && !linked.includes(page)),
    [],
  );
});

test('every page and heading that the source names exists', () => {
  const sources = globSync(
    [
      '*.{md,ts,yaml}',
      'Dockerfile',
      '.github/**/*.yml',
      'docs/deploy/**/*.yaml',
      '{cli,cluster,codec,daemon,test}/**/*.{ts,tsx,cjs,md,service,sh,sql}',
    ],
    { cwd: PROJECT, exclude: ['**/node_modules', 'test/fixtures'] },
  );
  // A heading is named as `"Title" in PAGE`, `PAGE, "Title"` or `PAGE#anchor`.
  const reference =
    /(?:"([^"\n]+)" in )?\b(docs\/[\w/-]+\.md|(?:ARCHITECTURE|CONTRIBUTING|SECURITY)\.md)(?:#([\w-]+)|, "([^"\n]+)")?/g;
  const references = sources.flatMap((source) =>
    [...read(source).matchAll(reference)].map(([, before, page, anchor, after]) => ({
      source,
      page: page!,
      heading: before ?? anchor ?? after,
    })),
  );
  assert.ok(references.some(({ heading }) => heading === 'Three machines'));
  const broken = references.filter(({ source, page, heading }) => {
    // Tests also sync made-up files in a directory `docs`. The manual's pages are one level deeper.
    if (source.startsWith('test/') && dirname(page) === 'docs') return false;
    return !existsSync(join(PROJECT, page)) || (heading !== undefined && !anchorsOf(page).includes(anchorOf(heading)));
  });
  assert.equal(broken, []);
});

test("a package's manual has every page and picture that its pages link to", () => {
  const files = manualFiles(PROJECT);
  const linked = files
    .filter((file) => file.endsWith('.md'))
    .flatMap((page) => found(page, /(?:\]\(|src=")(?!https?:)([^)"#\s]+)/g).map((path) => join(dirname(page), path)));
  assert.equal(
    linked.filter((path) => !(files.includes(path) && existsSync(join(PROJECT, path)))),
    [],
  );
});

test('every source path that a page names exists', () => {
  const missing = pages.flatMap((page) =>
    found(page, /`((?:cli|cluster|codec|daemon|test)\/[\w./@-]*)`/g)
      .filter((path) => ![path, `${path}.test.ts`].some((each) => existsSync(join(PROJECT, each))))
      .map((path) => `${page}: ${path}`),
  );
  assert.equal(missing, []);
});

test('the manual names no source file, because packages have none', () => {
  // They do have the systemd units in bin/.
  const manual = pages.filter((page) => page.startsWith('docs/'));
  const named = manual.flatMap((page) =>
    found(page, /`((?:cli|cluster|codec|daemon|test)\/(?!bin\/)[\w./@-]*)`/g).map((path) => `${page}: ${path}`),
  );
  assert.equal(named, []);
});

test('every command and flag of mt that a page names exists', async () => {
  const unknown: string[] = [];
  for (const page of pages) {
    for (const line of found(page, /(?:^|`|&& |\$ )mt ([a-z][^`#&\n]*)/gm)) {
      const [word, ...rest] = line.split(' ');
      if (['help', 'peerd', 'trackerd'].includes(word!)) continue;
      const name = commandNamed(word!);
      const action = name && (await resolveLine(name, rest, { usesDefault: false }));
      const flags = action
        ? { ...action.command.flags, ...(await flagsOfActions(action.name)), ...BaseCommand.baseFlags }
        : {};
      const isKnown = (flag: string): boolean => flag in flags || flag.replace(/^no-/, '') in flags;
      if (!name || rest.some((each) => /^--\w/.test(each) && !isKnown(each.slice(2))))
        unknown.push(`${page}: mt ${line}`);
    }
  }
  assert.equal(unknown, []);
});

test.run();
