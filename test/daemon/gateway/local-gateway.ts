// A real gateway in the test's own process, beside a `LocalTeam`, and a visitor who tries whatever a link offers.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import pino from 'pino';
import { loadIdentity } from '../../../daemon/base/process/data-dir.ts';
import { type RunningGateway, startGateway } from '../../../daemon/gateway/gateway.ts';
import { parseArguments } from '../../../daemon/gateway/process/arguments.ts';
import { gatewayFiles } from '../../../daemon/gateway/process/data-dir.ts';
import type { LocalTeam } from '../local-team.ts';

/** Recorded in place of the gateway's URL, whose port is not known before it starts. Nothing connects to it. */
export const PUBLIC_URL = 'https://files.invalid';

export interface Visit {
  /** The bytes of each listed file by its path below the link; null if it could not be read. */
  readonly files: Map<string, Buffer | null>;
  /** The text of each page by its directory; null if it could not be read. */
  readonly pages: Map<string, string | null>;
}

export class LocalGateway {
  readonly #running: RunningGateway;

  private constructor(running: RunningGateway) {
    this.#running = running;
  }

  static async start(team: LocalTeam): Promise<LocalGateway> {
    const dataDir = join(team.dir, 'gateway');
    mkdirSync(dataDir, { mode: 0o700 });
    const { fingerprint: key } = await loadIdentity(gatewayFiles(dataDir).identity);
    await team.cluster.administer({ type: 'set_gateway_url', payload: { url: PUBLIC_URL, key } });
    const words = ['--listen', '127.0.0.1:0', '--peer-listen', '127.0.0.1:0', '--data-dir', dataDir];
    const args = parseArguments([...words, '--tracker-info', join(team.dir, 'trackers.txt')], {});
    const page = new Map([['index.html', () => Buffer.alloc(0)]]);
    const log = pino({ level: process.env.MT_TEST_LOG ?? 'silent' });
    return new LocalGateway(await startGateway({ ...args, url: PUBLIC_URL }, null, log, page));
  }

  close(): Promise<void> {
    return this.#running.close();
  }

  /** Returns the URL at which this gateway listens. @param url one of a link's URLs, or a path. */
  addressOf(url: string): string {
    return `http://127.0.0.1:${this.#running.port}${url.replace(PUBLIC_URL, '')}`;
  }

  /** @param url as for `addressOf`. */
  request(url: string, init: RequestInit = {}): Promise<Response> {
    return fetch(this.addressOf(url), init);
  }

  /** Returns the body of a successful response, or else null. */
  async read(url: string, waitMs = 30_000): Promise<Buffer | null> {
    try {
      const response = await this.request(url, { signal: AbortSignal.timeout(waitMs) });
      const body = Buffer.from(await response.arrayBuffer());
      return response.ok ? body : null;
    } catch {
      return null;
    }
  }

  /** Opens the page of a link to a directory and all pages below it, and downloads each listed file. */
  async visit(url: string, waitMs?: number): Promise<Visit> {
    const visit: Visit = { files: new Map(), pages: new Map() };
    const open = async (address: string): Promise<void> => {
      const prefix = decodeURIComponent(address);
      const page = (await this.read(`${url}/${address}`, waitMs))?.toString() ?? null;
      visit.pages.set(prefix.slice(0, -1), page);
      for (const [, name, href] of page?.matchAll(/<li[^>]*><a data-view="([^"]+)"[^>]* href="([^"]+)"/g) ?? [])
        visit.files.set(prefix + name, await this.read(href!, waitMs));
      for (const [, path] of page?.matchAll(/<li[^>]*><a href="\/s\/\w+\/([^"]+)"/g) ?? []) await open(`${path}/`);
    };
    await open('');
    return visit;
  }
}
