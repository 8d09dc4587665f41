// Adds somebody who has an account to a group: a colleague from the list, or any account by its user name.
import { useEffect, useState } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import { GUEST_ACCESS_TEXT } from '../../render/guests.ts';
import { rpc } from '../api/server.ts';
import { colleagues, groupLabel, isGuestPerson, personLabel, personName, refreshNames } from '../state/names.ts';
import { refreshGroups } from '../state/page-state.ts';
import { DialogButton, FormDialog } from '../widgets/dialog.tsx';
import { NameField } from '../widgets/name-field.tsx';
import { attempt, showErrorNotice } from '../widgets/notices.tsx';
import { GuestNotice } from './guests.tsx';

const ROLES = {
  member: 'Member: uploads and changes files',
  reader: 'Reader: changes nothing',
  admin: 'Admin: also manages people',
} as const;
/** A role that a new member of a group can be given. */
export type Role = keyof typeof ROLES;
/** The value of the "Somebody else" option, which cannot be an id. */
const SOMEBODY_ELSE = '*';

interface AddProps {
  readonly groupId: Id;
  readonly memberIds: readonly string[];
  readonly onAdded: () => Promise<void>;
}

export function AddMemberButton(props: AddProps) {
  return <DialogButton text="Add colleague">{(close) => <AddDialog {...props} onClose={close} />}</DialogButton>;
}

function AddDialog({ groupId, memberIds, onAdded, onClose }: AddProps & { readonly onClose: () => void }) {
  const [chosen, setChosen] = useState('');
  const [typed, setTyped] = useState('');
  const [role, setRole] = useState<Role>('member');
  useEffect(() => void refreshNames(), []);

  const others = colleagues.value.map(({ user_id }) => user_id).filter((id) => !memberIds.includes(id));
  others.sort((a, b) => personName(a).localeCompare(personName(b)));
  const isTyping = others.length === 0 || chosen === SOMEBODY_ELSE;
  const user_id = isTyping ? typed : chosen;
  const isGuest = isGuestPerson(user_id);

  const add = async () => {
    const done = `Added ${personLabel(user_id)}.`;
    const send = async () => {
      const { guest } = await rpc('add_member', { group_id: groupId, user_id, role });
      // Only the response tells that a typed name is a guest's. This kind of notice stays until it is closed.
      if (guest && !isGuest) showErrorNotice(`${user_id} is a guest. ${GUEST_ACCESS_TEXT}`);
    };
    if (!(await attempt(send, done))) return;
    onClose();
    await Promise.all([onAdded(), refreshGroups(), refreshNames()]);
  };

  const type = (id: Id) => {
    setTyped(id);
    setChosen(SOMEBODY_ELSE);
  };

  return (
    <FormDialog title={`Add a colleague to ${groupLabel(groupId)}`} action="Add" onSubmit={add} onClose={onClose}>
      {others.length > 0 && (
        <label>
          Colleague
          <select required value={chosen} onChange={({ currentTarget }) => setChosen(currentTarget.value)}>
            <option value="">Choose …</option>
            {others.map((id) => (
              <option key={id} value={id}>
                {personLabel(id)}
              </option>
            ))}
            <option value={SOMEBODY_ELSE}>Somebody else …</option>
          </select>
        </label>
      )}
      {isTyping && <NameField text="User name" value={typed} onInput={type} />}
      <RoleSelect value={role} onChange={setRole} offersAdmin={!isGuest} />
      {isGuest && <GuestNotice groupIds={[groupId]} />}
      <p class="quiet">
        {user_id ? personLabel(user_id) : 'They'} will be able to open all files and their earlier versions, and will be
        notified that you added them. Somebody without an account needs an invitation.
      </p>
    </FormDialog>
  );
}

interface RoleSelectProps<R> {
  readonly value: R;
  readonly onChange: (role: R) => void;
  readonly offersOwner?: boolean;
  readonly offersAdmin: boolean;
}

/** The menu of roles, for every dialog that gives or changes one. */
export function RoleSelect<R extends Role | 'owner'>({
  value,
  onChange,
  offersOwner,
  offersAdmin,
}: RoleSelectProps<R>) {
  return (
    <label>
      Role
      <select value={value} onChange={({ currentTarget }) => onChange(currentTarget.value as R)}>
        {Object.entries(ROLES)
          .filter(([role]) => role !== 'admin' || offersAdmin || value === role)
          .map(([role, text]) => (
            <option key={role} value={role}>
              {text}
            </option>
          ))}
        {offersOwner && <option value="owner">Owner: takes the group over from you</option>}
      </select>
    </label>
  );
}
