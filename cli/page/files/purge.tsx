// Purging a row of the Trash. The button appears only once the dialog has shown what is deleted and what stays.
import { Fragment } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { TrashRow } from '../../../codec/control/browse-api.ts';
import type { PurgeResult } from '../../../codec/control/purge-api.ts';
import type { Id } from '../../../codec/ids.ts';
import { listWithRest } from '../../render/lists.ts';
import { plural } from '../../render/numbers.ts';
import { describeItemVersion } from '../../render/purges.ts';
import { isGateway, post, type RequestError, rpc } from '../api/server.ts';
import { FreshSession } from '../state/fresh-session.tsx';
import { Loading } from '../state/live.tsx';
import { groupName, personName } from '../state/names.ts';
import { isLinked, refreshSignOn } from '../state/sign-on.ts';
import { Dialog } from '../widgets/dialog.tsx';
import { Effects } from '../widgets/effects.tsx';
import { Checkbox } from '../widgets/fields.tsx';
import { FooterForm } from '../widgets/form.tsx';
import { attempt, showErrorNotice, showNotice } from '../widgets/notices.tsx';
import { PasswordField } from '../widgets/passwords.tsx';

const LISTED_MAX = 5;
/** Only a gateway asks who is at the page. */
export const Confirmed = isGateway ? FreshSession : Fragment;

interface Plan extends PurgeResult {
  /** The ignore rule that keeps the files in members' folders. */
  readonly rule: string | null;
}

interface PurgeProps {
  readonly groupId: Id;
  readonly row: TrashRow;
  readonly onClose: () => void;
  readonly onPurged: () => Promise<void>;
}

/** Previews and confirms the permanent deletion of an item in the Trash. */
export function PurgeDialog({ groupId, row, onClose, onPurged }: PurgeProps) {
  const { path } = row;
  const [plan, setPlan] = useState<Plan | null>(null);
  const [problem, setProblem] = useState<RequestError | null>(null);
  const [hasChanged, setHasChanged] = useState(false);
  const [password, setPassword] = useState('');
  const [withItem, setWithItem] = useState(false);
  const asksPassword = isGateway && !isLinked.value;

  const preview = async (): Promise<Plan | null> => {
    const found = (await planOf(groupId, row, withItem).catch(setProblem)) ?? null;
    setPlan(found);
    return found;
  };
  useEffect(() => void preview(), [withItem]);

  const confirm = async () => {
    // The dialog may have been open for long, and more may have been deleted under this name.
    const now = await preview();
    const isAsShown = now !== null && amountOf(now) === amountOf(plan!);
    setHasChanged(!isAsShown);
    if (!isAsShown) return;

    const params = { group_id: groupId, path, with_item: withItem, ...(asksPassword && { password }) };
    let isComplete = false;
    const purge = async () => {
      isComplete = (await post<PurgeResult>('/ask/purge', params)).is_complete;
    };
    if (!(await attempt(purge))) return await refreshSignOn();
    await onPurged();
    onClose();
    if (isComplete) showNotice(`Deleted ${path} for good.`);
    else showErrorNotice(`${path} is not gone for good. ${managedCopiesOf(now).join(' ')}`);
  };

  return (
    <Dialog title={`Delete ${path} for good`} onClose={onClose}>
      {plan === null ? (
        <Refusal path={path} problem={problem} />
      ) : (
        <Confirmed>
          <FooterForm class="purge" action="Delete for good" isDanger onSubmit={confirm} onBack={onClose}>
            {hasChanged && (
              <p role="alert">The Trash has changed, so nothing was deleted yet. Check the numbers again.</p>
            )}
            <p class="loss">
              <b>
                This destroys {amountOf(plan)} in {groupName(groupId)}, and cannot be undone.
              </b>{' '}
              {row.is_directory
                ? 'That includes files that were deleted from this folder earlier.'
                : 'That includes anything that was deleted under this name earlier.'}{' '}
              Links to it stop working.
            </p>
            {plan.item_versions.some(({ stays }) => !stays) && (
              <p>
                This also deletes: {someOf(plan.item_versions.filter(({ stays }) => !stays).map(describeItemVersion))}.
              </p>
            )}
            <h3>What stays</h3>
            <Effects lines={remainsOf(plan)} />
            <WithItemChoice versions={plan.item_versions} checked={withItem} onChange={setWithItem} />
            {asksPassword && <PasswordField text="Your password" value={password} onInput={setPassword} />}
          </FooterForm>
        </Confirmed>
      )}
    </Dialog>
  );
}

interface WithItemProps {
  readonly versions: PurgeResult['item_versions'];
  readonly checked: boolean;
  readonly onChange: (checked: boolean) => void;
}

/** Offers to purge the items' versions that stay by default, if there are any. */
export function WithItemChoice({ versions, ...checkbox }: WithItemProps) {
  if (versions.every(({ obstacle }) => obstacle === null || obstacle === 'snapshot')) return null;
  return <Checkbox text="Delete those earlier versions too, with every file in them" {...checkbox} />;
}

function Refusal({ path, problem }: { path: string; problem: RequestError | null }) {
  if (problem?.code === 'FILE_EXISTS') {
    return (
      <p class="problem" role="alert">
        The group has a file or folder named {path} again, so nothing was deleted. Only a name that is no longer in use
        can be deleted for good.
      </p>
    );
  }
  if (problem?.code !== 'SNAPSHOT_EXISTS') return <Loading problem={problem} />;
  return (
    <p class="problem" role="alert">
      {problem.message}. First delete every snapshot that contains it, under History.
    </p>
  );
}

async function planOf(group_id: Id, { path, is_directory }: TrashRow, with_item: boolean): Promise<Plan> {
  const [purged, { rule }] = await Promise.all([
    rpc('preview_purge', { group_id, path, with_item }),
    // A rule for directories matches only a path below a directory that no longer exists.
    rpc('explain_ignore', { group_id, path: is_directory ? `${path}/-` : path }),
  ]);
  return { ...purged, rule };
}

function amountOf({ files, versions }: PurgeResult): string {
  if (files === 0) return 'an empty folder';
  return versions > 0 ? `${plural(files, 'file')} with ${plural(versions, 'version')}` : plural(files, 'file');
}

/** Describes the copies that make a purge incomplete. */
export function managedCopiesOf({
  item_versions,
  has_leftover,
}: Pick<PurgeResult, 'item_versions' | 'has_leftover'>): string[] {
  const staying = item_versions.filter(({ stays }) => stays).map(describeItemVersion);
  const lines: string[] = [];
  if (staying.length > 0) lines.push(`Members can still read it in: ${someOf(staying)}.`);
  if (has_leftover)
    lines.push('The server has an old copy of this group. Delete that where you turn storing on or off.');
  return lines;
}

function remainsOf(plan: Plan): (string | false)[] {
  const { kept, waiting, rule } = plan;
  const twins = kept.map(({ used_by, current }) => (current ? used_by : `an earlier or deleted version of ${used_by}`));
  return [
    twins.length > 0 && `The same content under another name: ${someOf(twins)}.`,
    ...managedCopiesOf(plan),
    rule !== null && `Copies in members’ folders, because the rule ${rule} ignores them.`,
    waiting.length > 0 && `Copies on these computers, until they sync again: ${computersOf(waiting)}.`,
    'Copies that people have downloaded or saved elsewhere, and those of former members.',
    'Backups and the server’s off-site copies, until they expire.',
    'Its name, in the server’s records. Members can still look it up.',
  ];
}

export function computersOf(computers: PurgeResult['waiting']): string {
  return someOf(computers.map(({ user_id, name }) => `${personName(user_id)}’s ${name || 'computer'}`));
}

export function someOf(all: readonly string[]): string {
  const names = [...new Set(all)];
  return listWithRest(names.slice(0, LISTED_MAX), names.length);
}
