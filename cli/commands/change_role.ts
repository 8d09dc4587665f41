import { nullOnFailure } from '../client/null-on-failure.ts';
import { BaseCommand } from '../common/base-command.ts';
import { MANAGER_ERRORS } from '../common/error-sets.ts';
import { openInvitationsWarning } from '../common/open-invitations.ts';
import { groupArg, requiredArg, userArg } from '../input/arguments.ts';

export default class ChangeRole extends BaseCommand<'change_role'> {
  static override description =
    `Makes somebody an admin, a member or a reader of a group. The owner and admins can do this.

An admin can do most of what the owner can. An admin cannot change or remove the owner or other admins, transfer the group, or purge files.

A reader can list, fetch and seed the group's files, but cannot change them. If a reader edits a file in a folder, the edit stays on that computer.

The person cannot undo the change by leaving and joining again, because earlier invitations no longer admit their account. When somebody becomes a reader, the invitations for members that they have used end too. Otherwise they could use those codes under a new name.`;
  static override examples = ['mt change_role lab bob reader', 'mt change_role lab cat admin'];
  static override args = {
    group_id: groupArg,
    user_id: userArg,
    role: requiredArg('The new role', { options: ['reader', 'member', 'admin'] }),
  };
  static override errors = [...MANAGER_ERRORS, 'NO_SUCH_MEMBER'] as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(ChangeRole);
    const { group_id, user_id } = args;
    const role = args.role as 'reader' | 'member' | 'admin';
    if (role === 'admin') await this.rpc('make_admin', { group_id, user_id });
    else await this.rpc('change_role', { group_id, user_id, role });
    const listing = await this.rpc('list_invitations', { group_id }).catch(nullOnFailure);
    const sentence = `${user_id} is now ${role === 'admin' ? 'an' : 'a'} ${role} of ${group_id}.`;
    this.done({ group_id, user_id, role, open_invitations: listing?.invitations ?? null }, sentence);
    // No code gives more than a member's rights.
    const warning = role === 'reader' ? openInvitationsWarning(group_id, user_id, listing) : null;
    if (warning !== null && !this.globals.json) this.warning(warning);
  }
}
