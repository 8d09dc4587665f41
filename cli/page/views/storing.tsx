// The line that shows whether the server stores a team group, and the owner's switch.
import { useState } from 'preact/hooks';
import { storeFilesSentence } from '../../../codec/tracker/loss-text.ts';
import type { GroupStoreStatus } from '../../../codec/tracker/store-api.ts';
import { describeStoreProblem } from '../../render/store-problems.ts';
import { RequestError, rpc } from '../api/server.ts';
import { LossList } from '../state/last-copies.tsx';
import { useQuery } from '../state/live.tsx';
import { groupName, personName } from '../state/names.ts';
import { type Group, refreshGroups } from '../state/page-state.ts';
import { Button, QuietButton } from '../widgets/buttons.tsx';
import { ConfirmButton, Dialog } from '../widgets/dialog.tsx';
import { attempt } from '../widgets/notices.tsx';

const PREVIEW_MS = 10_000;

const MEANING: Readonly<Record<GroupStoreStatus, string>> = {
  on: 'The server keeps a copy of the files and their earlier versions, as long as its disk has room. They are available even when all other computers are off. If the server has an off-site copy, it includes them.',
  off: 'The owner has turned storing off. A file is available only while a member’s computer that has it is on, and it is gone if all of those computers are lost.',
  waiting:
    'Whoever runs the server can change that. Until then, a file is available only while a member’s computer that has it is on, and it is gone if all of those computers are lost.',
};

/** A button that shows whether the server stores a copy of the group. */
export function StoringLine({ group, onClick }: { group: Group; onClick: () => void }) {
  if (group.stored === undefined) return null;
  const problem = group.store_problem && describeStoreProblem(group.store_problem);
  const isStored = group.stored === 'on' && !problem;
  return (
    <Button
      class={isStored ? 'link storing' : 'link storing is-missing'}
      icon={isStored ? 'cloud' : 'warning'}
      text={isStored ? 'Stored on the server' : (problem?.title ?? 'Not stored on the server')}
      onClick={onClick}
    />
  );
}

function describeStoring({ stored = 'waiting', store_problem }: Group): string {
  if (store_problem) return `Storing is turned on. ${describeStoreProblem(store_problem).text}`;
  return `The server ${stored === 'on' ? 'stores' : 'does not store'} this group. ${MEANING[stored] ?? MEANING.waiting}`;
}

/** The dialog in which the owner turns the server's copy of a group on or off. */
export function StoringDialog({ group, onClose }: { group: Group; onClose: () => void }) {
  const { group_id, stored = 'waiting' } = group;
  /** The refusal that names the files that are at risk without the server. */
  const [onlyCopies, setOnlyCopies] = useState<string | null>(null);
  const canTurnOff = stored === 'on' && group.standing === 'owner';
  const { data: preview } = useQuery('plan_store_off', canTurnOff ? { group_id } : null, PREVIEW_MS);
  const { data: about, refresh } = useQuery('list_members', { group_id }, PREVIEW_MS);
  const deleteLeftover = () =>
    attempt(() => rpc('delete_leftover', { group_id }), 'The server will delete its old copy.').then(refresh);
  const change = (on: boolean, force = false) =>
    attempt(async () => {
      try {
        const now = await rpc('store_group', { group_id, on, force });
        await refreshGroups();
        if (now.stored !== 'waiting') return onClose();
        throw new RequestError({
          code: 'WAITING',
          message: 'The server cannot store this group yet',
          suggestion: 'Ask whoever runs it.',
        });
      } catch (error) {
        if (!(error instanceof RequestError) || error.code !== 'NEEDS_ATTENTION') throw error;
        setOnlyCopies(error.message);
      }
    });

  return (
    <Dialog title={`Storing ${groupName(group_id)}`} onClose={onClose}>
      <p>{describeStoring(group)}</p>
      {group.standing !== 'owner' ? (
        <p class="quiet">Only the owner, {personName(group.owner)}, can turn storing on or off.</p>
      ) : (
        <>
          {stored === 'on' && (
            <p>
              If you turn it off, the server keeps its copy until you delete it here, but members cannot get files from
              it.
            </p>
          )}
          {(preview?.only_copies || preview?.losses) && <p>Turning it off now has these consequences:</p>}
          {preview && <LossList preview={preview} sentence={storeFilesSentence} />}
          {onlyCopies !== null && (
            <p class="problem" role="alert">
              {onlyCopies}. If you turn storing off now, members may lose these files. To keep them, first let another
              computer fetch them.
            </p>
          )}
          {about?.was_stored && (
            <p>
              The server still has an old copy of this group. Files that you delete for good stay in that copy.{' '}
              <ConfirmButton
                action="Delete"
                of="the server’s old copy"
                question="It may have the only earlier versions of files, and the only copies of files in the Trash. It is deleted only if computers that are on now have every current file and snapshot. This cannot be undone."
                onYes={deleteLeftover}
              />
            </p>
          )}
          <footer>
            {stored !== 'off' && onlyCopies === null && (
              <QuietButton
                text={stored === 'on' ? 'Turn off' : 'Keep it off the server'}
                onClick={() => change(false)}
              />
            )}
            {onlyCopies !== null && (
              <>
                <Button class="danger-button" text="Turn off anyway" onClick={() => change(false, true)} />
                <QuietButton text="Go back" onClick={onClose} />
              </>
            )}
            {stored !== 'on' && <Button text="Store it" onClick={() => change(true)} />}
          </footer>
        </>
      )}
    </Dialog>
  );
}
