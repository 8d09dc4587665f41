import { BaseCommand } from '../common/base-command.ts';
import { MEMBER_CHANGE_ERRORS } from '../common/error-sets.ts';
import { groupArg, optionalArg } from '../input/arguments.ts';

const EVERYONE = 'everyone';
const PUBLISHERS = 'publishers';

export default class AllowEdits extends BaseCommand<'allow_edits'> {
  static override description = `Shows or sets who may edit, rename, remove and restore the files of a group.

With "publishers", a file can be changed by the member who first shared it, by the owner and by admins. With "everyone", every member except a reader can change every file.

Only the owner and admins can change this setting.`;
  static override examples = [
    'mt allow_edits lab everyone',
    { description: 'See who may:', command: 'mt allow_edits lab' },
  ];
  static override args = {
    group_id: groupArg,
    who: optionalArg('Who may change the files', { options: [EVERYONE, PUBLISHERS] }),
  };
  static override errors = [...MEMBER_CHANGE_ERRORS, 'NOT_OWNER'] as const;

  override async run(): Promise<void> {
    const { args } = await this.parseLine(AllowEdits);
    const { group_id } = args;
    if (args.who === undefined) {
      const { everyone_edits } = await this.rpc('list_members', { group_id });
      return this.#print(group_id, everyone_edits === true);
    }
    const everyone = args.who === EVERYONE;
    await this.rpc('allow_edits', { group_id, everyone });
    this.#print(group_id, everyone);
  }

  #print(group_id: string, everyone: boolean): void {
    const who = everyone ? `every member of ${group_id}` : `its publisher, and the owner and admins of ${group_id}`;
    this.printResult(
      { group_id, who: everyone ? EVERYONE : PUBLISHERS },
      () => `A file can be edited, renamed and removed by ${who}.`,
    );
  }
}
