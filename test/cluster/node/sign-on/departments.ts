// Two departments and their projects, for the tests of groups that follow the provider.

import { hashOf } from '../../../../cluster/node/server/login-codes.ts';
import { generateInvitation } from '../../../../codec/auth/invitation.ts';
import { DAY_MS } from '../../../../codec/time.ts';
import { ok } from '../../state/world.ts';
import type { Firm } from './firm.ts';

const { id: invitation_id, secret } = generateInvitation();
const INVITATION = { invitation_id, secret };
const PROJECTS = { offers: ['sales'], payroll: ['hr'], both: ['sales', 'hr'] };

/** Returns the option of `sso set` that makes a group follow a value of `groups`. */
export function following(group_id: string, value: string) {
  return { group_id, value: { claim: 'groups', value } };
}

/** The account `boss` owns every group, and has a password. */
export class Departments {
  readonly #firm: Firm;

  constructor(firm: Firm) {
    this.#firm = firm;
    const { world } = firm;
    world.people('boss').group('sales', 'boss').group('hr', 'boss');
    ok(world.runCluster('set_limits', { groups_per_user: 9, files_per_user: 9, by_invitation: true }));
    for (const [group_id, departments] of Object.entries(PROJECTS)) {
      world.group(group_id, 'boss');
      for (const from of departments)
        ok(world.run('boss', 'follow_group', { group_id, from, role: 'member', except: [] }));
    }
    const code = { invitation_id: INVITATION.invitation_id, secret_hash: hashOf(INVITATION) };
    ok(world.run('boss', 'invite', { group_id: null, ...code, uses: 9, life_ms: DAY_MS }));
  }

  /** The members of each project besides its owner. */
  get people(): Record<string, string> {
    const membersOf = (id: string) =>
      this.#firm.world.state.groups
        .get(id)!
        .members.items()
        .map(({ user }) => user.id);
    return Object.fromEntries(
      Object.keys(PROJECTS).map((id) => [
        id,
        membersOf(id)
          .filter((user) => user !== 'boss')
          .join(' '),
      ]),
    );
  }

  /** Signs a newcomer on, with an invitation to no group. `tracker` redeems the code and keeps the token. */
  async hire(name: string, tracker: number): Promise<void> {
    const { browser, proof } = await this.#firm.prove(name, { tracker });
    await this.#firm.login(browser, proof, name, { invitation: INVITATION });
  }
}
