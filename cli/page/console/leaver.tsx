// The dialogs for somebody who leaves: suspend at once, then remove with a successor. Or resume.
import { useState } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import { successorLines } from '../../../codec/tracker/following-text.ts';
import { guestNames } from '../../../codec/tracker/guest-text.ts';
import { countOnlyCopies } from '../../../codec/tracker/losses.ts';
import type { RemovalPlan } from '../../../codec/tracker/operator-rpc.ts';
import { plural } from '../../render/numbers.ts';
import { rpc } from '../api/server.ts';
import { groupLabel, groupName, personLabel, personName } from '../state/names.ts';
import { groups, navigate } from '../state/page-state.ts';
import { Effects } from '../widgets/effects.tsx';
import { PersonSelect } from './accounts.tsx';
import { ActionDialog } from './action.tsx';
import { countSentence, InvitationPreview, logoutLine, OnlyCopies, ServerLogout } from './effects.tsx';
import { LoginCode } from './resets.tsx';

export function SuspendDialog({ id }: { id: Id }) {
  const name = personName(id);
  return (
    <ActionDialog
      title={`Suspend ${personLabel(id)}`}
      action="Suspend"
      isDanger
      preview={() => rpc('operator_suspend', { user_id: id, dry_run: true })}
      run={async (_, { logs_out_server }) => {
        await rpc('operator_suspend', { user_id: id, yes: logs_out_server });
        return `${name} is suspended.`;
      }}
    >
      {(plan) => (
        <>
          <p>
            {name} will no longer be able to log in or open any group. No file is deleted, and you can undo this with
            Resume.
          </p>
          <Effects
            lines={[
              logoutLine(plan.computers),
              countSentence(plan.suspended_links, 'link', [
                'stops working for its visitors',
                'stop working for their visitors',
              ]),
              countSentence(plan.app_passwords, 'app password', ['ends', 'end']),
              countSentence(plan.invitations - (plan.revoked_invitations?.length ?? 0), 'invitation', ['ends', 'end']),
              plan.owned_groups > 0 &&
                `${name} still owns ${plural(plan.owned_groups, 'group')}, until you name a successor.`,
              'Files that are already on their computers stay there.',
            ]}
          />
          <OnlyCopies
            copies={{ unnamed: plan.only_copies, losses: plan.losses }}
            consequence="and will be unavailable meanwhile"
          />
          <ServerLogout plan={plan} />
          <InvitationPreview name={name} plan={plan} />
        </>
      )}
    </ActionDialog>
  );
}

/** The operator's dialog for lifting an account's suspension. */
export function ResumeDialog({ id }: { id: Id }) {
  const name = personName(id);
  const run = async (code: { otp?: string }) => {
    const { login_code, url } = await rpc('operator_resume', { user_id: id, ...code });
    return login_code === undefined
      ? `${name} can log in again.`
      : { shown: <LoginCode id={id} code={url ?? login_code} /> };
  };
  return (
    <ActionDialog title={`Resume ${personLabel(id)}`} action="Resume" run={run}>
      <p>
        {name} can log in again with their current password, and open the same groups. Their links stay suspended until
        they resume each one.
      </p>
    </ActionDialog>
  );
}

/** The operator's dialog for removing an account and choosing a successor for its groups. */
export function RemoveDialog({ id }: { id: Id }) {
  const [chosen, setChosen] = useState('');
  const name = personName(id);
  const removal = { user_id: id, successor: chosen || null };

  const run = async (code: { otp?: string }, plan: RemovalPlan) => {
    // The dialog has shown these consequences, so the click confirms them.
    const yes = plan.logs_out_server || plan.groups.some((group) => group.ends || countOnlyCopies(group) > 0);
    await rpc('operator_remove', { ...removal, yes, ...code });
    navigate('server', 'people');
    return `Removed ${name}.`;
  };

  const fields = groups.value?.some(({ owner }) => owner === id) && (
    <PersonSelect
      text="Successor, who gets their groups"
      nobody="Nobody in particular"
      except={id}
      value={chosen}
      onChange={setChosen}
    />
  );
  return (
    <ActionDialog
      title={`Remove ${personLabel(id)}`}
      action="Remove"
      isDanger
      fields={fields}
      preview={() => rpc('operator_remove', { ...removal, dry_run: true })}
      previewKey={chosen}
      run={run}
    >
      {(plan) => (
        <>
          <p>
            {name}’s account will be deleted for good.{' '}
            {plan.groups.some(({ ends }) => !ends) && 'In the groups that remain, their files pass to the owner.'}
          </p>
          <Effects lines={plan.groups.map((group) => !group.ends && describeLeaving(name, group))} />
          {plan.groups
            .filter(({ ends }) => ends)
            .map(({ group_id, links, guests }) => (
              <p key={group_id} class="loss">
                <b>
                  {groupLabel(group_id)} is deleted, with its files{links > 0 && ` and ${plural(links, 'link')}`}.
                </b>{' '}
                {guests ? `Its guests lose access: ${guestNames(guests.map(personName))}.` : 'Nobody else is in it.'} To
                keep it, choose a successor.
              </p>
            ))}
          {plan.groups
            .filter(({ ends }) => !ends)
            .map((group) => (
              <OnlyCopies
                key={group.group_id}
                copies={group}
                consequence={`and will be lost from ${groupLabel(group.group_id)}`}
              />
            ))}
          {plan.groups.some((group) => !group.ends && countOnlyCopies(group) > 0) && (
            <p>
              To keep these files, go back and let {name}’s computer finish syncing. If the account is suspended, resume
              it first.
            </p>
          )}
          <ServerLogout plan={plan} />
          <InvitationPreview name={name} plan={plan} />
        </>
      )}
    </ActionDialog>
  );
}

function describeLeaving(name: string, { group_id, new_owner, links, also }: RemovalPlan['groups'][number]): string {
  const group = groupLabel(group_id);
  const outcome =
    new_owner === null
      ? `${name} leaves the group ${group}.`
      : [
          `${personLabel(new_owner)} becomes the owner of ${group}, and can open its files.`,
          ...successorLines(personName(new_owner), also, groupName),
        ].join(' ');
  return `${outcome} ${countSentence(links, 'link', ['stays suspended until the owner resumes it', 'stay suspended until the owner resumes them']) || ''}`;
}
