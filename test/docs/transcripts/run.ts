// Runs the transcripts of the manual's pages with the real programs, and compares their output. With UPDATE=1, it
// rewrites a page that differs. CASE=text runs only the pages whose path contains the text.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { whyNo } from '../../harness/gateway.ts';
import { PROJECT } from '../../harness/program.ts';
import { withComputers } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { enterOwnNetwork } from '../../pictures/own-network.ts';
import { layOut } from './layout.ts';
import { Stage } from './stage.ts';
import { type Step, stepsOf, textOf, withSteps } from './steps.ts';
import { Ids, withoutVarying } from './varying.ts';

type Action = (stage: Stage) => unknown;

/** What a page's example needs, beside the commands that the page shows. */
export interface Example {
  /** Makes what the page assumes, such as a server and a synced folder. */
  readonly setUp?: Action;
  /** What happens before a step, by the beginning of that step: an event that the page describes, or a wait. */
  readonly before?: Readonly<Record<string, Action>>;
  /** What else differs between runs. Each pattern is global, and sees white space as one space. */
  readonly varying?: readonly RegExp[];
  /** Lines that would only distract, and for which the page shows `…`. Each pattern is global. */
  readonly omits?: readonly RegExp[];
  readonly tools?: readonly string[];
}

const UPDATES = process.env.UPDATE === '1';
/** Commands that only read. */
const REPORT =
  /^(ls |mt (ls|list_\w+|history|doctor)\b|mt [\w ]*(status|computers|--spooled)\b(?! -)|mt (sync|link) \w+$)/;
/** An update waits for this long wherever a report has changed. */
const REPORT_MS_MAX = UPDATES ? 20_000 : 70_000;
const FIRST_PAUSE_MS = 500;

/** Defines and runs a test for each page. */
export function testTranscripts(examples: Readonly<Record<string, Example>>): void {
  const refusal = whyNo('script') ?? enterOwnNetwork();
  const test = suite("the manual's transcripts");
  for (const [file, example] of Object.entries(examples)) {
    if (!file.includes(process.env.CASE ?? '')) continue;
    const body = withComputers(async (add, world) => {
      await using stage = new Stage(world, add);
      await checkPage(join(PROJECT, file), example, stage);
    });
    testOrSkip(test, `${file} shows what its commands print`, refusal ?? whyNo(...(example.tools ?? [])), body);
  }
  test.run();
}

async function checkPage(path: string, example: Example, stage: Stage): Promise<void> {
  const onPage = stepsOf(readFileSync(path, 'utf8'));
  const inRun = await play(onPage, example, stage);

  const differing = [...onPage.keys()].filter((index) => !isSame(onPage[index]!, inRun[index]!, example));
  if (differing.length === 0) return;
  // The whole page is rewritten, so that its ids and times are of one run.
  if (UPDATES) return writeFileSync(path, withSteps(readFileSync(path, 'utf8'), inRun));

  const textIn = (steps: readonly Step[]): string => differing.map((index) => textOf(steps[index]!)).join('\n');
  assert.fixture(textIn(inRun), textIn(onPage), 'The page shows other output. If the new one is right, set UPDATE=1.');
}

/** Types the steps, and returns them with this run's output. @throws if a command fails. */
async function play(onPage: readonly Step[], example: Example, stage: Stage): Promise<Step[]> {
  const pending = new Map(Object.entries(example.before ?? {}));
  const ids = new Ids();
  const inRun: Step[] = [];
  await example.setUp?.(stage);

  for (const step of onPage) {
    for (const [start, action] of pending) {
      if (!`${step.computer}$ ${step.command}`.startsWith(start)) continue;
      pending.delete(start);
      await action(stage);
    }

    const { exit, ...typed } = await typeStep({ ...step, command: ids.inRun(step.command) }, example, stage);
    ids.learn(step.output, typed.output);
    inRun.push(typed);
    if (exit !== 0) throw new Error(`The last command exited with ${exit}:\n${inRun.map(textOf).join('\n')}`);
  }

  assert.equal([...pending.keys()], [], 'The page has no step that begins so.');
  return inRun;
}

/** Types a step. A report may describe work in the background, so it is repeated until it is as on the page. */
async function typeStep(step: Step, example: Example, stage: Stage): Promise<Step & { exit: number | null }> {
  const deadlineMs = performance.now() + (REPORT.test(step.command) ? REPORT_MS_MAX : 0);
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs *= 2) {
    const { exit, output } = await stage.type(step.computer, step.command);
    const typed = { ...step, exit, output: layOut(output, example.omits) };
    if (isSame(step, typed, example) || performance.now() + pauseMs > deadlineMs) return typed;
    await sleep(pauseMs);
  }
}

function isSame(a: Step, b: Step, { varying }: Example): boolean {
  return withoutVarying(textOf(a), varying) === withoutVarying(textOf(b), varying);
}
