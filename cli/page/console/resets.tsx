// The dialogs for a forgotten password and a lost phone. Their secrets are shown once.

import type { Id } from '../../../codec/ids.ts';
import { rpc } from '../api/server.ts';
import { personLabel, personName } from '../state/names.ts';
import { ownSignOn } from '../state/sign-on.ts';
import { Effects } from '../widgets/effects.tsx';
import { ReadOnlyField } from '../widgets/fields.tsx';
import { ShownSecret } from '../widgets/shown-secret.tsx';
import { formatWhen } from '../widgets/when.ts';
import { ActionDialog } from './action.tsx';
import { countSentence, logoutLine, ServerLogout } from './effects.tsx';

/** Previews a reset as a suspension, which logs out the same computers. */
const previewLogout = (id: Id) => rpc('operator_suspend', { user_id: id, dry_run: true });

export function ResetPasswordDialog({ id }: { id: Id }) {
  const name = personName(id);
  return (
    <ActionDialog
      title={`Reset the password of ${personLabel(id)}`}
      action="Reset password"
      preview={() => previewLogout(id)}
      run={async (code, plan) => {
        const made = await rpc('operator_reset_password', { user_id: id, yes: plan.logs_out_server, ...code });
        const shown = (
          <>
            <p>
              Tell {name} this password, in person or by phone. It is not shown again. They log in as {id} within a
              week, and then choose their own.
            </p>
            <ReadOnlyField text="New password" class="hash" value={made.password ?? ''} />
            <Effects
              lines={[
                countSentence(made.suspended_links ?? 0, 'link', [
                  'is suspended until they resume it',
                  'are suspended until they resume them',
                ]),
                made.unlinked === true && 'The account is no longer linked to the sign-on provider.',
                made.link_by !== undefined &&
                  `They must link the account to the sign-on provider by ${formatWhen(made.link_by)}. Otherwise it lapses, and its logins and links pause.`,
              ]}
            />
            {made.login_code !== undefined && <LoginCode id={id} code={made.url ?? made.login_code} />}
          </>
        );
        return { shown };
      }}
    >
      {(plan) => (
        <>
          <p>
            You get a new password for {name}, and the old one stops working. Their folders sync again once they have
            logged in.
          </p>
          <Effects
            lines={[
              logoutLine(plan.computers),
              countSentence(plan.app_passwords, 'app password', ['ends', 'end']),
              countSentence(plan.invitations, 'invitation', ['ends', 'end']),
              plan.suspended_links > 0 &&
                'Their links are suspended if those show later changes or take uploads. They can resume each link afterwards.',
              ownSignOn.value !== null &&
                'If the account is linked to the sign-on provider, the reset unlinks it. Any lapse ends too. The new password works even if the provider refuses this person.',
            ]}
          />
          <ServerLogout plan={plan} />
        </>
      )}
    </ActionDialog>
  );
}

/** The operator's dialog that revokes a user's authenticator app and issues a login code. */
export function ResetAppDialog({ id }: { id: Id }) {
  return (
    <ActionDialog
      title={`Reset the second factor of ${personLabel(id)}`}
      action="Reset"
      preview={() => previewLogout(id)}
      run={async (code, plan) => {
        const made = await rpc('operator_reset_second_factor', { user_id: id, yes: plan.logs_out_server, ...code });
        return { shown: <LoginCode id={id} code={made.url ?? made.login_code} /> };
      }}
    >
      {(plan) => (
        <>
          <p>
            {personName(id)}’s authenticator app and recovery codes stop working. You get a login code for them. First
            make sure that the request really comes from them.
          </p>
          <Effects lines={[logoutLine(plan.computers), 'Their app passwords end. Their password does not change.']} />
          <ServerLogout plan={plan} />
        </>
      )}
    </ActionDialog>
  );
}

/** The operator's dialog that issues a login code, and changes nothing else. */
export function LoginCodeDialog({ id }: { id: Id }) {
  return (
    <ActionDialog
      title={`Login code for ${personLabel(id)}`}
      action="Make login code"
      run={async (code) => {
        const made = await rpc('operator_login_code', { user_id: id, ...code });
        return { shown: <LoginCode id={id} code={made.url ?? made.login_code} /> };
      }}
    >
      <p>
        {personName(id)} can then log in once without an authenticator app. Their password and their other logins stay.
        First make sure that the request really comes from them. If they have lost the app and its recovery codes,
        choose Reset second factor instead: a login code cannot replace an app.
      </p>
    </ActionDialog>
  );
}

/** Shows a login code to pass on. @param code its URL at the gateway, if there is one. */
export function LoginCode({ id, code }: { id: Id; code: string }) {
  return (
    <>
      <p>
        Send {personName(id)} this login code. It works once, together with their password
        {ownSignOn.value && ' or sign-on'}, and expires in a day. If they have no authenticator app, they should then
        set one up.
      </p>
      <ShownSecret what="code" label="Login code" text={code} />
    </>
  );
}
