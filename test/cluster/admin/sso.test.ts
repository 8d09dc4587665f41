// `trackerd sso` and sign-ons with three real trackers: a failover, a lapse and a restore.

import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { TOKENS_DIRECTORY } from '../../../cluster/node/sign-on/token-files.ts';
import { failsWith } from '../../harness/fails-with.ts';
import { safety } from '../../harness/safety.ts';
import { signOnByCalls } from '../../harness/sign-on-calls.ts';
import { TestProvider } from '../../harness/sign-on-provider.ts';
import { run, TestCluster, until } from '../harness.ts';
import { GATEWAY, REDIRECT } from '../node/sign-on/firm.ts';

const test = suite('trackerd sso');

test('three trackers sign people on, and a failover or a restore lapses only those whom the provider refuses', async () => {
  const provider = await TestProvider.start({ redirect: REDIRECT });
  const cluster = await TestCluster.make(3);
  let printed = '';
  const trackerd = async (args: string[], stdin = ''): Promise<string> => {
    const child = cluster.run(...args, '--tracker-info', cluster.infoFile);
    child.stdin!.end(stdin);
    const output = (await Promise.all([text(child.stdout!), text(child.stderr!)])).join('');
    printed += output;
    return output;
  };
  const check = async (name: string) => JSON.parse(await trackerd(['sso', 'check', name, '--json'])).result;
  const status = async () => JSON.parse(await trackerd(['sso', 'status', '--json']));
  const namesOf = (accounts: { user_id: string }[]) => accounts.map(({ user_id }) => user_id);

  const signOn = (name: string, redeem: number, password?: string) =>
    signOnByCalls(name, {
      provider,
      password,
      connect: (step, identity) => cluster.client({ begin: 1, redeem, login: 3 }[step], identity),
    });

  try {
    for (const { number } of cluster.trackers) cluster.spawn(number, '--log-level', 'trace');
    await cluster.allReady();
    const laptop = await (await cluster.client(1)).signUp('bob');
    await (await cluster.client(1)).signUp('keeper');
    assert.match(await trackerd(['sso', 'status']), 'no single sign-on');
    assert.match(await trackerd(provider.setArguments, provider.secret), 'no gateway');
    await trackerd(['limits', '--gateway-url', GATEWAY]);
    assert.match(await trackerd(provider.setArguments, ''), 'secret is empty');
    assert.match(await trackerd(provider.setArguments, 'wrong'), 'client secret is wrong');
    const pasted = provider.setArguments.with(3, `${provider.issuer}/.well-known/openid-configuration`);
    const set = await trackerd(pasted, ` ${provider.secret} \r\n\n`);
    assert.match(set, new RegExp(`${REDIRECT}.*bob +unlinked.*--second-factor required`, 's'));
    const both = await trackerd([
      'sso',
      'set',
      '--require',
      'hd=firm.test',
      '--require',
      'groups=staff',
      '--scope',
      'a',
      '--scope',
      'b c',
    ]);
    assert.match(both, /Admitted: +hd=firm.test and groups=staff\nScopes: +openid .* a b c\n/);
    safety.is((await failsWith('FORBIDDEN', signOn('ann', 2))).reason.cause, 'not_admitted');
    assert.match(await trackerd(['sso', 'status']), /last refusals:.*sign-on +This server .*"hd" is missing/s);
    assert.match(await trackerd(['sso', 'set', '--require', '', '--require', 'groups=staff']), 'CLAIM=VALUE');
    await trackerd(['sso', 'set', '--label', 'Firm', '--require', 'groups=staff', '--scope', '']);
    await trackerd(['sso', 'exempt', 'keeper']);

    await signOn('ann', 2);
    await failsWith('BAD_CREDENTIALS', signOn('bob', 3, 'wrong'));
    await signOn('bob', 3, 'secret');
    const { label, require, linked, exempt } = await status();
    assert.equal(
      [label, require.value, namesOf(linked), namesOf(exempt)],
      ['Firm', 'staff', ['ann', 'bob'], ['keeper']],
    );
    assert.equal(JSON.parse(await trackerd(['limits', '--json'])).without_app, ['keeper']);
    assert.match(await trackerd(['sso', 'off']), 'linked');
    assert.match(await trackerd(['users', 'login_code', 'ann']), 'signing on');
    assert.match(await trackerd(['users', 'resume', 'ann']), 'signing on');

    // Tracker 1 forwards each check to the tracker that has the token.
    assert.is(await check('ann'), 'confirmed');
    printed += cluster.tracker(2).stderr;
    await cluster.tracker(2).kill();
    await cluster.leader();
    assert.equal([await check('ann'), await check('bob')], ['unknown', 'confirmed']);
    assert.match((await status()).problem, 'tracker 2');
    cluster.spawn(2);
    await until('the restarted tracker has its token', async () => (await check('ann')) === 'confirmed');

    // Ann's loss of a value counts once Bob's tracker has confirmed that he still has it.
    await laptop.command('create_group', { group_id: 'sales' });
    await trackerd(['limits', '--registration', 'invited']);
    assert.match(await trackerd(['sso', 'set', '--group', 'sales=sales']), 'GROUP=CLAIM=VALUE');
    for (const name of ['ann', 'bob']) provider.claims.set(name, { groups: ['staff', 'cn=sales'] });
    assert.match(await trackerd(['sso', 'set', '--group', 'sales=groups=cn=sales']), /sales +groups=cn=sales/);
    for (const name of ['ann', 'bob']) await check(name);
    assert.is((await status()).groups[0].people, 2);
    provider.claims.delete('ann');
    await check('ann');
    safety.match(await trackerd(['groups', 'list']), /sales +bob +1 /);
    await trackerd(['sso', 'set', '--group', 'sales=']);
    await trackerd(['limits', '--registration', 'open']);

    // Each tracker has one token, so the other's is the witness.
    for (const name of ['ann', 'bob']) provider.claims.set(name, { groups: undefined });
    safety.is(await check('bob'), 'unknown');
    assert.match(
      await trackerd(['sso', 'status']),
      /mt operator suspend.*ann +linked .*not checked: .*"groups" is missing/s,
    );
    provider.claims.clear();
    assert.equal([await check('ann'), await check('bob')], ['confirmed', 'confirmed']);

    provider.disabled.add('bob');
    await laptop.read('list_groups', {} as never);
    safety.is(await check('bob'), 'lapsed');
    await failsWith('NOT_LOGGED_IN', laptop.read('list_groups', {} as never));
    assert.match(await trackerd(['sso', 'status']), /bob +lapsed +bob@firm.test +since .*refuses/);
    await (await cluster.client(2)).call('find_user', { user_id: 'bob' });

    const { dataDir } = cluster.tracker(2);
    const backup = join(cluster.dir, 'backup');
    assert.is((await run(cluster, 'backup', backup, '--data-dir', dataDir)).code, 0);
    printed += (await run(cluster, 'events', '--data-dir', dataDir, '--json')).stdout;
    await Promise.all(cluster.trackers.map((tracker) => tracker.kill('SIGTERM')));
    const files = readdirSync(cluster.dir, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile() && !entry.parentPath.endsWith(TOKENS_DIRECTORY))
      .map((entry) => readFileSync(join(entry.parentPath, entry.name)));
    printed += cluster.trackers.map(({ stderr }) => stderr).join('');
    const everything = Buffer.concat([...files, Buffer.from(printed)]);
    safety.is(provider.issued.filter((secret) => everything.includes(secret)).length, 0);
    safety.is(printed.includes(provider.secret), false);

    for (const tracker of cluster.trackers) rmSync(tracker.dataDir, { recursive: true });
    const place = [cluster.infoFile, '2', '--data-dir', dataDir];
    assert.is((await run(cluster, 'restore', backup, ...place)).code, 0);
    assert.match((await run(cluster, 'recover', ...place, '--yes')).stdout, 'stay lapsed: bob');
    for (const { number } of cluster.trackers) cluster.spawn(number);
    await cluster.allReady();
    const restored = await status();
    safety.equal([namesOf(restored.linked), namesOf(restored.lapsed)], [['ann'], ['bob']]);
    assert.ok(restored.linked[0].deadline <= Date.now() + 7 * 86_400_000);
    await signOn('ann', 1);
    assert.is(await check('ann'), 'confirmed');
    assert.match(await trackerd(['users', 'reset_password', 'bob']), /no longer linked.*lapses unless/s);
  } finally {
    provider.stop();
    if (process.env.MT_TEST_LOG) console.log(printed);
    await cluster.stop();
  }
});

test.run();
