// Control methods that make a group follow another, and stop that. A gateway offers them too.

import type { followingControl } from '../../../codec/control/following-control.ts';
import { followWarnings } from '../../../codec/tracker/following-text.ts';
import { unconfirmedError } from '../../../codec/unconfirmed.ts';
import type { CallSettings } from '../../network/trackers/client.ts';
import { type ControlContext, type ControlHandlers, callOptions } from '../base/context.ts';
import { endMembership, requireNoLoss } from './leaving.ts';

export function followingHandlers({
  client,
}: Pick<ControlContext, 'client'>): ControlHandlers<keyof typeof followingControl> {
  /** Call it after the preview, so that a refusal for another reason does not spend the operator's code. */
  const confirm = async (otp: string | undefined, wait: CallSettings): Promise<void> => {
    if (otp !== undefined) await client.command('operator_confirm', { otp }, wait);
  };

  return {
    follow_group: async ({ group_id, from, role, except, as_operator = false, is_new = false, ...request }) => {
      const wait = callOptions(request);
      const payload = { group_id, from, role, except };
      const plan = await client.read('plan_follow', { ...payload, as_operator, is_new }, wait);
      if (request.dry_run) return plan;
      if (!request.yes) throw unconfirmedError(followWarnings(plan, payload)[0]!);

      await confirm(request.otp, wait);
      return {
        ...plan,
        ...(await client.command(as_operator ? 'operator_follow_group' : 'follow_group', payload, wait)),
      };
    },

    unfollow_group: async ({ group_id, from, stay, as_operator = false, ...request }) => {
      const wait = callOptions(request);
      const payload = { group_id, from, stay };
      const preview = () => client.read('plan_unfollow', { ...payload, as_operator }, wait);
      if (request.dry_run) return await preview();

      let { otp } = request;
      const list = async () => {
        const plan = await preview();
        if (!request.yes) requireNoLoss(plan);
        await confirm(otp, wait);
        // A code works once, and its confirmation covers a second attempt.
        otp = undefined;
        return plan;
      };
      const command = as_operator ? 'operator_unfollow_group' : 'unfollow_group';
      return await endMembership(list, (condition) => client.command(command, { ...payload, ...condition }, wait));
    },
  };
}
