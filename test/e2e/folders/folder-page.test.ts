// The page's server on a real folder, without a browser: what it replaces stays in the archive, and it reaches nothing
// outside the folder.
import { randomBytes } from 'node:crypto';
import { existsSync, globSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { expectEverywhere, type Folder, runSideBySide, type Scene, settle } from '../../harness/folders.ts';
import { BINS } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';

interface Answer {
  readonly result?: { url?: string };
  readonly error?: { code: string };
}

class Page {
  readonly #url: URL;
  readonly #folder: Folder;

  constructor(url: URL, folder: Folder) {
    this.#url = url;
    this.#folder = folder;
  }

  static async of({ world }: Scene, folder: Folder): Promise<Page> {
    const server = world.spawn('mt web', BINS.mt, ['web', '--json', '--socket', folder.member.socket]);
    const line = await until('the address is printed', () => server.stdout.split('\n')[0] || undefined);
    return new Page(new URL(JSON.parse(line).url), folder);
  }

  fetch(path: string, init: RequestInit = {}): Promise<Response> {
    const key = new URLSearchParams(this.#url.hash.slice(1)).get('key');
    return fetch(new URL(path, this.#url), { headers: { authorization: `Bearer ${key}` }, ...init });
  }

  async send(method: string, path: string, body: string): Promise<Answer> {
    return JSON.parse((await (await this.fetch(path, { method, body })).text()).trim().split('\n').at(-1)!);
  }

  post(path: string, params: object): Promise<Answer> {
    return this.send('POST', path, JSON.stringify({ group_id: this.#folder.group, ...params }));
  }

  /** @param name as the browser gives it. @param path in the folder. @returns the error's code. */
  async drop(name: string, path: string, text: string, existing = 'replace'): Promise<string | undefined> {
    const batch = randomBytes(8).toString('hex');
    const { error } = await this.send(
      'PUT',
      `/dropped?${new URLSearchParams({ batch, path: name, offset: '0' })}`,
      text,
    );
    return (error ?? (await this.post('/dropped-in-folder', { batch, name, path, existing })).error)?.code;
  }
}

runSideBySide('folder page', [
  {
    name: 'what the page replaces or deletes is archived, also if the group never received it',
    async run(scene) {
      const [a] = await scene.join();
      a.write({ plan: 'first plan', note: 'note' });
      await settle(await a.sync());
      const page = await Page.of(scene, a);
      await a.ok('sync', '--pause');
      a.write({ note: 'unpublished' });
      assert.is(await page.drop('plan', 'plan', 'second plan', 'refuse'), 'DESTINATION_EXISTS');
      assert.is(await page.drop('plan', 'plan', 'second plan'), undefined);
      await until('the edit has settled', async () => !(await page.post('/ask/delete_entry', { path: 'note' })).error);
      await a.ok('sync', '--resume');
      await expectEverywhere([a], { plan: 'second plan' });
      safety.equal(a.archived(), ['first plan', 'unpublished']);
      await a.ok('restore_file', 'plan', '--version', '1');
      await expectEverywhere([a], { plan: 'first plan' });
    },
  },
  {
    name: 'a dropped path leads neither out of the folder nor into its archive',
    async run(scene) {
      const [a] = await scene.pair({ 'docs/plan': 'plan' });
      const page = await Page.of(scene, a);
      for (const name of ['../planted', 'a/../../planted', '/planted', './planted'])
        safety.is(await page.drop(name, 'planted', 'text'), 'INVALID_NAME', name);
      const reserved = ['.mt-kept', `.mt-kept/${a.group}/planted`, '.MT-KEPT/planted', 'docs/.mt-kept'];
      for (const path of reserved) assert.is(await page.drop('f', path, 'text'), 'INVALID_NAME', path);
      for (const path of ['../planted', 'docs/../../planted', '/planted'])
        assert.ok(await page.drop('f', path, 'text'), path);
      safety.equal(globSync(['**/planted', '**/.*/**/planted'], { cwd: scene.world.dir }), []);
      await expectEverywhere([a], { 'docs/plan': 'plan' });
    },
  },
  {
    name: 'nothing is previewed or dropped through a link',
    async run(scene) {
      const [a] = await scene.pair({ 'plan.txt': 'plan' });
      const outside = a.member.file(`${a.group}-private.txt`, 100).path;
      symlinkSync(outside, a.path('out.txt'));
      symlinkSync('out.txt', a.path('chain.txt'));
      symlinkSync(a.member.dir, a.path('home'));
      await settle(a);
      const page = await Page.of(scene, a);
      for (const path of ['out.txt', 'chain.txt', `home/${a.group}-private.txt`])
        assert.ok((await page.post('/preview', { path })).error, path);
      assert.ok(await page.drop('f', 'home/dropped', 'text'));
      safety.not(existsSync(join(a.member.dir, 'dropped')));
    },
  },
  {
    name: 'every answer has the security headers, and a preview is sandboxed',
    async run(scene) {
      const [a] = await scene.pair({ 'plan.txt': 'plan' });
      const page = await Page.of(scene, a);
      const preview = (await page.post('/preview', { path: 'plan.txt' })).result!.url!;
      const answers = [
        page.fetch('/'),
        page.fetch('/computer'),
        page.fetch('/computer', { headers: {} }),
        page.fetch(preview),
      ];
      for (const { headers, url } of await Promise.all(answers)) {
        const names = [
          'x-content-type-options',
          'referrer-policy',
          'cross-origin-resource-policy',
          'cross-origin-opener-policy',
        ];
        safety.equal(
          names.map((name) => headers.get(name)),
          ['nosniff', 'no-referrer', 'same-origin', 'same-origin'],
          url,
        );
        safety.match(
          headers.get('content-security-policy')!,
          url.endsWith(preview) ? /sandbox/ : /^default-src 'none'.*frame-ancestors 'none'$/,
        );
      }
    },
  },
]);
