// A WebDAV client with an app password, which sends paths exactly as given.
import type { Folder } from './folders.ts';
import { basic, type Gateway, type Reply, runTool, type Sent, type Visitor } from './gateway.ts';

type Headers = Sent['headers'];

const LOCK_INFO = `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype><owner>me</owner></lockinfo>`;

export class DavApp {
  readonly visitor: Visitor;
  readonly user: string;
  readonly password: string;
  /** In `mt computers`. */
  readonly id: string;
  /** The URL path of its directory, with a closing slash. */
  readonly base: string;

  constructor(gateway: Gateway, made: Record<'user_id' | 'password' | 'computer_id' | 'url', string>) {
    this.visitor = gateway.visitor();
    this.user = made.user_id;
    this.password = made.password;
    this.id = made.computer_id;
    this.base = new URL(made.url).pathname;
  }

  /** @param flags of `mt app_password`. */
  static async make(gateway: Gateway, folder: Folder, ...flags: string[]): Promise<DavApp> {
    return new DavApp(gateway, await folder.ok('app_password', ...flags));
  }

  get url(): string {
    return this.visitor.gateway.url + this.base;
  }

  /** @param path below its directory, unless it begins with a slash. */
  address(path: string): string {
    return path.startsWith('/') ? path : this.base + path;
  }

  begin(method: string, path: string, headers: Headers = {}) {
    return this.visitor.begin(this.address(path), {
      method,
      headers: { ...basic(this.user, this.password), ...headers },
    });
  }

  send(method: string, path: string, headers: Headers = {}, body = ''): Promise<Reply> {
    const all = { ...basic(this.user, this.password), 'content-length': Buffer.byteLength(body), ...headers };
    return this.visitor.send(this.address(path), { method, headers: all, body });
  }

  async status(method: string, path: string, headers: Headers = {}, body = ''): Promise<number> {
    return (await this.send(method, path, headers, body)).status;
  }

  put(path: string, body: string, headers: Headers = {}): Promise<number> {
    return this.status('PUT', path, headers, body);
  }

  move(from: string, to: string, headers: Headers = {}, method = 'MOVE'): Promise<number> {
    return this.status(method, from, { destination: this.visitor.gateway.url + this.address(to), ...headers });
  }

  copy(from: string, to: string, headers: Headers = {}): Promise<number> {
    return this.move(from, to, headers, 'COPY');
  }

  async text(path: string): Promise<string> {
    return (await this.send('GET', path)).text;
  }

  /** The names in a directory, sorted. */
  async list(path = ''): Promise<string[]> {
    const { text } = await this.send('PROPFIND', path, { depth: '1' });
    return [...text.matchAll(/<D:displayname>(.*?)</g)]
      .slice(1)
      .map(([, name]) => name!)
      .sort();
  }

  async lock(path: string, headers: Headers = {}): Promise<{ status: number; token: string }> {
    const reply = await this.send('LOCK', path, headers, LOCK_INFO);
    return { status: reply.status, token: String(reply.headers['lock-token']) };
  }

  /** The environment in which rclone's remote `lab:` is its directory. */
  async rcloneEnv(url = this.url): Promise<NodeJS.ProcessEnv> {
    return {
      RCLONE_CONFIG: '',
      RCLONE_CONFIG_LAB_TYPE: 'webdav',
      RCLONE_CONFIG_LAB_URL: url,
      RCLONE_CONFIG_LAB_VENDOR: 'nextcloud',
      RCLONE_CONFIG_LAB_NEXTCLOUD_CHUNK_SIZE: '0',
      RCLONE_CONFIG_LAB_USER: this.user,
      RCLONE_CONFIG_LAB_PASS: (
        await runTool('rclone', ['obscure', this.password], { RCLONE_CONFIG: '' })
      ).stdout.trim(),
    };
  }
}
