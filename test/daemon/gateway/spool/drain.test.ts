// When an upload may leave the gateway's spool.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { spoolDeletionReason, standingOf } from '../../../../daemon/gateway/spool/drain.ts';

const test = suite('daemon/gateway drain');
const YEAR_MS = 365 * 24 * 3_600_000;

test('after a year, a published upload leaves only on proof or a purge', () => {
  for (const { is_published = 1, isProven = false, expect, ...facts } of [
    { retired_at: 0, expect: null },
    { retired_at: 1, expect: null },
    { retired_at: 1, is_published: 0, expect: null },
    { retired_at: null, expect: null },
    { retired_at: 0, is_published: 0, expect: 'expired' },
    { retired_at: 0, purged: true, expect: 'purged' },
    { retired_at: 1, isProven: true, expect: 'expired' },
    { retired_at: null, isProven: true, expect: 'held elsewhere' },
  ]) {
    const content = {
      ...standingOf({ pinned: false, purged: false, copies: 0, paths: [], ...facts }),
      isProven,
      uploads: [{ stored_at: 1, is_published }],
    };
    assert.is(spoolDeletionReason(content, YEAR_MS), expect, JSON.stringify(content));
  }
});

test.run();
