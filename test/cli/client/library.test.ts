// How the published client ends, and what its bundles need. test/e2e/programs/client.test.ts has the real daemons.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../../cli/client/library.ts';
import { CLIENT_BUNDLED, CLIENT_NODE_RANGE } from '../../../cli/packaging/client-package.ts';
import { failsWith } from '../../harness/fails-with.ts';
import { resultOf } from '../../harness/mt.ts';
import { PROJECT } from '../../harness/program.ts';
import { until } from '../../harness/until.ts';
import { ControlServer, hangs, refuses } from '../control-server.ts';

const test = suite('the published client');
const FOLLOW = { group_id: 'lab', wait: true };

const server = await ControlServer.start({
  whoami: () => ({ user_id: 'ann' }),
  changes: ({ group_id }) => (group_id === 'lab' ? hangs() : refuses('TIMEOUT')()),
  create_group: hangs,
});
const socket = server.socketPath;
test.before.each(() => void server.calls.splice(0));
test.after(() => server.stop());

test('close cancels a pending read, and reports the outcome of a sent change as unknown', async () => {
  const client = connect({ socket });
  const read = client.call('changes', FOLLOW);
  const change = client.call('create_group', { group_id: 'lab' });
  await until('the daemon has both calls', () => server.calls.length === 2);
  client.close();
  await Promise.all([failsWith('INTERRUPTED', read), failsWith('OUTCOME_UNKNOWN', change)]);
});

test('a call that is not sent yet at close is never sent', async () => {
  const client = connect({ socket });
  await client.call('whoami');
  const call = client.call('create_group', { group_id: 'lab' });
  client.close();
  await failsWith('INTERRUPTED', call);
  await client.call('whoami').finally(client.close);
  assert.equal(
    server.calls.map(({ method }) => method),
    ['whoami', 'whoami'],
  );
});

test('a follower that is closed between two attempts cannot wait again, but makes other calls and exits', async () => {
  const script = `const mt = require(process.argv[1]).connect({ socket: process.argv[2] });
    const follow = (group_id) => mt.call('changes', { group_id, wait: true }).catch(({ code }) => console.log(code));
    follow('unavailable')
      .then(mt.close)
      .then(() => mt.call('whoami'))
      .then(({ user_id }) => console.log(user_id))
      .then(() => follow('lab'));`;
  const bundle = join(PROJECT, 'dist', 'client', 'index.cjs');
  const child = spawn(process.execPath, ['-e', script, bundle, socket], { timeout: 60_000 });
  const { code, stdout, stderr } = await resultOf(child, '');
  assert.equal({ code, stdout }, { code: 0, stdout: 'TIMEOUT\nann\nINTERRUPTED\n' }, stderr);
});

test('a signal and close each end a call to a frozen daemon, and close ends the handshake', async () => {
  const path = join(server.folder, 'frozen.sock');
  const frozen = createServer().listen(path);
  const client = connect({ socket: path });
  const stop = new AbortController();
  const signalled = client.call('whoami', {}, { signal: stop.signal });
  const pending = client.call('whoami');
  const [connection] = (await once(frozen, 'connection')) as [Socket];
  try {
    stop.abort();
    await failsWith('INTERRUPTED', signalled);
    client.close();
    await failsWith('INTERRUPTED', pending);
    // The handshake's own timeout is 10 s.
    await until('the connection ends', () => connection.resume().readableEnded, { timeoutMs: 8_000 });
  } finally {
    connection.destroy();
    frozen.close();
  }
});

for (const file of ['index.js', 'index.cjs']) {
  const bundle = join(PROJECT, 'dist', 'client', file);

  test(`${file} works without Promise.withResolvers, which Node 20 lacks, and does not add it`, async () => {
    const script = `delete Promise.withResolvers;
      const mt = require(process.argv[1]).connect({ socket: process.argv[2] });
      mt.call('whoami').then(({ user_id }) => console.log(user_id, 'withResolvers' in Promise)).finally(mt.close);`;
    const { stdout, stderr } = await resultOf(spawn(process.execPath, ['-e', script, bundle, socket]), '');
    assert.is(stdout, 'ann false\n', stderr);
  });

  test(`the client's package has the licence of each package in ${file}`, () => {
    const bundled = readFileSync(bundle, 'utf8').match(/(?<=^\/\/ .*node_modules\/)[^/]+/gm);
    assert.equal([...new Set(bundled)].sort(), CLIENT_BUNDLED);
  });
}

test("the oldest Node that the client's package admits has every function that the client imports", () => {
  const [major, minor] = CLIENT_NODE_RANGE.match(/\d+/g)!.map(Number) as [number, number];
  const bundle = readFileSync(join(PROJECT, 'dist', 'client', 'index.js'), 'utf8');
  const functions = [...bundle.matchAll(/^import \{ (.+) \} from "node:(.+)";$/gm)].flatMap(([, names, module]) =>
    names!.split(', ').map((name) => sinceOf(module!, name.split(' ')[0]!)),
  );
  assert.ok(functions.some(({ releases }) => releases.length > 0));
  const isOldEnough = ([itsMajor, itsMinor]: number[]) =>
    itsMajor! < major || (itsMajor === major && itsMinor! <= minor);
  assert.equal(
    functions.filter(({ releases }) => releases.length > 0 && !releases.some(isOldEnough)),
    [],
  );
});

/** Returns the releases of Node that introduced a function, as [major, minor], if its type declaration names them. */
function sinceOf(module: string, name: string): { name: string; releases: number[][] } {
  const types = readFileSync(join(PROJECT, 'node_modules', '@types', 'node', `${module}.d.ts`), 'utf8');
  const since = new RegExp(`@since (.+)\\n(?: +\\*.*\\n)+ +(?:export )?function ${name}[(<]`).exec(types)?.[1] ?? '';
  return { name, releases: [...since.matchAll(/v(\d+)\.(\d+)/g)].map((match) => match.slice(1).map(Number)) };
}

test.run();
