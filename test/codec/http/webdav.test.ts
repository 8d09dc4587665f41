// The WebDAV server's protocol: ranges, conditions, PROPFIND and bad requests. test/e2e/transfers/mount.test.ts has
// real clients.
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { parser } from 'sax';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { MtError } from '../../../codec/errors.ts';
import { serveWebDav } from '../../../codec/http/webdav.ts';
import { fc } from '../../harness/fast-check.ts';

const test = suite('codec/http webdav');
const ODD = 'a b%20#&<é>"\'?;\uffff.html';
const TEXTS = { digits: '0123456789', empty: '', [ODD]: 'odd', offline: 'xx', breaks: 'xx' };
const ETAG = `"${'a'.repeat(64)}-0"`;

const fileOf = (path: string) => ({
  kind: 'file',
  path,
  size: TEXTS[path].length,
  changed_at: path === 'digits' ? 1e12 : 2 ** 53 - 1,
  hash: 'a'.repeat(64),
  offset: 0,
});
const asked = [];
const errors = [];
const tree = {
  find: async (path) => {
    asked.push(path);
    if (Object.hasOwn(TEXTS, path)) return fileOf(path);
    if (path === '' || path === 'half') return { kind: 'directory', path, changed_at: 0 };
    throw new MtError('NO_SUCH_FILE', 'none');
  },
  list: async (path, cursor) => {
    if (path === 'half' && cursor) throw new MtError('NO_QUORUM', 'none');
    const nodes = Object.keys(TEXTS).map(fileOf);
    return cursor ? { nodes: nodes.slice(2), next: null } : { nodes: nodes.slice(0, 2), next: {} };
  },
  read: async ({ path }, { first, length }, sink) => {
    if (path === 'breaks') await sink(Buffer.from('x'));
    if (path === 'breaks' || path === 'offline') throw new MtError('NO_SEEDERS', 'Nobody has it');
    await sink(Buffer.from(TEXTS[path].slice(first, first + length)));
  },
};
const server = createServer((...call) =>
  serveWebDav(...call, { tree, base: '/dav', onError: ({ code }) => errors.push(code) }),
);
test.before(() => once(server.listen(0, '127.0.0.1'), 'listening').then(() => {}));
test.after(() => void server.close());

/** The path is sent as it is written. */
async function send(method: string, path: string, headers = {}, body: string | Buffer = '') {
  const sent = request({
    host: '127.0.0.1',
    port: server.address().port,
    method,
    path: `/dav${path}`,
    headers,
    agent: false,
  });
  const [response] = await once(sent.end(body), 'response');
  sent.on('error', () => {});
  return {
    status: response.statusCode,
    headers: response.headers,
    text: Buffer.concat(await response.toArray()).toString(),
  };
}

/** The texts of the elements with this name. It throws unless the XML is well-formed. */
function textsOf(xml: string, wanted: string): string[] {
  const reader = parser(true, { xmlns: true });
  const texts = [];
  let name = '';
  reader.onerror = (error) => assert.unreachable(error.message);
  reader.onopentag = ({ local }) => (name = local);
  reader.onclosetag = () => (name = '');
  reader.ontext = (text) => name === wanted && texts.push(text);
  reader.write(xml).close();
  return texts;
}

const propfind = (inside: string) => `<?xml version="1.0"?><x:propfind xmlns:x="DAV:">${inside}</x:propfind>`;

test('ranges and conditions follow RFC 9110', async () => {
  for (const [headers, status, text, range] of [
    [{}, 200, '0123456789'],
    [{ range: 'bytes=2-4' }, 206, '234', 'bytes 2-4/10'],
    [{ range: 'bytes=8-' }, 206, '89', 'bytes 8-9/10'],
    [{ range: `bytes=8-${'9'.repeat(30)}` }, 206, '89', 'bytes 8-9/10'],
    [{ range: 'bytes=-3' }, 206, '789', 'bytes 7-9/10'],
    [{ range: 'bytes=-30' }, 206, '0123456789', 'bytes 0-9/10'],
    [{ range: 'bytes=10-' }, 416, '', 'bytes */10'],
    [{ range: 'bytes=-0' }, 416, '', 'bytes */10'],
    [{ range: 'bytes=0-1,4-5' }, 200, '0123456789'],
    [{ range: 'bytes=2-4', 'if-range': ETAG }, 206, '234', 'bytes 2-4/10'],
    [{ range: 'bytes=2-4', 'if-range': '"older"' }, 200, '0123456789'],
    [{ 'if-match': '"older"' }, 412, ''],
    [{ 'if-unmodified-since': 'Sat, 08 Sep 2001 01:46:40 GMT' }, 412, ''],
    [{ 'if-unmodified-since': 'Sun Sep  9 01:46:39 2001' }, 412, ''],
    [{ 'if-unmodified-since': 'Sunday, 09-Sep-01 01:46:40 GMT' }, 200, '0123456789'],
    [{ 'if-unmodified-since': '1' }, 200, '0123456789'],
    [{ 'if-unmodified-since': 'Sat, 08 Sep 2001 01:46:40 GMT', 'if-match': ETAG }, 200, '0123456789'],
    [{ 'if-modified-since': 'Sun, 09 Sep 2001 01:46:40 GMT' }, 304, ''],
    [{ 'if-modified-since': 'Sun, 09 Sep 2001 01:46:40 GMT', 'if-none-match': '"older"' }, 200, '0123456789'],
    [{ 'if-modified-since': 'Mon, 10 Sep 2001 01:46:40 GMT' }, 200, '0123456789'],
    [{ 'if-none-match': `"older", W/${ETAG}` }, 304, ''],
  ]) {
    const answer = await send('GET', '/digits', headers);
    assert.equal(
      [answer.status, answer.text, answer.headers['content-range']],
      [status, text, range],
      JSON.stringify(headers),
    );
  }
  const empty = await send('GET', '/empty', { range: 'bytes=0-' });
  const head = await send('HEAD', '/breaks');
  assert.equal(
    {
      emptyStatus: empty.status,
      emptyText: empty.text,
      headStatus: head.status,
      headLength: head.headers['content-length'],
    },
    { emptyStatus: 200, emptyText: '', headStatus: 200, headLength: '2' },
  );
  assert.ok(Date.parse(head.headers['last-modified']) <= Date.now());
  assert.is((await send('HEAD', '/offline')).status, 503);
});

test('any name survives a listing, and its content is never rendered', async () => {
  const { status, text } = await send('PROPFIND', '/', { depth: '1' });
  const hrefs = textsOf(text, 'href');
  assert.equal(
    [status, hrefs.map(decodeURIComponent)],
    [207, ['', ...Object.keys(TEXTS)].map((name) => `/dav/${name}`)],
  );
  assert.ok(textsOf(text, 'displayname').includes(ODD.replace('\uffff', '\ufffd')));
  assert.is(textsOf(text, 'getlastmodified')[2], 'Fri, 31 Dec 9999 00:00:00 GMT');
  const { headers, text: content } = await send('GET', `/${encodeURIComponent(ODD.normalize('NFD'))}`);
  assert.equal(
    [content, headers['content-type'], headers['content-disposition'], headers['x-content-type-options']],
    ['odd', 'application/octet-stream', 'attachment', 'nosniff'],
  );
});

test('PROPFIND answers the properties that were asked for, in UTF-8 or UTF-16', async () => {
  const body = propfind('<x:prop><x:getcontentlength/><mine xmlns="urn:&lt;&amp;&quot;"/></x:prop>');
  for (const sent of [body, Buffer.from(`\ufeff${body}`, 'utf16le')]) {
    const { text } = await send('PROPFIND', '/digits', { depth: '0' }, sent);
    assert.equal([textsOf(text, 'getcontentlength'), textsOf(text, 'getetag')], [['10'], []]);
    assert.equal(textsOf(text, 'status'), ['HTTP/1.1 200 OK', 'HTTP/1.1 404 Not Found']);
  }
  const { text } = await send('PROPFIND', '/digits', {}, propfind('<x:propname/>'));
  assert.equal(
    { namesEtag: text.includes('getetag'), etags: textsOf(text, 'getetag') },
    { namesEtag: true, etags: [] },
  );
});

test('bad requests get a status of their own, and nothing writes', async () => {
  const entities = `<!DOCTYPE x [<!ENTITY a "aaaa">]>${propfind('<x:prop><x:b>&a;</x:b></x:prop>').replace(/<\?.*?>/, '')}`;
  for (const [body, status] of [
    ['<x:propfind', 400],
    ['<propfind><allprop/></propfind>', 400],
    [entities, 400],
    [propfind(`${'<x:prop>'.repeat(99)}${'</x:prop>'.repeat(99)}`), 400],
    [propfind(`<x:prop>${'<x:a/>'.repeat(1_000)}</x:prop>`), 413],
    [' '.repeat(20_000), 413],
  ]) {
    assert.is((await send('PROPFIND', '/', { depth: '1' }, body)).status, status, body.slice(0, 80));
  }
  assert.is((await send('PROPFIND', '/', { depth: 'infinity' })).status, 403);
  assert.is((await send('PROPFIND', '/', { depth: '2' })).status, 400);
  for (const method of ['PUT', 'DELETE', 'MKCOL', 'MOVE', 'COPY', 'LOCK', 'PROPPATCH', 'POST']) {
    assert.is((await send(method, '/digits')).status, 405, method);
  }
  assert.equal([(await send('GET', '/')).status, (await send('OPTIONS', '/')).headers.dav], [405, '1']);
});

test('a path that is no list of names never reaches the tree', async () => {
  asked.length = 0;
  for (const path of ['/../x', '/%2e%2e/x', '/a%2Fb', '/a%5Cb', '/%00', '/%ff', '/%', '/.', `/${'a/'.repeat(2_000)}`]) {
    assert.is((await send('GET', path)).status, 404, path);
  }
  assert.equal(asked, []);
});

test('a failure before the first byte is a status with a sentence, and a later one cuts the connection', async () => {
  errors.length = 0;
  const { status, text } = await send('GET', '/offline');
  assert.equal([status, text], [503, 'Nobody has it.\n']);
  for (const answer of [send('GET', '/breaks'), send('PROPFIND', '/half', { depth: '1' })].map((one) =>
    one.catch(({ code }) => code),
  )) {
    assert.is(await answer, 'ECONNRESET');
  }
  assert.equal(errors.sort(), ['NO_QUORUM', 'NO_SEEDERS', 'NO_SEEDERS']);
});

test('a damaged request is refused or gets well-formed XML', async () => {
  const valid = propfind('<x:prop xmlns:y="urn:y"><y:a/><x:getetag/><b/></x:prop>');
  const edit = fc.tuple(
    fc.nat(valid.length),
    fc.nat(2),
    fc.constantFrom('', '<', '>', ':', '&', '"', 'é', '/', '\0', '1', ' '),
  );
  const property = fc.asyncProperty(fc.array(edit, { maxLength: 2 }), async (edits) => {
    const body = edits.reduce((text, [at, cut, put]) => text.slice(0, at) + put + text.slice(at + cut), valid);
    const { status, text } = await send('PROPFIND', '/digits', {}, body);
    if (status !== 400) assert.equal([status, textsOf(text, 'href')], [207, ['/dav/digits']]);
  });
  await fc.assert(property, { numRuns: 200 });
});

test.run();
