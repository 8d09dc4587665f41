// A link's secret and addresses, and the gateway's address as operators type it.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { fingerprintOf } from '../../../codec/auth/identity.ts';
import {
  hashLinkSecret,
  linkKeyOf,
  linkUrlsOf,
  parseGatewayUrl,
  parseLinkSecret,
  urlReachability,
} from '../../../codec/auth/link-secret.ts';

const test = suite('codec link-secret');

test('what is derived from a secret never changes, since links outlive releases', () => {
  const secret = parseLinkSecret('000102030405060708090a0b0c0d0e0f')!;
  assert.equal(linkUrlsOf('https://a.example', secret), {
    url: 'https://a.example/s/000102030405060708090a0b0c0d0e0f',
    download_url: 'https://a.example/d/000102030405060708090a0b0c0d0e0f',
  });
  assert.is(Buffer.from(hashLinkSecret(secret)).toString('hex').slice(0, 16), '450583960b215704');
  assert.is(fingerprintOf(linkKeyOf(secret)).slice(0, 16), 'ded6ac92c4995464');
  assert.is(parseLinkSecret('000102030405060708090a0b0c0d0e0'), null);
});

test("a gateway's address is an origin, and has TLS off loopback", () => {
  for (const typed of ['https://Files.example.org/', ' files.example.org\r', 'https://files.example.org:443']) {
    assert.is(parseGatewayUrl('--url', typed), 'https://files.example.org');
  }
  assert.is(parseGatewayUrl('--url', 'http://[::1]:80'), 'http://[::1]');
  for (const typed of ['http://files.example.org', 'https://a.example/files', 'https://u:p@a.example', 'ftp://a', '']) {
    assert.throws(() => parseGatewayUrl('--url', typed), /--url/, typed);
  }
});

test('an address is private if only a local network or a VPN reaches its host', () => {
  const hosts = {
    private:
      '192.168.1.5:8443 10.0.0.1 100.101.1.1 127.0.0.1 [::1] [fd00::1] [::ffff:c0a8:105] nas nas.local nas.fritz.box.',
    public: '203.0.113.5 172.32.0.1 [2001:db8::1] files.example.org local.example.org',
  };
  for (const [reach, all] of Object.entries(hosts))
    for (const host of all.split(' ')) assert.is(urlReachability(`https://${host}`), reach, host);
});

test.run();
