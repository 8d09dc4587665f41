// What the page makes of the daemon's own messages.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { folderProblemsOf } from '../../../../cli/page/folder/problems.ts';
import { because, problemFromError, withCause } from '../../../../codec/causes/causes.ts';
import { unreachableHoldersReason } from '../../../../codec/causes/unreached.ts';
import { MtError, noQuorum, type Reason } from '../../../../codec/errors.ts';
import {
  explainFailure,
  FolderCloned,
  FolderMissing,
  GroupReplaced,
} from '../../../../daemon/folder/rules/failures.ts';
import type { FolderRecord } from '../../../../daemon/folder/rules/settings.ts';
import { NoSeeders } from '../../../../daemon/transfers/fetch/reasons.ts';

const test = suite('troubles on the page');
const JARGON = /tracker|daemon|peer|director(y|ies)|\bmt |mount| --/i;
const RECORD = { mode: 'two-way', groupId: 'lab', path: '/home/ann/Team' } as FolderRecord;

const failure = (error: unknown) => problemFromError(explainFailure(error, RECORD));
const errno = (code: string) => Object.assign(new Error(code), { code });
const shown = (troubles: (Reason & { file: string | null })[], isServerDown = false) =>
  folderProblemsOf({ troubles }, isServerDown);

test('each cause has its remedy', () => {
  const retired = new MtError('FORBIDDEN', withCause('', 'retired', { group: 'lab' }));
  for (const [reason, severity, remedy] of [
    [failure(errno('ENOENT')), 'stopped', 'locate'],
    [failure(new FolderMissing()), 'stopped', 'locate'],
    [failure(new MtError('NOT_MEMBER', '')), 'stopped', 'stop'],
    [failure(new MtError('NO_SUCH_GROUP', '')), 'stopped', 'stop'],
    [failure(new GroupReplaced('lab')), 'stopped', 'stop'],
    [failure(retired), 'stopped', 'stop'],
    [failure(new FolderCloned()), 'stopped', null],
    [failure(new MtError('PROTOCOL_VERSION', '')), 'stopped', null],
    [failure(errno('SQLITE_FULL')), 'problem', 'select'],
    [failure(errno('ENOSPC')), 'problem', 'select'],
    [failure(errno('EACCES')), 'problem', null],
    [failure(errno('EIO')), 'problem', null],
    [failure(errno('EEXIST')), 'problem', null],
    [because('case_twin'), 'problem', 'rename-at-gateway'],
    [because('reader'), 'problem', 'reveal'],
    [new NoSeeders('The disk is full').reason, 'waiting', null],
    [new NoSeeders('a', unreachableHoldersReason(['dan'])).reason, 'waiting', null],
    [new NoSeeders('a', unreachableHoldersReason(['dan', 'eve'])).reason, 'waiting', null],
  ] as const) {
    const trouble = shown([{ file: null, ...reason }])[0]!;
    assert.equal([trouble.severity, trouble.remedy], [severity, remedy], reason.message);
    assert.not.match(`${trouble.title} ${trouble.text}`, JARGON, trouble.text);
  }
});

test("the lock file of an open document has the document's real name", () => {
  const file = '.~lock.Notes on the gateway project.odt#';
  assert.ok(shown([{ file: 'a', ...because('document_open', { file }) }])[0]!.text.includes(`delete ${file}`));
});

test('a trouble of an earlier or a later release is shown in its own words', () => {
  for (const reason of [{ message: 'Ask the trackers' }, { message: 'Ask the trackers', cause: 'constructor' }])
    assert.equal(shown([{ file: 'a', ...reason }]), [
      { title: null, text: 'Ask the trackers.', severity: 'problem', remedy: null, files: ['a'] },
    ]);
});

test("one file's failure does not stop the folder", () => {
  const [trouble] = shown([{ file: 'a', ...failure(new MtError('NOT_MEMBER', '')) }]);
  assert.equal([trouble!.severity, trouble!.remedy], ['problem', null]);
});

test('problems with the same cause are shown as one', () => {
  const absent = ['a', 'b'].map((file) => ({ file, ...new NoSeeders(file).reason }));
  assert.equal(
    shown(absent).map(({ files }) => files),
    [['a', 'b']],
  );
  assert.is(shown([{ file: null, ...failure(errno('ENOENT')) }, ...absent]).length, 1);
  const outage = { file: null, ...problemFromError(noQuorum()) };
  assert.equal([shown([outage, ...absent], true).length, shown([outage]).length], [0, 1]);
  assert.equal(shown([{ file: null, ...because('held') }]), []);
});

test.run();
