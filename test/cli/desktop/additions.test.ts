// The desktop announces each addition to a group, and each suspension of a link, once.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { AnnouncedKeys } from '../../../cli/desktop/announced.ts';
import { arrivalNotices } from '../../../cli/desktop/arrivals.ts';
import { takeAdditions, takeSuspensions } from '../../../cli/desktop/group-events.ts';
import type { OwnGroup } from '../../../codec/tracker/people-api.ts';

const test = suite('cli/desktop additions');
const NOW_MS = 1_700_000_000_000;

function group(group_id: string, added: OwnGroup['added']): OwnGroup {
  return { group_id, created_at: 1, team: true, display_name: group_id.toUpperCase(), added, arrives_unasked: true };
}

test('an addition is announced once, also across a restart, and a later one again', () => {
  const dir = mkdtempSync(join(tmpdir(), 'mt-additions-'));
  try {
    const restarted = () => new AnnouncedKeys(join(dir, 'announced'));
    const byAnn = { user_id: 'ann', display_name: 'Ann Müller', at: NOW_MS };
    const groups = [group('hr', byAnn), group('joined', null), group('old', { ...byAnn, at: 1 })];
    const additions = restarted();
    assert.equal(takeAdditions(additions, groups, NOW_MS), ['Ann Müller (ann) added you to HR (hr).']);
    assert.equal(takeAdditions(additions, [], NOW_MS), [], 'no tracker answers');
    assert.equal(
      { running: takeAdditions(additions, groups, NOW_MS), restarted: takeAdditions(restarted(), groups, NOW_MS) },
      { running: [], restarted: [] },
    );
    const again = group('hr', { user_id: null, display_name: null, at: NOW_MS + 1 });
    assert.equal(takeAdditions(restarted(), [again], NOW_MS), ['The operator of the server added you to HR (hr).']);
  } finally {
    rmSync(dir, { recursive: true });
  }
});

test('a suspension is announced once, and again if the link was resumed in between', () => {
  const dir = mkdtempSync(join(tmpdir(), 'mt-suspensions-'));
  try {
    const link = { group_id: 'hr', link_id: '3f2a9c01b7de', path: '', suspension: 'merged' } as const;
    const counts = [[link], [link], [], [link]].map(
      (links) => takeSuspensions(new AnnouncedKeys(join(dir, 'announced')), links).length,
    );
    assert.equal(counts, [1, 0, 0, 1]);
  } finally {
    rmSync(dir, { recursive: true });
  }
});

test("a department's projects have one notification, after the last folder has arrived", () => {
  const dir = mkdtempSync(join(tmpdir(), 'mt-additions-'));
  try {
    const ids = ['a', 'b', 'c', 'd', 'e'];
    const projects = ids.map((id) => group(id, { user_id: 'ann', display_name: null, at: NOW_MS, through: 'sales' }));
    const announced = new AnnouncedKeys(join(dir, 'announced'));
    assert.equal(takeAdditions(announced, projects, NOW_MS), []);
    const withoutFolders = projects.map((project) => ({ ...project, team: false }));
    assert.equal(takeAdditions(announced, withoutFolders, NOW_MS), ['You have joined 5 groups through sales.']);

    const arrived = ids.map((group_id) => ({ group_id, path: `/Firm/${group_id}` }));
    const top = {
      path: '/Firm',
      state: 'ok' as const,
      ask_above: null,
      arrived,
      folders: [],
      waiting: [],
      loose: [],
      notes: [],
    };
    const early = arrivalNotices({ ...top, arrived: arrived.slice(0, 2), is_arriving: true }, []);
    assert.equal(
      [...early.due, ...arrivalNotices(top, early.announced).due],
      ['5 groups have appeared in your folder Firm.'],
    );
  } finally {
    rmSync(dir, { recursive: true });
  }
});

test.run();
