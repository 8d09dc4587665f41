import { MANAGER_ERRORS } from '../common/error-sets.ts';
import { INVITE_ARGS, INVITE_FLAGS, InvitingCommand } from '../common/inviting-command.ts';

export default class Invite extends InvitingCommand {
  static override description = `Prints an invitation code for another person.

They type mt join <code> on their computer and need nothing else. If you name groups, they become a member of each at once; you must be the owner or an admin of each. Send the code as carefully as a password, because anybody who has it can join. mt invitations lists the codes that still work.

With a gateway there is also a web address, with which a person joins in a browser and installs nothing. It contains the code, and mt join takes it too.`;
  static override examples = [
    'mt invite lab',
    { description: 'One code for three groups:', command: 'mt invite everybody sales hr' },
    { description: 'For a partner from another firm:', command: 'mt invite lab --guest' },
    { description: 'For a course of 30, for half a day:', command: 'mt invite lab --uses 30 --days 0.5' },
  ];
  static override args = INVITE_ARGS;
  static override flags = INVITE_FLAGS;
  static override errors = [...MANAGER_ERRORS, 'TOO_LARGE', 'PROTOCOL_VERSION'] as const;

  override async run(): Promise<void> {
    const { args, flags } = await this.parseLine(Invite);
    await this.invite(args, flags, (params) => this.rpc(flags.guest ? 'invite_guest' : 'invite', params));
  }
}
