// The stored address of a permanent page, so that a bookmark works after a reboot. The address contains the page's key,
// so its file is private. There is one such page per daemon.

import { spawn } from 'node:child_process';
import { hash, randomBytes } from 'node:crypto';
import { existsSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage, RequestOptions } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import * as v from 'valibot';
import { errorWireSchema, isMtError, MtError } from '../../../codec/errors.ts';
import { orNull } from '../../../codec/or-null.ts';
import { IS_SINGLE } from '../../../codec/system/base/own-files.ts';
import { stateDir } from '../../../codec/system/base/places.ts';
import { replaceFileSync } from '../../../codec/system/files/durable.ts';
import { makePrivateDirectory } from '../../../codec/system/files/private.ts';
import { waitForLock } from '../../../codec/system/files/process-lock.ts';
import { signAsClient, signAsServer } from './sign.ts';

/** A local page that does not respond within this time counts as gone. */
const ANSWER_MS_MAX = 2_000;

export const keptSchema = v.object({
  port: v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(65_535)),
  key: v.pipe(v.string(), v.regex(/^[\w-]{32,}$/)),
  /** Whether `mt daemon start` starts the page, and `mt daemon stop` stops it. */
  withDaemon: v.boolean(),
});
export type KeptPage = v.InferOutput<typeof keptSchema>;
/** `off`: no page runs in the background. */
export type IconState = 'shown' | 'unavailable' | 'off';
type Place = Pick<KeptPage, 'port' | 'key'>;

const whoSchema = v.object({ life: v.string(), proof: v.string() });
const launchSchema = v.object({ result: v.object({ once: v.string() }) });
const iconSchema = v.object({ result: v.object({ isShown: v.boolean() }) });
const saidSchema = v.union([v.object({ url: v.string() }), v.object({ error: errorWireSchema })]);

export function newKey(): string {
  return randomBytes(24).toString('base64url');
}

export function urlOf({ port, key }: Place): string {
  return `http://127.0.0.1:${port}/#key=${key}`;
}

/** Reads the stored address of a daemon's permanent page; null if there is none. @param socket the daemon's. */
export function readKept(socket: string): KeptPage | null {
  return orNull(() => v.parse(keptSchema, JSON.parse(readFileSync(pageFile(socket, 'json'), 'utf8'))));
}

export function keep(socket: string, page: KeptPage): void {
  // Skip an unchanged write, so that the page starts on a full disk too, and can report that.
  if (isDeepStrictEqual(readKept(socket), page)) return;
  makePrivateDirectory(stateDir(process.env));
  replaceFileSync(pageFile(socket, 'json'), JSON.stringify(page));
  rmSync(pageFile(socket, 'declined'), { force: true });
}

export function forget(socket: string): void {
  rmSync(pageFile(socket, 'json'), { force: true });
}

/** Records that the user wants no permanent page, so that no command starts one by itself. */
export function decline(socket: string): void {
  forget(socket);
  orNull(() => writeFileSync(pageFile(socket, 'declined'), ''));
}

export function isDeclined(socket: string): boolean {
  return existsSync(pageFile(socket, 'declined'));
}

export async function iconOfPage(socket: string): Promise<IconState> {
  const page = readKept(socket);
  const answer = v.safeParse(iconSchema, page && (await post(page, '/icon')));
  if (!answer.success) return 'off';
  return answer.output.result.isShown ? 'shown' : 'unavailable';
}

/** Reports whether our page is running at that address. Another program would not know its key. */
export async function isOpen(page: KeptPage): Promise<boolean> {
  return (await meet(page)) !== null;
}

/** Stops the page, if it is running. */
export async function endPage(page: Place): Promise<void> {
  await post(page, '/close');
}

/** Stops the page that `mt daemon start` has started, if there is one. */
export async function endPageOfDaemon(socket: string): Promise<void> {
  const kept = readKept(socket);
  if (kept?.withDaemon) await endPage(kept);
}

/** Returns a single-use URL that opens the page without its key (launch-tokens.ts); null if the page is not running. */
export async function launchUrlOf(page: Place): Promise<string | null> {
  const answer = v.safeParse(launchSchema, await post(page, '/link'));
  return answer.success ? `http://127.0.0.1:${page.port}/open?once=${answer.output.result.once}` : null;
}

async function post(page: Place, path: string): Promise<unknown> {
  const token = await meet(page);
  if (token === null) return null;
  return askPage({ port: page.port, path, method: 'POST', headers: { authorization: `Bearer ${token}` } }).catch(
    () => null,
  );
}

/**
 * Sends a request to the page's server, and returns the response's JSON. It avoids `fetch`, which is slow to load and
 * cannot connect under Wine.
 */
async function askPage(options: RequestOptions): Promise<unknown> {
  const { request } = process.getBuiltinModule('node:http');
  const signal = AbortSignal.timeout(ANSWER_MS_MAX);
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request({ ...options, host: '127.0.0.1', agent: false, signal }, resolve)
      .on('error', reject)
      .end();
  });
  return await json(response);
}

/** Starts the page of this daemon in the background, for as long as the daemon is wanted. @returns its address. @throws MtError */
export async function startWithDaemon(socket: string): Promise<string> {
  const script = IS_SINGLE ? [] : [realpathSync(process.argv[1]!)];
  const child = spawn(process.execPath, [...script, 'web', '--always', '--json', '--socket', socket], {
    detached: true,
    windowsHide: true,
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  let said = '';
  for await (const text of child.stdout.setEncoding('utf8')) {
    said += text;
    if (said.includes('\n')) break;
  }
  child.unref();
  const answer = v.safeParse(saidSchema, JSON.parse(said.split('\n')[0] || '{}'));
  if (!answer.success) throw new MtError('INTERNAL', 'The page could not be started', 'See why: mt web');
  if ('error' in answer.output) throw MtError.fromWire(answer.output.error);
  keep(socket, { ...readKept(socket)!, withDaemon: true });
  return answer.output.url;
}

/**
 * Lets one process at a time start the permanent page. A double click on a launcher would otherwise leave two pages and two icons.
 * If the lock cannot be made, as on a full disk, `start` runs without it.
 */
export async function withStartLock<T>(socket: string, signal: AbortSignal, start: () => Promise<T>): Promise<T> {
  orNull(() => makePrivateDirectory(stateDir(process.env)));
  using _lock = await waitForLock(pageFile(socket, 'lock.sqlite'), { signal }).catch((error: unknown) => {
    if (isMtError(error)) throw error;
    return null;
  });
  return await start();
}

/** The path of a file that belongs to this daemon's page. */
export function pageFile(
  socket: string,
  kind: 'json' | 'lock.sqlite' | 'declined' | 'standstills' | 'server-warnings' | 'additions' | 'arrivals',
): string {
  return join(stateDir(process.env), `page-${hash('sha256', socket).slice(0, 16)}.${kind}`);
}

/**
 * Authenticates the server at that port.
 * @returns its bearer token; null if no page runs there, or another program does.
 */
async function meet({ port, key }: Place): Promise<string | null> {
  const challenge = newKey();
  try {
    const { life, proof } = v.parse(whoSchema, await askPage({ port, path: `/who?challenge=${challenge}` }));
    return proof === (await signAsServer(key, port, challenge)) ? signAsClient(key, life) : null;
  } catch {
    return null;
  }
}
