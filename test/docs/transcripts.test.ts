// Every task page has a transcript, and every transcript has a test. The tests of test/e2e/manual/ run them.
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { PROJECT } from '../harness/program.ts';
import { layOut } from './transcripts/layout.ts';
import { stepsOf, withSteps } from './transcripts/steps.ts';
import { Ids, withoutVarying } from './transcripts/varying.ts';

/** The task pages whose example cannot run as a transcript, each with the reason. */
const WITHOUT_TRANSCRIPT: Readonly<Record<string, string>> = {
  'docs/start/install.md': 'its steps are installers for three systems, which e2e/programs/packaged*.test.ts run',
  'docs/use/page.md': 'it happens in a browser, and `npm run pictures:page` makes its picture',
  'docs/operate/containers.md': 'it needs a container engine and a public certificate; test/deploy/ types its commands',
};

const test = suite('transcripts');
const read = (file: string): string => readFileSync(join(PROJECT, file), 'utf8');
const filesAt = (...patterns: string[]): string[] => globSync(patterns, { cwd: PROJECT }).sort();
const taskPages = filesAt('README.md', 'docs/{start,use,operate}/*.md');
const withTranscript = taskPages.filter((page) => stepsOf(read(page)).length > 0);

test('every task page has a transcript, or is listed with a reason', () => {
  const lacking = taskPages.filter((page) => !withTranscript.includes(page));
  assert.equal(lacking, Object.keys(WITHOUT_TRANSCRIPT).sort());
});

test('every page with a transcript is run by one test', () => {
  const tests = filesAt('test/e2e/manual/*.test.ts');
  const tested = tests.flatMap((file) => read(file).match(/(?<=^ {2}')[\w/-]+\.md(?=': )/gm) ?? []);
  assert.equal(tested.sort(), withTranscript);
});

test('no task page shows output outside a transcript', () => {
  const isOutput = (language: string, body: string): boolean => {
    const isDrawing = /[│─]/.test(body);
    if (language === '' || language === 'text') return !isDrawing;
    return language !== 'console' && /^ *[\w-]*\$ /m.test(body);
  };
  const untested = taskPages.flatMap((page) =>
    [...read(page).matchAll(/^( *)```(\w*)\n(.*?)^\1```$/gms)]
      .filter(([, , language, body]) => isOutput(language!, body!))
      .map(([block]) => `${page}: ${block}`),
  );
  assert.equal(untested, []);
});

test('rewriting a page with its own steps changes nothing', () => {
  for (const page of withTranscript.map(read)) assert.fixture(withSteps(page, stepsOf(page)), page);
});

test('a comparison ignores ids, times and line breaks, but not words or counts', () => {
  const shown = 'Took 47a17bc1 at 2027-01-09 10:41:44:\n2 files, 1.2 MB.';
  const isSame = (other: string): boolean => withoutVarying(other) === withoutVarying(shown);
  assert.ok(isSame('Took 0b3e99d2 at 2031-12-24 08:00:07: 2 files,  1.3 MB.'));
  assert.not.ok(isSame(shown.replace('2 files', '3 files')));
  assert.not.ok(isSame(shown.replace('Took', 'Made')));
});

test("a command that repeats an id of the page gets this run's id", () => {
  const ids = new Ids();
  ids.learn('aaaaaaaaaaaa and bbbbbbbbbbbb', '213882bcd0b0 and 8f48c6bfb44d');
  assert.is(ids.inRun('mt link lab --revoke bbbbbbbbbbbb'), 'mt link lab --revoke 8f48c6bfb44d');
});

test('a long line is broken before a command, not within it', () => {
  const advice = `${'word '.repeat(19)}run:`;
  assert.is(layOut(`${advice} mt server start --at-login`), `${advice}\nmt server start --at-login`);
});

test.run();
