// The field for a display name, and the dialog that changes the user's own or a group's.
import { useState } from 'preact/hooks';
import { displayNameProblem, tidyDisplayName } from '../../../codec/text/display-name.ts';
import { ask } from '../api/server.ts';
import { displayNameOfGroup, displayNameOfPerson, refreshNames } from '../state/names.ts';
import { refreshGroups, userId } from '../state/store.ts';
import { DialogButton, FormDialog } from '../widgets/dialog.tsx';
import { attempt } from '../widgets/notices.tsx';

interface FieldProps {
  readonly value: string;
  readonly onInput: (typed: string) => void;
  readonly placeholder: string;
  readonly required?: boolean;
}

/** The browser shows why a name is refused. */
export function DisplayNameField({ onInput, ...more }: FieldProps) {
  const take = (input: HTMLInputElement) => {
    const name = tidyDisplayName(input.value);
    input.setCustomValidity(name === '' && !more.required ? '' : (displayNameProblem(name) ?? ''));
    onInput(input.value);
  };
  return (
    <label>
      Name
      <input {...more} autofocus autocomplete="off" onInput={({ currentTarget }) => take(currentTarget)} />
    </label>
  );
}

export function OwnNameButton() {
  const id = userId.value ?? '';
  const name = displayNameOfPerson(id);
  return (
    <DialogButton text={name === null ? 'Add your name' : 'Change name'}>
      {(close) => <NameDialog of={{ kind: 'user', id }} name={name} onClose={close} />}
    </DialogButton>
  );
}

export function GroupNameButton({ groupId }: { groupId: string }) {
  return (
    <DialogButton text="Rename group">
      {(close) => <NameDialog of={{ kind: 'group', id: groupId }} name={displayNameOfGroup(groupId)} onClose={close} />}
    </DialogButton>
  );
}

interface NameDialogProps {
  readonly of: { readonly kind: 'user' | 'group'; readonly id: string };
  readonly name: string | null;
  readonly onClose: () => void;
}

function NameDialog({ of, name, onClose }: NameDialogProps) {
  const [typed, setTyped] = useState(name ?? '');
  const isOwn = of.kind === 'user';
  const save = async () => {
    const display_name = tidyDisplayName(typed) || null;
    if (!(await attempt(() => ask('set_display_name', { of, display_name })))) return;
    await (isOwn ? refreshNames() : refreshGroups());
    onClose();
  };
  return (
    <FormDialog title={isOwn ? 'Your name' : `The name of ${of.id}`} action="Save" onSubmit={save} onClose={onClose}>
      <DisplayNameField value={typed} onInput={setTyped} placeholder={isOwn ? 'First and last name' : of.id} />
      <p class="quiet">
        {isOwn
          ? `Your colleagues see this name. You still log in as ${of.id}.`
          : `Its id stays ${of.id}. Folders and links that exist keep their names.`}
      </p>
    </FormDialog>
  );
}
