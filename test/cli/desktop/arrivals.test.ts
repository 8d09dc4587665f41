import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { arrivalNotices } from '../../../cli/desktop/arrivals.ts';
import type { TopFolderStatus, WaitingGroup } from '../../../codec/control/top-folder-api.ts';

const test = suite('arrival notices');
const EMPTY: TopFolderStatus = {
  path: '/home/cat/Acme',
  ask_above: null,
  state: 'ok',
  arrived: [],
  folders: [],
  waiting: [],
  loose: [],
  notes: [],
};
const VIDEO: WaitingGroup = {
  group_id: 'video',
  display_name: 'Video',
  size: 2 ** 31,
  cause: 'stranger',
  added_by: 'bob',
  error: null,
};

/** The notifications after each observation. */
function noticesAfter(...observations: Partial<TopFolderStatus>[]): string[][] {
  let announced: string[] = [];
  return observations.map((observation) => {
    const next = arrivalNotices({ ...EMPTY, ...observation }, announced);
    announced = next.announced;
    return next.due;
  });
}

test('an arrival is announced once, also if the top folder moves', () => {
  const at = (top: string) => ({ path: top, arrived: [{ group_id: 'hr', path: `${top}/Human Resources` }] });
  assert.equal(noticesAfter(at('/a/Acme'), at('/a/Acme'), { state: 'missing' }, at('/b/Acme')), [
    ['Human Resources has appeared in your folder Acme.'],
    [],
    [],
    [],
  ]);
});

test('many arrivals share a notification', () => {
  const arrived = [...'abcd'].map((group_id) => ({ group_id, path: `/Acme/${group_id}` }));
  assert.equal(noticesAfter({ arrived }), [['4 groups have appeared in your folder Acme.']]);
});

test('a waiting group is announced once, with its id and its author, and not again after a restart of the daemon', () => {
  const [first, ...later] = noticesAfter({ waiting: [VIDEO] }, {}, { waiting: [VIDEO] });
  assert.match(first![0]!, /^Video \(video\) is not on this computer yet\. bob has added you/);
  assert.equal(later, [[], []]);
});

test('only a lasting error is announced', () => {
  const failed = (code: 'TIMEOUT' | 'DISK_FULL') => ({
    waiting: [{ ...VIDEO, cause: 'error' as const, error: { code, message: code } }],
  });
  assert.equal(
    noticesAfter(failed('TIMEOUT'), failed('DISK_FULL')).map(({ length }) => length),
    [0, 1],
  );
});

test('each new loose file is announced, without its name', () => {
  const notices = noticesAfter({ loose: ['salaries'] }, { loose: ['salaries'] }, {}, { loose: ['salaries'] });
  assert.equal(
    notices.map(({ length }) => length),
    [1, 0, 0, 1],
  );
  assert.not.match(notices.join(), 'salaries');
});

test('a rename is announced once, and not as an arrival', () => {
  const arrived = [{ group_id: 'hr', path: '/Acme/People' }];
  const renamed = [{ ...arrived[0]!, from: '/Acme/HR' }];
  assert.equal(noticesAfter({ arrived, renamed }, { arrived, renamed }, { arrived }), [
    ['HR is now called People on this computer, and keeps syncing.'],
    [],
    [],
  ]);
});

test.run();
