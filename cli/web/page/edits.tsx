// The setting for who may change a group's files: their publishers, or every member.
import { useAnswer } from './live.tsx';
import { attempt } from './notices.tsx';
import { ask } from './server.ts';
import { groups, userId } from './store.ts';

const REFRESH_MS = 5_000;

/** @returns whether the user may replace, restore and remove this publisher's files. */
export function useMayChange(groupId: string): (publisher: string | null | undefined) => boolean {
  const { answer } = useAnswer('list_members', { group_id: groupId }, REFRESH_MS);
  const isOwner = groups.value?.some(({ group_id, standing }) => group_id === groupId && standing === 'owner');
  if (answer?.members.some(({ user_id, role }) => user_id === userId.value && role === 'reader')) return () => false;
  return (publisher) => isOwner === true || answer?.everyone_edits === true || publisher === userId.value;
}

interface EditsProps {
  readonly groupId: string;
  readonly isOwner: boolean;
  readonly everyone: boolean;
  readonly onChanged: () => Promise<void>;
}

export function Edits({ groupId, isOwner, everyone, onChanged }: EditsProps) {
  if (!isOwner) return everyone ? <p class="quiet">Every member may edit, rename and remove files.</p> : null;
  const change = (next: boolean) =>
    attempt(
      () => ask('allow_edits', { group_id: groupId, everyone: next }),
      next ? 'Every member may change files now.' : 'Only you and who shared a file may change it now.',
    ).then(onChanged);
  return (
    <label class="check">
      <input type="checkbox" checked={everyone} onChange={({ currentTarget }) => change(currentTarget.checked)} />
      Every member may edit, rename and remove files
    </label>
  );
}
