import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { loadPage, sendPageFile } from '../../../codec/http/page-files.ts';

const test = suite("the page's files");

test('after an upgrade the page is still served, and only an unused part of pdf.js is missing', async () => {
  const names = ['index.html', 'page.js', 'assets/pdfjs-1/pdf.js', 'assets/pdfjs-1/unused.bcmap'];
  let isRemoved = false;
  const readerOf = (name: string) => () => {
    if (isRemoved) throw new Error('ENOENT');
    return Buffer.from(name);
  };
  const files = loadPage(new Map(names.map((name) => [name, readerOf(name)])));
  await using server = createServer((request, response) => sendPageFile(request, response, files.get(request.url!)!));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const get = async (name: string) => {
    const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/${name}`);
    return response.ok ? await response.text() : response.status;
  };
  assert.is(await get(names[2]!), names[2]);
  isRemoved = true;
  assert.equal(await Promise.all(names.slice(1).map(get)), [names[1], names[2], 404]);
});

test.run();
