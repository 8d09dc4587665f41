// A member's browser for gateway.ts: it lists a group over one TLS connection until its parent says stop, and answers
// with the times in ms. It has a process of its own, so that the visitors' event loop is not part of what it measures.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

const PAUSE_MS = 10;

const [{ url, pemFile, cookie, group_id }] = await once(process, 'message');
const agent = new Agent({ keepAlive: true, ca: readFileSync(pemFile) });
const body = JSON.stringify({ group_id, scope: 'directory', text: '', order: 'name', descending: false, after: null });

async function list(): Promise<number> {
  const beganMs = performance.now();
  const options = { method: 'POST', agent, headers: { cookie, origin: url } };
  const [response] = await once(request(`${url}/api/ask/list_entries`, options).end(body), 'response');
  const { error } = JSON.parse(await text(response));
  if (error) throw new Error(`a listing failed: ${error.code}`);
  return performance.now() - beganMs;
}

await list();
let isOver = false;
process.once('message', () => (isOver = true));
process.send!('ready');
const times: number[] = [];
while (!isOver && process.connected) {
  times.push(await list());
  await sleep(PAUSE_MS);
}
process.send!(times, () => process.exit());
