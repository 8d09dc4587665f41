// Every group, with its size and whether the server has its files.

import { useState } from 'preact/hooks';
import { archivingWarnings } from '../../../codec/tracker/archiving-text.ts';
import { followedText } from '../../../codec/tracker/following-text.ts';
import type { OperatorGroup } from '../../../codec/tracker/operator-rpc.ts';
import { formatSize, plural } from '../../render/numbers.ts';
import { describeStoreProblem } from '../../render/store-problems.ts';
import { rpc } from '../api/server.ts';
import { archivingWords, strandedText } from '../people/archiving.tsx';
import { groupLabel, groupName, personName } from '../state/names.ts';
import { ActionButton, ActionDialog } from './action.tsx';
import { OperatorFollowDialog } from './following.tsx';
import { OwnerDialog } from './memberships.tsx';
import { FilterField, PagedList } from './pages.tsx';

export function GroupsTab() {
  const [typed, setTyped] = useState('');
  const part = typed.trim();
  return (
    <>
      <div class="filters">
        <FilterField text="Find a group" value={typed} onInput={setTyped} />
      </div>
      <PagedList
        query={part}
        load={(after) => rpc('operator_groups', { after, part })}
        rowsOf={(page) => page.groups}
        columns={['Name', 'Owner', 'Members', 'Current files', 'On the server', '']}
        empty={part === '' ? 'There are no groups yet.' : 'No group matches your search.'}
      >
        {(group) => <GroupRow key={group.group_id} group={group} />}
      </PagedList>
    </>
  );
}

function GroupRow({ group }: { group: OperatorGroup }) {
  const { group_id, display_name, owner, members, files, size, stored, on_server, follows = [] } = group;
  const name = groupLabel(group_id);
  const isSafe = stored === 'on' && on_server === 'all' && !group.store_problem;
  return (
    <tr>
      <td title={group_id}>
        {display_name ?? group_id}
        {group.archived && <span class="quiet"> archived</span>}
      </td>
      <td data-label="owned by">{personName(owner)}</td>
      <td class={follows.length > 0 ? undefined : 'brief'}>
        {plural(members, 'member')}
        {follows.map((followed) => (
          <div key={followed.group_id ?? followed.value}>follows {followedText(followed, groupName)}</div>
        ))}
      </td>
      <td class="brief">
        {plural(files, 'file')}, {formatSize(size)}
      </td>
      <td class={isSafe ? undefined : 'is-lacking'}>{describeStoring(group)}</td>
      <td class="buttons">
        {stored === 'waiting' && <ActionButton text="Store" of={name} dialog={<StoreDialog group={group} />} />}
        <ActionButton
          text={group.archived ? 'Reopen' : 'Archive'}
          of={name}
          dialog={<ArchivingDialog group={group} />}
        />
        <ActionButton
          text="Follow"
          of={`a department with ${name}`}
          dialog={<OperatorFollowDialog groupId={group_id} follows={follows} />}
        />
        <ActionButton text="Change owner" of={`of ${name}`} dialog={<OwnerDialog groupId={group_id} owner={owner} />} />
      </td>
    </tr>
  );
}

function describeStoring({ stored, on_server, store_problem }: OperatorGroup): string {
  if (store_problem && store_problem !== 'behind') return `${describeStoreProblem(store_problem).title}.`;
  if (stored === 'on')
    return on_server === 'all'
      ? 'All files stored'
      : `The server lacks ${on_server === 'part' ? 'some of its files' : 'its files'}.`;
  const why =
    stored === 'off'
      ? 'Its owner has turned storing off.'
      : stored === null
        ? 'Not stored: it is not a team group.'
        : 'Not stored yet.';
  return on_server === 'all' || on_server === 'part'
    ? `${why} A member’s folder on the server has ${on_server === 'all' ? 'its' : 'some'} files.`
    : why;
}

function StoreDialog({ group: { group_id, size } }: { group: OperatorGroup }) {
  const run = async (code: { otp?: string }) => {
    const { stored } = await rpc('operator_store', { group_id, ...code });
    if (stored === 'on') return `Storing is turned on for ${groupLabel(group_id)}.`;
    return {
      shown: <p class="loss">The server’s store is not running, so this group is not stored yet. See Health.</p>,
    };
  };
  return (
    <ActionDialog title={`Store ${groupLabel(group_id)}`} action="Store" run={run}>
      <p>
        The server fetches the group’s files ({formatSize(size)}), keeps their earlier versions, and includes them in
        its off-site copy. You do not become a member.
      </p>
    </ActionDialog>
  );
}

function ArchivingDialog({ group: { group_id, archived } }: { group: OperatorGroup }) {
  const { action, effect, done } = archivingWords(group_id, !archived);
  const [stranded, setStranded] = useState<string | null>(null);
  const run = async (code: { otp?: string }) => {
    const request = { group_id, on: !archived, force: stranded !== null, ...code };
    const report = await rpc('operator_archive_group', request).catch((error) => setStranded(strandedText(error)));
    // Without a result, the dialog stays and asks again.
    if (!report) return { shown: null };
    const warnings = archivingWarnings({ computers: report.computers });
    return warnings.length === 0 ? `${done}.` : { shown: <p>{[done, ...warnings].join('. ')}.</p> };
  };
  return (
    <ActionDialog
      key={stranded}
      title={`${action} ${groupLabel(group_id)}`}
      action={stranded ? 'Archive anyway' : action}
      run={run}
    >
      {stranded ? <p class="loss">{stranded}</p> : <p>{effect}</p>}
    </ActionDialog>
  );
}
