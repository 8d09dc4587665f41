// The base class of `mt invite` and `mt operator invite`.

import type { Interfaces } from '@oclif/core';
import * as Flags from '@oclif/core/flags';
import { urlReachability } from '../../codec/auth/link-secret.ts';
import { MtError } from '../../codec/errors.ts';
import { requireId } from '../../codec/ids.ts';
import { INVITATION_GROUPS_MAX, INVITATION_TTL_MS_MAX, INVITATION_USES_MAX } from '../../codec/limits.ts';
import { parseCount, parseDays } from '../../codec/text/typed-size.ts';
import { someOf } from '../../codec/tracker/following-text.ts';
import type { ControlParams, ControlResult } from '../client/control-client.ts';
import { nullOnFailure } from '../client/null-on-failure.ts';
import { optionalArg } from '../input/arguments.ts';
import { GUEST_ACCESS_TEXT, OPEN_REGISTRATION_TEXT } from '../render/guests.ts';
import { groupIdsOf } from '../render/people.ts';
import { qrCodeOf } from '../render/qr-code.ts';
import { formatTime, plural } from '../render/units.ts';
import { OperatorCommand } from './operator-command.ts';

export const INVITE_ARGS = {
  group_id: optionalArg('The groups; without one, the person gets an account only', { multiple: true }),
};

export const INVITE_FLAGS = {
  uses: Flags.string({ description: 'How many people can join with it', default: '1', helpValue: 'N' }),
  days: Flags.string({ description: 'Days until it expires, such as 0.5', default: '7', helpValue: 'N' }),
  role: Flags.string({
    description: 'A reader fetches and seeds, and changes nothing',
    options: ['member', 'reader'],
  }),
  guest: Flags.boolean({ description: 'The new account sees only its own groups, and invites nobody' }),
  qr: Flags.boolean({ description: 'Also print a QR code of the web address, or else of the code' }),
};

/** The base class of the commands that create and print an invitation. */
export abstract class InvitingCommand extends OperatorCommand<'invite' | 'operator invite'> {
  /** Makes the invitation with `request`, and prints it. */
  protected async invite(
    args: Interfaces.InferredArgs<typeof INVITE_ARGS>,
    flags: Interfaces.InferredFlags<typeof INVITE_FLAGS>,
    request: (params: ControlParams<'invite'>) => Promise<ControlResult<'invite'>>,
  ): Promise<void> {
    const [group_id = null, ...further_groups] = new Set(args.group_id?.map((typed) => requireId('group', typed)));
    if (further_groups.length >= INVITATION_GROUPS_MAX)
      throw new MtError('INVALID_ARGUMENT', `An invitation is for at most ${INVITATION_GROUPS_MAX} groups`);

    const isForReader = flags.role === 'reader';
    if (isForReader && group_id === null)
      throw new MtError('USAGE', '--role needs a group', 'Name it: mt invite <group_id> --role reader');
    if (flags.guest && group_id === null)
      throw new MtError('USAGE', '--guest needs a group', 'Name it: mt invite <group_id> --guest');

    const created = await request({
      group_id,
      ...(further_groups.length > 0 && { further_groups }),
      ...(isForReader && { role: 'reader' as const }),
      uses: parseCount('--uses', flags.uses, { max: INVITATION_USES_MAX }),
      life_ms: parseDays('--days', flags.days, INVITATION_TTL_MS_MAX),
    });
    await this.#print(created, flags);
  }

  async #print(
    { here_only, unanswered, url = null, ...invitation }: ControlResult<'invite'>,
    flags: Interfaces.InferredFlags<typeof INVITE_FLAGS>,
  ): Promise<void> {
    const { code, uses, expires_at } = invitation;
    // Scripts read the code from stdout, so the address goes to stderr.
    this.printVerbatim({ ...invitation, group_ids: groupIdsOf(invitation), url }, code);
    if (flags.qr && !this.globals.json) process.stdout.write(await qrCodeOf(url ?? code));
    this.note(
      `It brings in ${plural(uses, 'person', 'people')}, until ${formatTime(expires_at)}. They type: mt join <code>`,
    );
    if (invitation.followed_by) this.note(`They also join the groups that follow: ${someOf(invitation.followed_by)}.`);
    if (url !== null) {
      this.note(`Or they open this in a browser${urlReachability(url) === 'private' ? ', on your network' : ''}:`);
      this.noteVerbatim(url);
    }

    if (flags.guest) {
      const preview = await this.rpc('preview_guest', { group_ids: groupIdsOf(invitation) }).catch(nullOnFailure);
      this.note(GUEST_ACCESS_TEXT);
      if (preview?.open_registration)
        this.warning(`${OPEN_REGISTRATION_TEXT} To stop that: mt trackerd limits --registration invited`);
    }

    if (here_only) {
      const what = url === null ? 'the code' : 'mt join';
      this.warning(`your trackers can be reached from this computer only, and so ${what} works here only.`);
    }
    if (unanswered) {
      this.warning(
        `no tracker answers at ${unanswered.join(', ')}, where this code sends people. Check whether the tracker still has that address.`,
      );
    }
  }
}
