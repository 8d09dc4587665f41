// Each promise of SECURITY.md names a file that `npm test` runs, so that no promise loses its last everyday test.
import { existsSync, readFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isContainers, tierOf } from '../gate-lists.ts';

const test = suite('SECURITY.md');
const sections = readFileSync(new URL('../../SECURITY.md', import.meta.url), 'utf8').split(/^## /m);

function section(heading: string): string {
  return sections.find((text) => text.startsWith(`${heading}\n`))!;
}

function namesEverydayTest(text: string): boolean {
  return [...text.matchAll(/`test\/([\w/-]+)`/g)]
    .map(([, name]) => `${name}.test.ts`)
    .some(
      (file) => tierOf(file) === 'daily' && !isContainers(file) && existsSync(new URL(`../${file}`, import.meta.url)),
    );
}

test('each promise names an everyday test', () => {
  // A promise is a paragraph that begins in bold, with the paragraphs up to the next one.
  const promises = section('Promises')
    .split(/\n\n(?=\*\*)/)
    .slice(1);
  assert.ok(promises.length > 30);
  const untested = [...promises, section('The second factor'), section('Operators')].filter(
    (text) => !namesEverydayTest(text),
  );
  assert.equal(untested, []);
});

test("each of the gateway's promises has a row with an everyday test", () => {
  const text = section('The gateway');
  const rows = [...text.matchAll(/^\| ([\d, ]+) \|.*/gm)].filter(([row]) => namesEverydayTest(row));
  const tested = rows.flatMap(([, numbers]) => numbers!.split(', '));
  const untested = text.match(/^\d+(?=\. )/gm)!.filter((number) => !tested.includes(number));
  assert.equal(untested, []);
});

test.run();
