// A slow upload, as its sender and a receiver see it in the status and on the page.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { findBrowser } from '../../cli/page/browser.ts';
import { visit } from '../../cli/page/visit.ts';
import { Scene, settle } from '../../harness/folders.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('progress on the page');

testOrSkip(
  test,
  'one line shows an upload of small files, which has an estimate before a batch ends',
  findBrowser() ? null : 'no browser is installed',
  inWorld(async (world) => {
    await world.startTrackers();
    const people = await world.people('ann', 'bob');
    const [port] = await freePorts(1);
    await people.ann.program.stop();
    await people.ann.start('--metrics-port', String(port));
    const [ann, bob] = await new Scene(world, 'lab', people).pair({});
    await ann.member.ok('limits', '--up', '100KB');
    for (let index = 0; index < 150; index++) ann.file(`photos/${index}.bin`, 100_000);
    assert.match((await ann.member.mt('wait', 'lab')).stdout, /still\s+sending/);
    // Each side estimates by itself, so either may be first.
    const haveEstimates = async () =>
      Boolean((await ann.status()).sending?.seconds_left && (await bob.status()).receiving?.seconds_left);
    await until('both sides have an estimate', haveEstimates, { everyMs: 1_000, timeoutMs: 60_000 });
    assert.is((await ann.status()).status, 'up_to_date');
    assert.match((await bob.member.mt('sync')).stdout, /receiving \d+ files .* from ann’s computer, .* left/);
    const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    assert.match(metrics, /^mt_peer_sending_left_seconds [1-9]/m);
    assert.match(metrics, /^mt_peer_receiving_files 0$/m);

    await visit(world, ann.member, async ({ page }) => {
      await page.locator('.row').getByText('Sending').waitFor();
      assert.not.match(await page.locator('main').innerText(), /up to date|Synced|only (1|one) copy|current/i);
      await ann.member.ok('sync', 'lab', '--pause');
      await page.getByText('only one copy').waitFor();
      await ann.member.ok('sync', 'lab', '--resume');
      await page.getByRole('link', { name: /^Sending/ }).click();
      await page.getByText('Keep this computer on').waitFor();
      await ann.member.ok('limits', '--up', '0');
      await page.getByText('No transfers').waitFor();
    });
    await settle(ann, bob);
    assert.equal([(await ann.status()).sending, (await bob.status()).receiving], [null, null]);
  }),
);

test.run();
