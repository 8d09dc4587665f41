// A request that meets an unfinished download of the same file ends with the content that it asked for, or is refused.
import { randomBytes } from 'node:crypto';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { MtError } from '../../../../codec/errors.ts';
import { safety } from '../../../harness/safety.ts';
import { until } from '../../../harness/until.ts';
import { LocalTeam } from '../../local-team.ts';

const test = suite('joining a download');
const team = await LocalTeam.start();
const ann = await team.member('ann');
const bob = await team.member('bob');
test.before.each(() => team.nextGroup());
test.after(() => team.close());

const file = () => ({ group_id: team.groupId, file_name: 'plan' });
const outcomeOf = (download: Promise<unknown>): Promise<unknown> => download.catch((error: MtError) => error.code);

/** Begins a download that cannot end before `release` is called. */
async function beginSlowly(options: { version: number }): Promise<void> {
  await bob.call('limits', { up: null, down: 16 * 1024 });
  await bob.download('plan', { ...options, detach: true });
}
const release = () => bob.call('limits', { up: null, down: 0 });
const large = (): Buffer => randomBytes(2 * 1024 * 1024);

/** Publishes a version from a directory of its own, so that the earlier ones keep their copies. */
async function publish(version: number, content: Buffer | string): Promise<void> {
  ann.write(`${version}/plan`, content);
  await ann.upload(`${version}/plan`, { replace: true });
}

test('a request for the newest version is refused while an earlier one is being downloaded or paused', async () => {
  await publish(1, large());
  await publish(2, 'newest');
  await beginSlowly({ version: 1 });
  safety.is(await outcomeOf(bob.download('plan', { update: true, detach: true })), 'ALREADY_DOWNLOADED');
  await bob.call('pause_download', file());
  await release();
  safety.is(await outcomeOf(bob.download('plan', { update: true })), 'ALREADY_DOWNLOADED');
  assert.is((await bob.download('plan', { version: 1 })).version, 1);
});

test('a request for a version fails if its download follows a newer one', async () => {
  await publish(1, large());
  await beginSlowly({ version: 1 });
  const events: unknown[] = [];
  const request = { ...file(), destination: bob.path(), version: 1 };
  const outcome = outcomeOf(bob.call('download_file', request, { onEvent: (event) => events.push(event) }));
  await until('the request has joined', () => events.length > 0);
  await publish(2, 'newest');
  safety.is(await outcome, 'VERSION_CONFLICT');
  await release();
});

test.run();
