import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { forVersion1 } from '../../../codec/wire/version-1.ts';

const test = suite('codec version 1');

test('what release 0.1.0 does not know is left out, and nothing else', () => {
  const sha1 = new Uint8Array(20);
  const old = { file_name: 'f', size: 3, sha1, piece_count: 1, seeders: 1 };
  const files = [{ ...old, copies: 2, version: 3, publisher: 'ann', changed_at: 7 }];
  assert.equal(forVersion1('list_files', { files, next: null }), { files: [old], next: null });
  const located = { file: { publisher: 'ann', version: 2 }, ticket: sha1 };
  assert.equal(forVersion1('locate_file', located), { file: { publisher: 'ann' }, ticket: sha1 });
  const member = { user_id: 'gus', owner: false, online: true };
  const listed = { members: [{ ...member, guest: true, display_name: 'Gus' }], is_team: true, stored: 'on' };
  assert.equal(forVersion1('list_members', listed), { members: [member] });
  const whoami = { user_id: 'ann' };
  assert.is(forVersion1('whoami', whoami), whoami);
});

test('every later field of a listing is left out for release 0.1.0', () => {
  const request = { user_id: 'bob', at: 7 };
  const listed = { requests: [{ ...request, display_name: 'Bob' }], next: 'bob', total: 2 };
  assert.equal(forVersion1('list_requests', listed), { requests: [request], next: 'bob' });
});

test.run();
