import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { allowedHostsOf, type RequestFacts, refusalStatus } from '../../../../cli/desktop/web/request-guard.ts';

const test = suite('web request guard');
const KEY = 'a-key';
const fine: RequestFacts = {
  host: '127.0.0.1:8080',
  origin: 'http://127.0.0.1:8080',
  authorization: `Bearer ${KEY}`,
  isPublic: false,
};
const at = (change: Partial<RequestFacts>, proxied?: string) =>
  refusalStatus({ hosts: allowedHostsOf(8080, proxied), tokens: [KEY] }, { ...fine, ...change });

test('a request with the key and a loopback host is accepted', () => {
  assert.is(at({}), null);
  assert.is(at({ host: 'localhost:8080', origin: undefined }), null);
  assert.is(at({ host: '[::1]:8080', origin: 'http://[::1]:8080' }), null);
});

test('no key, another one, or one in another form: 401', () => {
  for (const authorization of [undefined, '', KEY, `bearer ${KEY}`, `Bearer ${KEY}x`, 'Bearer ', `Basic ${KEY}`])
    assert.is(at({ authorization }), 401, authorization);
});

test('a foreign host or origin: 403, with the right key too, and for public files too', () => {
  for (const host of [undefined, '127.0.0.1', '127.0.0.1:81', 'evil.example:8080', '127.0.0.1:8080.evil.example'])
    assert.is(at({ host, isPublic: true }), 403, host);
  for (const origin of ['null', 'http://evil.example', 'http://127.0.0.1:81', '127.0.0.1:8080', 'file://', ''])
    assert.is(at({ origin, isPublic: true }), 403, origin);
});

test("a configured proxy's host name is accepted with an HTTPS origin, and another name gets 403", () => {
  assert.is(at({ host: 'Files.example.org', origin: 'https://files.example.org' }, 'files.example.org'), null);
  assert.is(at({ host: 'other.example.org', origin: undefined }, 'files.example.org'), 403);
});

test("a proxy's Origin with a loopback Host, as nginx sends, is accepted only if configured", () => {
  assert.is(at({ origin: 'https://files.example.org' }, 'files.example.org'), null);
  assert.is(at({ origin: 'https://files.example.org' }), 403);
  assert.is(at({ origin: 'https://files.example.org.evil.example' }, 'files.example.org'), 403);
});

test.run();
