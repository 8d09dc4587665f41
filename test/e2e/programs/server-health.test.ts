// A failed off-site copy reaches an operator's laptop, and nobody else's.
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { VERSION } from '../../../cli/client/version.ts';
import { orNull } from '../../../codec/or-null.ts';
import { findTool } from '../../../codec/system/base/tools.ts';
import type { Health } from '../../../codec/tracker/health.ts';
import { whyNo } from '../../harness/gateway.ts';
import { netnsRefusal } from '../../harness/netns.ts';
import { withSite } from '../../harness/offsite.ts';
import { forSafety, safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

const test = suite("the server's health");
const FAST_MONITOR = `--require=${join(import.meta.dirname, '../../harness/fast-monitor.cjs')}`;
/** A day has 8,640. */
const QUIET_POLLS = 20;

testOrSkip(test, 'a failed off-site copy is announced to an operator, once', netnsRefusal() ?? whyNo('restic'), () =>
  withSite(findTool('restic')!, async (site) => {
    const { server } = site;
    const laptop = site.computer();
    const codes = async (): Promise<string[]> => (await server.status()).warnings.map(({ code }) => code).sort();
    await site.found();
    await server.text('trackerd', 'groups', 'store', 'lab');
    await laptop.ok('join', (await server.ok<{ code: string }>('invite', 'lab')).code, 'bob', 'pw-bob');
    await site.start(site.path('secret-bucket'));
    assert.equal(await codes(), ['NO_OPERATOR', 'OPEN_REGISTRATION']);
    await forSafety(laptop.fails('FORBIDDEN', 'operator', 'status'));

    await server.text('trackerd', 'users', 'operator', 'bob');
    renameSync(site.path('secret-bucket'), site.path('gone'));
    await server.fails('PATH_NOT_FOUND', 'offsite', 'run');
    safety.equal(await codes(), ['OFFSITE', 'OPEN_REGISTRATION']);
    const { server: health } = await laptop.ok<{ server: Health }>('operator');
    safety.equal(health.warnings, (await server.status()).warnings);
    safety.not.match(JSON.stringify(health), 'secret-bucket');
    assert.equal([health.version, health.offsite.state, health.store!.state], [VERSION, 'failed', 'running']);
    assert.ok(health.disk_free! > 0 && health.disk_free! < health.disk_size! && health.offsite.last_complete_at! > 0);
    assert.match(await laptop.text('operator', 'status'), /off-site +failed[\s\S]*its repository is\s+missing/);

    const read = (name: string): string => orNull(() => readFileSync(laptop.path(name), 'utf8')) ?? '';
    mkdirSync(laptop.path('bin'));
    writeFileSync(laptop.path('bin/notify-send'), '#!/bin/sh\necho "$@" >> "$0.log"\n', { mode: 0o755 });
    Object.assign(laptop.env, {
      PATH: `${laptop.path('bin')}:${laptop.env.PATH}`,
      DBUS_SESSION_BUS_ADDRESS: `unix:path=${laptop.path('no-bus')}`,
      NODE_OPTIONS: FAST_MONITOR,
      MT_TEST_POLLS: laptop.path('polls'),
    });
    await laptop.text('web', '--desktop', '--no-open');
    await forSafety(until('it is announced', () => read('bin/notify-send.log').includes('off-site copy has failed')));
    const pollCount = read('polls').length;
    await until('some minutes pass', () => read('polls').length > pollCount + QUIET_POLLS);
    assert.equal(
      read('bin/notify-send.log')
        .match(/off-site copy|create an account/g)!
        .sort(),
      ['create an account', 'off-site copy'],
    );
  }),
);

test.run();
