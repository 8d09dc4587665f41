// Groups that follow a value of the provider's claim, against oidc-provider. lemonldap.test.ts has a second provider.

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { signOnWarningOf } from '../../../../cluster/process/supervised.ts';
import { failsWith } from '../../../harness/fails-with.ts';
import { safety } from '../../../harness/safety.ts';
import { TestProvider } from '../../../harness/sign-on-provider.ts';
import { ok, passwordOf, refused } from '../../state/world.ts';
import { Departments, following } from './departments.ts';
import { CALL, Firm, REDIRECT } from './firm.ts';

const test = suite('cluster/node departments from the provider');
const STAFF = { claim: 'groups', value: 'staff' };
const LIMITS = { groups_per_user: 9, files_per_user: 9 };

/** ann, bob and cat have the value `sales`, and dan has `hr`. */
function inFirm(
  body: (
    firm: Firm,
    departments: Departments,
    give: (name: string, ...groups: string[]) => void,
    provider: TestProvider,
  ) => Promise<void>,
) {
  return async () => {
    const provider = await TestProvider.start({ redirect: REDIRECT });
    using firm = new Firm(provider);
    const give = (name: string, ...groups: string[]) => void provider.claims.set(name, { groups });
    try {
      const departments = new Departments(firm);
      await firm.set({ requirements: [STAFF], groups: [following('sales', 'sales'), following('hr', 'hr')] });
      for (const [index, name] of ['ann', 'bob', 'cat', 'dan'].entries()) {
        give(name, 'staff', name === 'dan' ? 'hr' : 'sales');
        await departments.hire(name, 1 + (index % 2));
      }
      await firm.poll();
      await body(firm, departments, give, provider);
    } finally {
      provider.stop();
    }
  };
}

test(
  'a person who is moved at the provider has the right projects within 16 minutes, or at the next sign-on',
  inFirm(async (firm, departments, give) => {
    assert.equal(departments.people, { offers: 'ann bob cat', payroll: 'dan', both: 'ann bob cat dan' });
    const { joined } = firm.world.state.groups.get('both')!.members.get('ann')!;
    give('ann', 'staff', 'hr');
    await firm.passMinutes(16);
    safety.equal(departments.people, { offers: 'bob cat', payroll: 'ann dan', both: 'ann bob cat dan' });
    assert.is(firm.world.state.groups.get('both')!.members.get('ann')!.joined, joined, 'she has never left it');

    give('bob', 'staff');
    await firm.prove('bob');
    safety.is(departments.people.offers, 'cat');
  }),
);

test(
  'a renamed value removes nobody, and the warning lasts until the group follows the new name',
  inFirm(async (firm, departments, give, provider) => {
    for (const name of ['ann', 'bob', 'cat']) give(name, 'staff', 'commerce');
    await firm.passMinutes(16);
    safety.is(departments.people.offers, 'ann bob cat');
    assert.match(signOnWarningOf(firm.world.state, firm.world.at)!, 'ann in sales, bob in sales, cat in sales');
    const before = provider.refreshCount;
    await firm.passMinutes(15);
    assert.is(provider.refreshCount - before, 4, 'each account is asked about once');

    give('cat', 'staff');
    await firm.admin().sso_set({ groups: [following('sales', 'commerce')], same_subjects: false }, CALL);
    await firm.passMinutes(16);
    safety.is(departments.people.offers, 'ann bob');
    assert.is(signOnWarningOf(firm.world.state, firm.world.at), null);
  }),
);

test(
  'an outage, an empty claim and an unlinked account remove nobody from a department',
  inFirm(async (firm, departments, give, provider) => {
    provider.isDown = true;
    await firm.passMinutes(16);
    provider.isDown = false;
    give('ann');
    await firm.passMinutes(16);
    assert.is(firm.stateOf('ann'), 'lapsed');
    ok(firm.world.runCluster('reset_password', { user_id: 'bob', password: passwordOf('new') }));
    safety.is(departments.people.offers, 'ann bob cat');
    assert.equal((await firm.status()).groups[1], {
      group_id: 'sales',
      value: 'groups=sales',
      people: 3,
      missing: [],
      unlinked: ['bob'],
    });
  }),
);

test(
  'following a value needs its claim to be required and registration to be closed, and its end leaves the people',
  inFirm(async (firm, departments) => {
    const { world } = firm;
    await failsWith('INVALID_ARGUMENT', firm.set({ requirements: [] }));
    await failsWith(
      'INVALID_ARGUMENT',
      firm.set({ groups: [{ group_id: 'hr', value: { claim: 'roles', value: 'x' } }] }),
    );
    refused(world.runCluster('set_limits', { ...LIMITS, by_invitation: false }), 'FORBIDDEN');

    await firm.set({ groups: ['hr', 'sales'].map((group_id) => ({ group_id, value: null })) });
    safety.is(departments.people.offers, 'ann bob cat');
    assert.is(firm.stateOf('ann'), 'linked');
    ok(world.runCluster('set_limits', { ...LIMITS, by_invitation: false }));
    await failsWith('FORBIDDEN', firm.set({ groups: [following('sales', 'sales')] }));
  }),
);

test.run();
