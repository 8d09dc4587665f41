// What the page makes of the daemon's own messages.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { inPlainWords, withoutCommands } from '../../../../cli/page/api/words.ts';
import { troublesOf } from '../../../../cli/page/folder/troubles.ts';
import { describeHold } from '../../../../codec/control/hold-text.ts';
import { unreached } from '../../../../codec/control/unreached.ts';
import { MtError, noQuorum } from '../../../../codec/errors.ts';
import { noSeeders } from '../../../../daemon/fetch/reasons.ts';
import { MESSAGES, STAYS, STAYS_WHOLE } from '../../../../daemon/folder/core/messages.ts';
import {
  explainFailure,
  FolderCloned,
  FolderMissing,
  GroupReplaced,
  sentenceOf,
} from '../../../../daemon/folder/rules/failures.ts';
import type { FolderRecord } from '../../../../daemon/folder/rules/settings.ts';

const test = suite('troubles on the page');
const JARGON = /tracker|daemon|peer|director(y|ies)|\bmt |mount| --/i;
const RECORD = { mode: 'two-way', groupId: 'lab', path: '/home/ann/Team' } as FolderRecord;

const failure = (error: unknown) => sentenceOf(explainFailure(error, RECORD));
const errno = (code: string) => Object.assign(new Error(code), { code });
const shown = (troubles: { file: string | null; message: string }[], isServerDown = false) =>
  troublesOf({ status: 'attention', held: null, troubles }, isServerDown);

test('each cause has its remedy', () => {
  for (const [message, severity, remedy] of [
    [failure(errno('ENOENT')), 'stopped', 'locate'],
    [failure(new FolderMissing()), 'stopped', 'locate'],
    [failure(new MtError('NOT_MEMBER', '')), 'stopped', 'stop'],
    [failure(new MtError('NO_SUCH_GROUP', '')), 'stopped', 'stop'],
    [failure(new GroupReplaced('lab')), 'stopped', 'stop'],
    [failure(new FolderCloned()), 'stopped', null],
    [failure(new MtError('PROTOCOL_VERSION', '')), 'stopped', null],
    [failure(errno('SQLITE_FULL')), 'problem', 'select'],
    [failure(errno('ENOSPC')), 'problem', 'select'],
    [failure(errno('EACCES')), 'problem', null],
    [failure(errno('EIO')), 'problem', null],
    [MESSAGES.noSpace('lab'), 'problem', 'select'],
    [`7 files are missing, such as a. ${MESSAGES.serverFull('lab')}`, 'problem', 'select'],
    [MESSAGES.caseTwin, 'problem', 'rename-at-gateway'],
    [MESSAGES.alteredName, 'problem', 'rename-at-gateway'],
    [MESSAGES.notUtf8, 'problem', 'reveal'],
    [MESSAGES.reader, 'problem', 'reveal'],
    [noSeeders('The disk is full').message, 'waiting', null],
    [noSeeders('a', unreached(['dan'])).message, 'waiting', null],
    [noSeeders('a', unreached(['dan', 'eve'])).message, 'waiting', null],
  ] as const) {
    const trouble = shown([{ file: 'a', message }])[0]!;
    assert.equal([trouble.severity, trouble.remedy], [severity, remedy], message);
    assert.not.match(`${trouble.title} ${trouble.text}`, JARGON, trouble.text);
  }
});

test('no message about a file has a technical term or a command', () => {
  for (const value of [MESSAGES, STAYS, STAYS_WHOLE].flatMap((table) => Object.values(table))) {
    const { text } = shown([{ file: 'a', message: typeof value === 'string' ? value : value('x' as never) }])[0]!;
    assert.not.match(text, JARGON, text);
  }
  assert.match(withoutCommands(MESSAGES.lost)!, 'bring an earlier one back, or remove it');
  assert.is(inPlainWords('The trackers have no room'), 'The server has no room');
});

test('names stay as they are', () => {
  for (const name of ['Issue tracker.xlsx', 'Staff directory', 'a peer review', '"The daemon and the trackers --x"'])
    assert.is(withoutCommands(`${name} already exists`), `${name} already exists`);
});

test('a cause is said once', () => {
  const absent = ['a', 'b'].map((file) => ({ file, message: noSeeders(file).message }));
  assert.equal(
    shown(absent).map(({ files }) => files),
    [['a', 'b']],
  );
  assert.is(shown([{ file: null, message: failure(errno('ENOENT')) }, ...absent]).length, 1);
  const outage = { file: null, message: sentenceOf(noQuorum()) };
  assert.equal([shown([outage, ...absent], true).length, shown([outage]).length], [0, 1]);
  const held = { since: 0, deleted: 200, overwritten: 0, added: 0, published: 0, revision: null };
  assert.equal(
    troublesOf({ status: 'held', held, troubles: [{ file: null, message: describeHold(held) }] }, false),
    [],
  );
});

test.run();
