// Single sign-on against a third provider, whose claims and scopes are not where discovery says.

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { failsWith } from '../../../harness/fails-with.ts';
import { LemonLdap } from '../../../harness/lemonldap.ts';
import { safety } from '../../../harness/safety.ts';
import { testOrSkip } from '../../../harness/skip.ts';
import { WHY_NO_PROVIDERS } from '../../../harness/unpacked-providers.ts';
import { Departments, following } from './departments.ts';
import { Firm, REDIRECT } from './firm.ts';

const test = suite('single sign-on with LemonLDAP::NG');

testOrSkip(
  test,
  'a group admits its members, a leaver lapses, and a directory without anybody lapses nobody',
  WHY_NO_PROVIDERS,
  async () => {
    await using provider = await LemonLdap.start(REDIRECT);
    using firm = new Firm(provider);
    const names = ['dwho', 'rtyler', 'msmith'];
    const states = () => names.map((name) => firm.stateOf(name));
    assert.match((await failsWith('INVALID_ARGUMENT', firm.set({ secret: 'other' }))).message, 'client secret');

    await firm.set({ requirements: [{ claim: 'groups', value: 'timelords' }] });
    const { proposed_id, proof } = await firm.prove('dwho');
    assert.equal([proposed_id, proof.verdict.display_name], ['dwho', 'Doctor Who']);
    safety.match((await failsWith('FORBIDDEN', firm.prove('rtyler'))).message, '"groups" is different');

    await firm.set({ requirements: [{ claim: 'groups', value: 'users' }] });
    for (const [index, name] of names.entries()) await firm.signOn(name, 1 + (index % 2));
    await firm.passMinutes(16);
    assert.equal(states(), ['linked', 'linked', 'linked']);

    // It deletes the token at the first refusal, and responds `invalid_request` to the second use.
    provider.setMissingUsers(['msmith']);
    safety.is(await firm.check('msmith'), 'lapsed');

    provider.setMissingUsers(names);
    await firm.passMinutes(31);
    safety.equal([...states(), firm.outage], ['unchecked', 'unchecked', 'lapsed', null]);
    provider.setMissingUsers([]);
    await firm.signOn('dwho');
    await firm.passMinutes(16);
    safety.equal(states(), ['linked', 'unchecked', 'lapsed']);
  },
);

testOrSkip(
  test,
  'a moved person changes projects, and a renamed or empty claim removes nobody',
  WHY_NO_PROVIDERS,
  async () => {
    await using provider = await LemonLdap.start(REDIRECT);
    using firm = new Firm(provider);
    const departments = new Departments(firm);
    const users = ['dwho', 'msmith', 'rtyler'];
    provider.setGroups({ users, sales: users });
    const groups = [following('sales', 'sales'), following('hr', 'hr')];
    await firm.set({ requirements: [{ claim: 'groups', value: 'users' }], groups });
    for (const [index, name] of users.entries()) await departments.hire(name, 1 + (index % 2));
    await firm.poll();
    assert.is(departments.people.offers, 'dwho msmith rtyler');

    provider.setGroups({ users, sales: ['msmith', 'rtyler'], hr: ['dwho'] });
    await firm.passMinutes(16);
    const moved = { offers: 'msmith rtyler', payroll: 'dwho', both: 'dwho msmith rtyler' };
    safety.equal(departments.people, moved);

    provider.setGroups({ users, commerce: ['msmith', 'rtyler'], hr: ['dwho'] });
    await firm.passMinutes(16);
    assert.equal((await firm.status()).groups[1]!.missing, ['msmith', 'rtyler']);
    provider.setGroups({ nobody: [] });
    await firm.passMinutes(16);
    safety.equal(departments.people, moved);
  },
);

test.run();
