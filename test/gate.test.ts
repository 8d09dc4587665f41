// The gate is tried with each of the ways in which a test file can look green without being so.
import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempDisposableSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve as resolvePath } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { until } from './harness/until.ts';

const GATE = join(import.meta.dirname, 'gate.ts');
const FIXTURES = join(import.meta.dirname, 'fixtures', 'gate');

interface Outcome {
  code: number | null;
  output: string;
  lastLine: string;
}

function gate(root: string, args: string[] = [], env: NodeJS.ProcessEnv = {}): Promise<Outcome> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [GATE, '--root', resolvePath(FIXTURES, root), '--limit', '60', ...args], {
      env: { ...process.env, ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let output = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
    child.stderr.setEncoding('utf8').on('data', (text: string) => (output += text));
    child.on('error', reject);
    child.on('close', (code) => resolve({ code, output, lastLine: output.trimEnd().split('\n').at(-1)! }));
  });
}

/** A zombie that nobody reaps (a container without an init) is dead too. */
function isAlive(pid: string): boolean {
  try {
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return false;
  }
}

const test = suite('gate');

test('passes a good file, and prints skips with their reasons', async () => {
  const { code, output, lastLine } = await gate('good');
  assert.is(lastLine, '2 passed, 0 failed', output);
  assert.is(code, 0);
  assert.match(output, 'left out: the machine has no such thing');
});

/** Each fixture, what the last line must be, and what the output must say. */
const BAD: [fixture: string, lastLine: string, says: RegExp][] = [
  ['failing', '1 passed, 1 failed', /one is not two/],
  ['before-throws', '0 passed, 1 failed', /1 of 1 tests did not pass/],
  ['no-run', '1 passed, 1 failed', /\.run\(\) is missing/],
  ['never-run', '0 passed, 1 failed', /\.run\(\) is missing/],
  ['only-left', '1 passed, 1 failed', /a \.only is left/],
  ['empty', '0 passed, 1 failed', /no test was executed/],
  ['exits-early', '0 passed, 1 failed', /0 of 1 suites ended/],
  ['leftover', '1 passed, 1 failed', /left running: \d+ sleep 600/],
  ['silent-skip', '1 passed, 1 failed', /1 skipped, but 0 reasons/],
  ['late-throw', '1 passed, 1 failed', /too late for uvu/],
  ['under-floor', '2 passed, 1 failed', /only 3 tests ran, test\/floor\.json asks for 4/],
];
for (const [fixture, lastLine, says] of BAD) {
  test(`fails: ${fixture}`, async () => {
    const outcome = await gate(fixture);
    assert.is(outcome.lastLine, lastLine, outcome.output);
    assert.is(outcome.code, 1);
    assert.match(outcome.output, says);
    const child = /child (\d+)/.exec(outcome.output)?.[1];
    if (child) assert.not.ok(isAlive(child), `process ${child} should be dead`);
  });
}

test('a failure is shown at once, below the line of its file, and once more in full at the end', async () => {
  const { output } = await gate('failing');
  const [first, rest] = output.split('──── x.test.ts');
  assert.match(first!, /^FAIL .*x\.test\.ts.*\n {4}│ {4}FAIL {2}failing {2}"fails"\n {4}│ {5}one is not two/);
  assert.not.match(first!, 'Total:');
  assert.match(rest!, /one is not two[\s\S]*Total:/);
});

test('fails a file that hangs, and kills its whole process group', async () => {
  const { code, output, lastLine } = await gate('hanging', ['--limit', '15']);
  assert.is(lastLine, '1 passed, 1 failed', output);
  assert.is(code, 1);
  assert.match(output, 'still running after 15 s');
  const child = /child (\d+)/.exec(output)![1]!;
  assert.not.ok(isAlive(child), `process ${child} should be dead`);
});

test('a file whose failed case leaves a server listening ends before its limit, with all its suites', async () => {
  const { output, lastLine } = await gate('failing-open');
  assert.is(lastLine, '1 passed, 1 failed', output);
  assert.match(output, 'before the server is closed');
  assert.not.match(output, 'still running');
});

test('fails when nothing matches', async () => {
  const { code, lastLine } = await gate('good', ['--only', 'no such file']);
  assert.is(lastLine, '0 passed, 1 failed');
  assert.is(code, 1);
});

test('the floor holds for whole runs only', async () => {
  const { code, lastLine } = await gate('under-floor', ['--only', 'x.test']);
  assert.is(lastLine, '2 passed, 0 failed');
  assert.is(code, 0);
});

test('container tests may not skip with MT_REQUIRE_ENGINE=1', async () => {
  assert.is((await gate('engine')).lastLine, '1 passed, 0 failed', 'not run unless asked for');
  assert.match((await gate('engine', ['--only', 'containers'])).output, 'needs an engine: there is none');
  const { code, output, lastLine } = await gate('engine', [], { MT_REQUIRE_ENGINE: '1' });
  assert.is(lastLine, '2 passed, 1 failed');
  assert.is(code, 1);
  assert.match(output, 'MT_REQUIRE_ENGINE=1, but tests were skipped');
});

test('with --no-skips, a test that lacks its tool fails the run', async () => {
  const { code, output } = await gate('engine', ['--only', 'containers', '--no-skips']);
  assert.is(code, 1);
  assert.match(output, '--no-skips, but tests were skipped');
});

/** Runs the gate on files that each execute a statement, in which `run` counts that file's runs from 1. */
async function gateOn(files: Record<string, string>, args = ['--only', '.test.ts']) {
  const root = mkdtempSync(join(tmpdir(), 'mt-gate-'));
  const journal = join(root, 'journal');
  writeFileSync(journal, '');
  writeFileSync(join(root, 'package.json'), '{ "type": "module" }');
  writeFileSync(join(root, 'floor.json'), '{ "daily": 1, "long": 2 }');
  for (const [name, statement] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(
      join(root, `${name}.test.ts`),
      `import { appendFileSync, readFileSync } from 'node:fs';
      import { execFileSync } from 'node:child_process';
      import { test } from ${JSON.stringify(import.meta.resolve('uvu'))};
      import { forSafety, safety } from ${JSON.stringify(import.meta.resolve('./harness/safety.ts'))};
      const journal = ${JSON.stringify(journal)};
      appendFileSync(journal, 'start ${name}\\n');
      process.on('exit', () => appendFileSync(journal, 'end ${name}\\n'));
      const run = readFileSync(journal, 'utf8').split('start ${name}\\n').length - 1;
      test('case', async () => { ${statement} });
      test.run();`,
    );
  }
  try {
    const outcome = await gate(root, args);
    const events = readFileSync(journal, 'utf8').trimEnd().split('\n');
    return { ...outcome, events, runs: events.length / 2 };
  } finally {
    rmSync(root, { recursive: true });
  }
}

const FAILS_ONCE = `if (run === 1) throw new Error('the first log');`;

test('two files of real programs run once more, each alone, and the run ends with FLAKY and their first logs', async () => {
  const { code, output, lastLine, events } = await gateOn({
    'e2e/a': FAILS_ONCE,
    'cluster/admin/admin': FAILS_ONCE,
    unit: '',
  });
  assert.equal([code, lastLine], [0, '3 passed, 0 failed'], output);
  assert.match(events.slice(6).join(), /^start (\S+),end \1,start (\S+),end \2$/);
  const reports = output.split(/^FLAKY /m).slice(1);
  assert.is(reports.filter((report) => report.includes('the first log')).length, 2);
});

test('a file that fails twice fails the run, and gets no third run', async () => {
  const { code, output, runs } = await gateOn({ 'e2e/a': `throw new Error('log ' + run);` });
  assert.equal({ code, runs }, { code: 1, runs: 2 });
  assert.match(output, /────[^─]*log 1[^─]*────[^─]*log 2/);
  assert.not.match(output, 'FLAKY');
});

const NEVER_RERUN: Record<string, Record<string, string>> = {
  'three files of real programs': { 'e2e/a': FAILS_ONCE, 'e2e/b': FAILS_ONCE, 'e2e/c': FAILS_ONCE },
  'a unit test': { 'daemon/a': FAILS_ONCE },
  'a simulator': { 'sim/folder/seeds': FAILS_ONCE },
  'a soak': { 'soak/cluster/plant': FAILS_ONCE },
  'an assertion of safety': { 'e2e/a': 'safety.is.not(run, 1);' },
  'a wait for safety': { 'e2e/a': `await forSafety((async () => { ${FAILS_ONCE} })());` },
  'an assertion of safety whose clean-up throws': { 'e2e/a': `try { safety.is(run, 2); } finally { ${FAILS_ONCE} }` },
  'an assertion of safety that the test catches': { 'e2e/a': 'try { safety.is(run, 2); } catch {}' },
};
for (const [name, files] of Object.entries(NEVER_RERUN)) {
  test(`never reruns ${name}`, async () => {
    const { code, output, runs } = await gateOn(files);
    assert.equal([code, runs], [1, Object.keys(files).length], output);
  });
}

test('CI adds up its stages, ends with their FLAKY reports, and fails for more than two', () => {
  const ci = (more: string) => {
    const flaky = `flaky() { stage one printf 'FLAKY a\\n    the first log\\n4 passed, 0 failed\\n'; }`;
    const script = `source .ci/stages.sh; ${flaky}; beside flaky; flaky; ${more}; finish`;
    return spawnSync('bash', ['-c', script], { cwd: dirname(import.meta.dirname), encoding: 'utf8' });
  };
  const good = ci('stage other true');
  assert.is(good.status, 0);
  assert.match(good.stdout, /(FLAKY a\n {4}the first log\n){2}.*\n9 passed, 0 failed\n$/);
  for (const more of [
    'flaky',
    'beside stage other false',
    'beside exit',
    'stage other sh -c "echo 1 passed, 0 failed; exit 1"',
  ]) {
    const { status, stdout } = ci(more);
    assert.is(status, 1, more);
    assert.match(stdout, / passed, 1 failed\n$/, more);
  }
});

const REQUIRED = 'e2e/compatibility/a';
const HANGS = 'await new Promise(() => setInterval(() => {}, 1000));';
const shareOf = (seed, seconds) => ['--long', '--jobs', '1', '--share', seed, '--seconds', String(seconds)];

test('a share runs the required files first, and the others in the order of its seed', async () => {
  const files = { 'e2e/a': '', 'e2e/b': '', 'e2e/c': '', 'e2e/cluster/no-quorum': '', [REQUIRED]: '' };
  const [one, same, other] = await Promise.all(['x', 'x', 'y'].map((seed) => gateOn(files, shareOf(seed, 900))));
  assert.equal(
    [one.lastLine, one.events[0], other.events[0]],
    ['5 passed, 0 failed', `start ${REQUIRED}`, `start ${REQUIRED}`],
  );
  assert.equal(one.events, same.events);
  assert.not.equal(one.events, other.events);
});

test('a share without time finishes the required files, names the others, and does not count them', async () => {
  const outlastsShare = 'while (performance.now() < 1100);';
  const { code, output, lastLine, runs } = await gateOn({ 'e2e/a': '', [REQUIRED]: outlastsShare }, shareOf('x', 1));
  assert.equal({ code, lastLine, runs }, { code: 0, lastLine: '1 passed, 0 failed', runs: 1 }, output);
  assert.match(output, /LEFT OUT 1 of 2 files.*\n {2}e2e\/a\.test\.ts/);
});

test('a share stops a file at its end, but keeps a failure that the file has shown', async () => {
  const files = { 'e2e/a': HANGS, 'e2e/b': `try { safety.is(1, 2); } catch {} ${HANGS}`, [REQUIRED]: '' };
  const { output, lastLine } = await gateOn(files, [...shareOf('x', 15), '--jobs', '3']);
  assert.is(lastLine, '1 passed, 1 failed', output);
  assert.match(output, 'LEFT OUT e2e/a.test.ts (stopped unfinished');
});

test('a resumed run keeps the saved results, failures too, and --failed runs only the failed files', async () => {
  using dir = mkdtempDisposableSync(join(tmpdir(), 'mt-results-'));
  const args = ['--only', '.test.ts', '--results', dir.path];
  await gateOn({ a: '', b: FAILS_ONCE }, args);
  const fixed = { a: '', b: '', c: '' };
  const resumed = await gateOn(fixed, args);
  assert.equal([resumed.lastLine, resumed.events], ['2 passed, 1 failed', ['start c', 'end c']]);
  const again = await gateOn(fixed, [...args, '--failed']);
  assert.equal([again.code, again.events], [0, ['start b', 'end b']]);
  assert.match((await gateOn(fixed, [...args, '--failed'])).output, 'No file failed');
});

test('CI resumes its stages only on the same tree, reruns failed ones, and does not count a stopped one', () => {
  using dir = mkdtempDisposableSync(join(tmpdir(), 'mt-stages-'));
  const both = `saved_stages 'a:printf a >>runs.log' 'b:printf b >>runs.log; test -e fix'`;
  const ci = (mode, stages = both) => {
    writeFileSync(join(dir.path, 'runs.log'), '');
    const script = `source "$0"; open_saved_results .tsbuild/ci ${mode}; ${stages}; finish`;
    const args = ['-c', script, join(import.meta.dirname, '../.ci/stages.sh')];
    const { stdout } = spawnSync('bash', args, { cwd: dir.path, encoding: 'utf8' });
    return `${readFileSync(join(dir.path, 'runs.log'))}: ${stdout.trimEnd().split('\n').at(-1)}`;
  };
  assert.is(ci('--all'), 'ab: 1 passed, 1 failed');
  assert.is(ci('--all'), ': 1 passed, 1 failed');
  assert.is(ci('share'), 'ab: 1 passed, 1 failed');
  writeFileSync(join(dir.path, 'other'), '');
  assert.is(ci('--all'), 'ab: 1 passed, 1 failed');
  writeFileSync(join(dir.path, 'fix'), '');
  assert.is(ci('--failed', 'rerun_failed_stages'), 'b: 1 passed, 0 failed');
  assert.is(ci('share', `stage_until $((SECONDS + 2)) 'c:sleep 600'; stage_until 0 d:true`), ': 0 passed, 0 failed');
  assert.is(ci('share', 'stage_until 600 e:false'), ': 0 passed, 1 failed');
});

test('--repeat runs a file that often, and hides no failure', async () => {
  const { code, lastLine, runs } = await gateOn({ 'e2e/a': FAILS_ONCE }, ['--long', '--repeat', '3']);
  assert.equal({ code, lastLine, runs }, { code: 1, lastLine: '2 passed, 1 failed', runs: 3 });
  assert.is((await gate('good', ['--repeat', 'often'])).code, 2);
});

test('--load runs busy processes, which end with the gate', async () => {
  const { code, output } = await gate('good', ['--load']);
  assert.is(code, 0, output);
  const pids = /^Load: processes ([\d ]+)$/m.exec(output)![1]!.split(' ');
  await until('the load has ended', () => !pids.some(isAlive));
});

test("a file's CPU seconds include its programs", async () => {
  const { output } = await gateOn({
    a: `execFileSync(process.execPath, ['-e', 'for (let t; (t = process.cpuUsage()).user + t.system < 1.1e6; );']);`,
  });
  assert.ok(Number(/([\d.]+) CPU s {2}a\.test/.exec(output)?.[1]) >= 1, output);
});

test('the long tier has a floor too, and a floor may not fall far behind', async () => {
  assert.match((await gateOn({ 'e2e/a': '' }, ['--long'])).output, 'only 1 tests ran, test/floor.json asks for 2');
  const { code, output } = await gateOn({ a: '', b: '', c: '' }, []);
  assert.is(code, 1);
  assert.match(output, 'Raise its "daily" to 3');
});

test.run();
