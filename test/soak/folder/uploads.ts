// A visitor's uploads through a link in the folder soak.
import { join } from 'node:path';
import type { Folder } from '../../harness/folders.ts';
import { type Gateway, linkTo, type Visitor } from '../../harness/gateway.ts';
import { describe } from '../../harness/mt.ts';
import { markOf } from './checks.ts';

/** The directory that takes them. */
export const INBOX = 'inbox';

export class Uploads {
  /** The mark of each acknowledged upload, with its path. */
  readonly written = new Map<string, string>();
  readonly linkId: string;
  readonly #visitor: Visitor;
  readonly #address: string;
  #count = 0;

  static async open(gateway: Gateway, owner: Folder): Promise<Uploads> {
    return new Uploads(gateway.visitor(), await linkTo(owner, INBOX, '--upload', '--max-files', '10000'));
  }

  constructor(visitor: Visitor, link: { id: string; bytes: string }) {
    this.#visitor = visitor;
    this.#address = link.bytes;
    this.linkId = link.id;
  }

  /** It fails while the gateway or the tracker is down, or the link is suspended. */
  async send(): Promise<void> {
    const name = `upload-${this.#count++}`;
    const reply = await this.#visitor.put(`${this.#address}/${name}`, markOf(name)).catch(() => null);
    if (reply?.status === 201) this.written.set(markOf(name), `${INBOX}/${name}`);
  }

  /** Copies out the uploads that the gateway has found stranded by a restore. */
  async rescue(directory: string): Promise<void> {
    const { world, dataDir } = this.#visitor.gateway;
    const args = ['gateway', '--stranded', '--data-dir', dataDir, '--copy-to', directory];
    const result = await world.mt(join(world.dir, 'no-daemon'), args, world.dir);
    if (result.code !== 0) throw new Error(`mt gateway --stranded: ${describe(result)}`);
  }
}
