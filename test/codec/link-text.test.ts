// What people may write on a link's page, and which logos are accepted.

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import * as v from 'valibot';
import { LOGO_BYTES_MAX } from '../../codec/content/logo.ts';
import { normalizeLinkText } from '../../codec/text/link-text.ts';
import { logoSchema, newLinkEntries, visitorNameSchema } from '../../codec/tracker/link-api.ts';
import { rulesNeeded } from '../../codec/tracker/since.ts';
import { safety } from '../harness/safety.ts';

const test = suite("a link's texts and logo");

test('pasted text is normalised, and only a note keeps its lines', () => {
  assert.is(normalizeLinkText('name', '\ufeff \u202aLe\u0301a\t Dubois\u202c\r\n'), 'Léa Dubois');
  assert.is(normalizeLinkText('title', 'a\r\n\r\nb'), 'a b');
  assert.is(normalizeLinkText('note', '\r\na \r\n\r\nb\r\n'), 'a\n\nb');
  assert.is(normalizeLinkText('note', ' \n'), undefined);
});

test('the log takes no text that is too long, or has controls', () => {
  const { title, note } = newLinkEntries;
  for (const [schema, lengthMax] of [
    [title, 100],
    [note, 1_000],
    [visitorNameSchema, 64],
  ] as const) {
    assert.ok(v.is(schema, 'x'.repeat(lengthMax)));
    for (const text of ['', 'x'.repeat(lengthMax + 1), 'a\x1b[2J', 'a\x9b', 'a\rb', 'a\u202eb', '\ud800'])
      safety.is(v.is(schema, text), false, JSON.stringify(text));
    safety.is(v.is(schema, 'a\nb'), schema === note);
  }
});

test('earlier log rules refuse a title, and do not drop it', () => {
  assert.is(rulesNeeded(v.strictObject(newLinkEntries), { title: 'Plans' }), 11);
});

test('a logo is a PNG or JPEG by its bytes, and of limited size', () => {
  const accepts = (head: string, size = 99): boolean =>
    v.is(logoSchema, Buffer.concat([Buffer.from(head, 'latin1')], size).toString('base64'));
  const png = '\x89PNG\r\n\x1a\n\0\0\0\rIHDR';
  assert.equal([accepts(png, LOGO_BYTES_MAX), accepts('\xff\xd8\xff')], [true, true]);
  for (const head of ['<svg onload="x">', 'GIF89a', '\x89PNG<html>']) safety.is(accepts(head), false, head);
  safety.is(accepts(png, LOGO_BYTES_MAX + 1), false);
  safety.is(v.is(logoSchema, '/9j/"><a'), false);
});

test.run();
