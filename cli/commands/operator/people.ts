import { withGuestMark } from '../../../codec/tracker/guest-text.ts';
import { LISTING_ERRORS, OperatorCommand } from '../../common/operator-command.ts';
import { table } from '../../render/table.ts';
import { formatTime } from '../../render/units.ts';

export default class OperatorPeople extends OperatorCommand<'operator people'> {
  static override description = 'Lists every account, with its groups.';
  static override examples = ['mt operator people'];
  static override errors = [...LISTING_ERRORS] as const;

  override async run(): Promise<void> {
    await this.parseLine(OperatorPeople);
    const people = await this.listAll(
      (after) => this.rpc('operator_people', { after }),
      (page) => page.people,
    );

    this.printResult({ people }, () =>
      table(
        [
          { left: 'user', whole: true },
          { left: 'name', spare: 2 },
          { left: 'state', whole: true },
          'app',
          'groups',
          { left: 'last seen', whole: true, spare: 1 },
        ],
        people.map((person) => [
          person.user_id,
          person.display_name ?? '-',
          withGuestMark(
            person.suspended_at !== null ? 'suspended' : person.operator ? 'operator' : 'active',
            person.guest,
          ),
          person.app ? 'yes' : 'no',
          person.groups.join(', ') || '-',
          person.last_seen === null ? 'never' : formatTime(person.last_seen),
        ]),
      ),
    );
  }
}
