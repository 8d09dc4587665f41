// The table of causes, and a cause's way from one program to another.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import * as v from 'valibot';
import {
  CAUSES,
  causeOf,
  errorTextForPage,
  prefixReason,
  reasonTextForPage,
  withCause,
} from '../../../codec/causes/causes.ts';
import { errorWireSchema, MtError, noQuorum, withCommand } from '../../../codec/errors.ts';
import { decodePeerFrame } from '../../../codec/peer/peer-messages.ts';
import { encodeCbor } from '../../../codec/wire/cbor.ts';

const test = suite('causes');
const JARGON = /tracker|daemon|peer|gateway|director(y|ies)|\bmt |mount| --/i;
const NAME = 'the gateway, the trackers. Rename it with mt ignore';
const allArgs = (value: string) =>
  new Proxy({}, { get: (_, name) => (['lead', 'plain'].includes(String(name)) ? undefined : value) });
const sent = (error: MtError) => v.parse(errorWireSchema, JSON.parse(JSON.stringify(error.toWire())));

test('a page and a notification have no technical term and no command', () => {
  for (const cause of Object.keys(CAUSES)) {
    const words = `${reasonTextForPage({ cause, message: 'x', args: allArgs('x') })} ${causeOf({ cause })!.notice ?? ''}`;
    assert.not.match(words, JARGON, `${cause}: ${words}`);
  }
});

test('no argument is reworded', () => {
  for (const cause of Object.keys(CAUSES)) {
    const [withName, withMark] = [NAME, '\0'].map((value) =>
      reasonTextForPage({ cause, message: value, args: allArgs(value) }),
    );
    assert.is(withName, withMark!.replaceAll('\0', NAME));
  }
});

test('an error keeps its cause and its command between programs', () => {
  const reason = withCause('It is locked', 'ask_to_unlock', { user: 'ann' });
  const wire = sent(MtError.fromWire(sent(new MtError('LOCKED', reason, withCommand('See: ', 'mt list_locks lab')))));
  assert.equal(wire, { code: 'LOCKED', suggestion: 'See: mt list_locks lab', command: 'mt list_locks lab', ...reason });
  assert.equal(errorTextForPage(wire), { message: 'It is locked', advice: 'Ask ann to unlock it.' });
});

test('a page shows a suggestion unless it names a command', () => {
  const advice = (error: MtError) => errorTextForPage(sent(error)).advice;
  assert.is(advice(new MtError('USAGE', 'No', 'Choose another one.')), 'Choose another one.');
  assert.is(advice(new MtError('USAGE', 'No', withCommand('See: ', 'mt status'))), null);
});

test('a page says what came before a cause', () => {
  const error = new MtError('NO_QUORUM', prefixReason('It stopped part of the way. ', noQuorum().reason));
  assert.is(errorTextForPage(sent(error)).message, 'It stopped part of the way. The server is not available');
});

test('another member cannot choose a cause', () => {
  const refusal = encodeCbor({ code: 'FORBIDDEN', message: 'No', cause: 'retired', args: { group: 'lab' } });
  assert.equal(MtError.fromWire(decodePeerFrame('refused', refusal)).reason, { message: 'No' });
});

test.run();
