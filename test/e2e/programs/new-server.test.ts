// The defaults of a server that a script starts for the first time.
import { mkdirSync } from 'node:fs';
import { suite } from 'uvu';
import { forSafety, safety } from '../../harness/safety.ts';
import { onLoopback, withComputers } from '../../harness/server.ts';

const test = suite('a new server');

test(
  'without a terminal or flags, it admits only the invited and its own user, and stores a team group',
  withComputers(async (add, world) => {
    const server = add('server');
    const laptop = add('laptop');
    const { host, options } = onLoopback(server, world);
    laptop.env.MT_PEERD_ADDRESS = `${host}:18001`;
    mkdirSync(server.state('own-tracker', 'lost+found'), { recursive: true, mode: 0o700 });
    await server.ok('server', 'start', ...options);

    for (const command of ['create_user', 'login']) await server.ok(command, 'ann', 'pw-ann');
    await server.fails('USER_EXISTS', 'create_user', 'ann', 'other');
    await server.ok('create_group', 'lab', '--team');
    safety.is((await server.ok('store', 'lab')).stored, 'on');

    await laptop.ok('join', (await server.ok<{ code: string }>('invite', 'lab')).code, 'bob', 'pw-bob');
    await forSafety(laptop.fails('FORBIDDEN', 'create_user', 'eve', 'pw-eve'));
  }),
);

test.run();
