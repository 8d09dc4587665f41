import { setImmediate } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { RULES_VERSION } from '../../../../codec/versions.ts';
import { Trackers } from '../../../sim/accounts/trackers.ts';
import { StateWorld } from '../../state/world.ts';

const test = suite('admin server');

test('a generated password is recorded as such while a new cluster still raises its log rules', async () => {
  const { world, operator } = new Trackers(new StateWorld());
  const params = { user_id: 'ann', password: 'generated for ann', is_drawn: true } as const;
  await Promise.all([
    operator.add_user(params, { timeoutMs: 0 } as never),
    setImmediate().then(() => world.runCluster('upgrade', { version: RULES_VERSION })),
  ]);
  assert.is(world.state.users.get('ann')?.hasGeneratedPassword, true);
});

test.run();
