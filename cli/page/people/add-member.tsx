// Adds people who have an account to a group: colleagues from the list, accounts by name, or another group's people.

import { useEffect, useState } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import { additionLines } from '../../render/additions.ts';
import { GUEST_ACCESS_TEXT } from '../../render/guests.ts';
import { rpc } from '../api/server.ts';
import { Loading, useRequest } from '../state/live.tsx';
import {
  colleagues,
  groupLabel,
  groupName,
  isGuestPerson,
  personLabel,
  personName,
  refreshNames,
} from '../state/names.ts';
import { manages, refreshGroups } from '../state/page-state.ts';
import { DialogButton, FormDialog } from '../widgets/dialog.tsx';
import { Checkbox, Select, TextField } from '../widgets/fields.tsx';
import { showErrorNotice, showNotice } from '../widgets/notices.tsx';
import { FollowPreview, followedSentence } from './following.tsx';
import { GuestNotice } from './guests.tsx';
import { SourceGroupSelect } from './source-group.tsx';

const ROLES = {
  member: 'Member: uploads and changes files',
  reader: 'Reader: changes nothing',
  admin: 'Admin: also manages people',
} as const;
/** A role that a new member of a group can be given. */
export type Role = keyof typeof ROLES;
const USER_NAMES_PATTERN = '[ ,]*([A-Za-z0-9][A-Za-z0-9._\\-]{0,63}([ ,]+|$))*';

interface AddProps {
  readonly groupId: Id;
  readonly isOwner: boolean;
  readonly memberIds: readonly string[];
  readonly onAdded: () => Promise<void>;
}

export function AddMemberButton(props: AddProps) {
  return <DialogButton text="Add colleague">{(close) => <AddDialog {...props} onClose={close} />}</DialogButton>;
}

function AddDialog({ groupId, isOwner, memberIds, onAdded, onClose }: AddProps & { readonly onClose: () => void }) {
  const [ticked, setTicked] = useState<readonly string[]>([]);
  const [typed, setTyped] = useState('');
  const [from, setFrom] = useState<string | null>(null);
  const [role, setRole] = useState<Role>('member');
  const [follows, setFollows] = useState(false);
  useEffect(() => void refreshNames(), []);

  const others = colleagues.value.map(({ user_id }) => user_id).filter((id) => !memberIds.includes(id));
  others.sort((a, b) => personName(a).localeCompare(personName(b)));
  const user_ids = [...ticked, ...(typed.match(/[^\s,]+/g) ?? [])];
  const hasGuest = user_ids.some(isGuestPerson);
  const toggle = (id: string) =>
    setTicked(ticked.includes(id) ? ticked.filter((other) => other !== id) : [...ticked, id]);

  const mayFollow = isOwner && from !== null && manages(from) && role !== 'admin';
  const following = mayFollow && follows && { group_id: groupId, from, role, except: [] };
  const preview = async () => following && (await rpc('follow_group', { ...following, dry_run: true }));
  const { data: plan, problem } = useRequest(preview, JSON.stringify(following));

  const add = async () => {
    // The names come first, since one of them may be refused.
    const additions = await rpc('add_members', { group_id: groupId, user_ids, from: following ? null : from, role });
    if (following) await rpc('follow_group', { ...following, yes: true });
    const lines = following && user_ids.length === 0 ? [] : additionLines(additions);
    showNotice([...(following ? [followedSentence(following)] : []), ...lines].join(' '));
    // Only the response tells that a typed name is a guest's. This kind of notice stays until it is closed.
    for (const { user_id, guest } of additions.added)
      if (guest && !isGuestPerson(user_id)) showErrorNotice(`${user_id} is a guest. ${GUEST_ACCESS_TEXT}`);
    onClose();
    await Promise.all([onAdded(), refreshGroups(), refreshNames()]);
  };

  return (
    <FormDialog
      title={`Add colleagues to ${groupLabel(groupId)}`}
      action="Add"
      disabled={following !== false && !plan}
      onSubmit={add}
      onClose={onClose}
    >
      {others.length > 0 && (
        <fieldset class="colleagues">
          <legend>Colleagues</legend>
          {others.map((id) => (
            <Checkbox key={id} text={personLabel(id)} checked={ticked.includes(id)} onChange={() => toggle(id)} />
          ))}
        </fieldset>
      )}
      <TextField
        text="User names"
        required={ticked.length === 0 && from === null}
        autocapitalize="none"
        pattern={USER_NAMES_PATTERN}
        title="Type the names with which they log in, separated by commas or spaces."
        value={typed}
        onInput={setTyped}
      />
      <SourceGroupSelect value={from} onChange={setFrom} except={groupId} follows={following !== false} />
      {mayFollow && (
        <Checkbox
          text={`Follow ${groupName(from)}: keep adding and removing people as they join and leave that group`}
          checked={follows}
          onChange={setFollows}
        />
      )}
      <RoleSelect value={role} onChange={setRole} offersAdmin={!hasGuest} />
      {following && (plan ? <FollowPreview following={following} plan={plan} /> : <Loading problem={problem} />)}
      {hasGuest && <GuestNotice groupIds={[groupId]} />}
      <p class="quiet">
        They will be able to open all files and their earlier versions, and will be notified that you added them.
        Somebody without an account needs an invitation.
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
  const options = Object.entries<string>(ROLES).filter(([role]) => role !== 'admin' || offersAdmin || value === role);
  if (offersOwner) options.push(['owner', 'Owner: takes the group over from you']);
  return <Select text="Role" value={value} options={options} onChange={onChange} />;
}
