// The menu of the user's groups whose people a dialog can add.
import { groupLabel } from '../state/names.ts';
import { ownGroups } from '../state/page-state.ts';
import { Select } from '../widgets/fields.tsx';

interface SourceProps {
  readonly value: string | null;
  readonly onChange: (groupId: string | null) => void;
  /** The group that gets the people. */
  readonly except?: string;
  /** Whether the group is followed, and not copied once. */
  readonly follows?: boolean;
}

export function SourceGroupSelect({ value, onChange, except, follows = false }: SourceProps) {
  const own = ownGroups.value?.filter(({ group_id }) => group_id !== except) ?? [];
  if (own.length === 0) return null;
  const options = own.map(({ group_id }) => [group_id, groupLabel(group_id)] as const);
  return (
    <>
      <Select
        text="Everybody from"
        value={value ?? ''}
        options={[['', 'No other group'], ...options]}
        onChange={(id) => onChange(id || null)}
      />
      {value !== null && (
        <p class="quiet">
          That group’s readers become readers here too. Its guests{follows ? '' : ', and suspended or lapsed accounts,'}{' '}
          are left out.
        </p>
      )}
    </>
  );
}
