// Trackers that were founded again from an older backup: what lies here is published before anybody follows their
// lists.
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { MtError } from '../../../../codec/errors.ts';
import { LostVersions } from '../../../../daemon/transfers/shares/lost-versions.ts';
import { log, withShares } from '../../test-shares.ts';

const test = suite('lost versions');

test(
  'after a recovery a failed listing is retried, and a share ends if a colleague has published another version',
  withShares(async ({ home, shares, put, record }) => {
    const mine = { ...put(join(home, 'plan'), 'plan', 'mine'), groupMadeAt: 1 }; // as of what is published from here
    shares.becomeVersion(mine, 'b'.repeat(32));
    assert.ok(record('plan').published);
    let asked = 0;
    const listed = { file_name: 'plan', manifest_hash: new Uint8Array(32).fill(7), changed_at: Date.now() + 60_000 };
    const client = {
      tracker: { clusterId: 'founded anew' },
      async *pages(method: string) {
        if (method === 'list_files' && asked++ === 0) throw new MtError('NO_QUORUM', 'Most trackers are away');
        yield { files: method === 'list_files' ? [listed] : [], next: null };
      },
      read: async () => ({ versions: [] }),
    } as never;
    const settings = { get: () => 'before', set: () => {} } as never;
    await new LostVersions({ client, shares, settings, log }).publish(new AbortController().signal);
    assert.is(asked, 2);
    assert.is(record('plan'), null);
  }),
);

test.run();
