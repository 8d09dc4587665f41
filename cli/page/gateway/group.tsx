// One group at a gateway: the views that need no folder.
import { useRef } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import { pathOf } from '../../render/paths.ts';
import { useMayWrite } from '../files/edits.tsx';
import { FileManager } from '../files/files.tsx';
import { HistoryView } from '../files/history.tsx';
import { LinksView } from '../files/links.tsx';
import { TrashView } from '../files/trash.tsx';
import { IgnoreRules } from '../folder/folder-settings.tsx';
import { ArchivedLine, ArchivingSetting } from '../people/archiving.tsx';
import { PeopleView } from '../people/people.tsx';
import { groupName } from '../state/names.ts';
import { isGuest } from '../state/operator.ts';
import { currentRoute, downloads, isArchived, isNonMember, manages, requestCounts } from '../state/page-state.ts';
import { SendersLine } from '../transfers/senders-line.tsx';
import { sendPicked, UploadFolderButton, useGroupDrop } from '../transfers/share.tsx';
import { GroupHead, NotMember, Tab } from '../views/group.tsx';
import { Icon } from '../widgets/icons.tsx';
import { ProgressLine } from '../widgets/progress-line.tsx';

export function GatewayGroup({ groupId }: { groupId: Id }) {
  const picker = useRef<HTMLInputElement>(null);
  const [, , tab = 'files', ...names] = currentRoute.value;
  const target = { groupId, directory: names.join('/') };
  const drop = useGroupDrop(target);
  const canEdit = useMayWrite(groupId);
  const pick = () => picker.current!.click();

  if (isNonMember(groupId)) return <NotMember groupId={groupId} />;
  return (
    <section class="group" {...(canEdit && drop.listeners)}>
      <GroupHead groupId={groupId}>
        {canEdit && <UploadFolderButton target={target} />}
        {canEdit && (
          <button type="button" onClick={pick}>
            <Icon name="plus" />
            Upload
          </button>
        )}
        <input
          ref={picker}
          type="file"
          multiple
          hidden
          onChange={({ currentTarget }) => sendPicked(target, currentTarget)}
        />
      </GroupHead>
      {isArchived(groupId) && <ArchivedLine groupId={groupId} hasFiles={false} />}
      <SendersLine groupId={groupId} />
      <nav class="tabs" aria-label={`Views of ${groupName(groupId)}`}>
        <Tab groupId={groupId} name="files" text="Files" here={tab} />
        <Tab groupId={groupId} name="people" text="People" here={tab} count={requestCounts.value.get(groupId)} />
        <Tab groupId={groupId} name="history" text="History" here={tab} />
        <Tab groupId={groupId} name="trash" text="Trash" here={tab} />
        {!isGuest.value && <Tab groupId={groupId} name="links" text="Links" here={tab} />}
        <Tab groupId={groupId} name="settings" text="Settings" here={tab} />
      </nav>
      {tab === 'files' && (
        <FileManager {...target} canEdit={canEdit} mayWrite={canEdit} onShare={canEdit ? pick : null} />
      )}
      {tab === 'people' && <PeopleView groupId={groupId} isManager={manages(groupId)} />}
      {tab === 'history' && <HistoryView groupId={groupId} />}
      {tab === 'trash' && <TrashView groupId={groupId} />}
      {tab === 'links' && <LinksView groupId={groupId} />}
      {tab === 'settings' && (
        <div class="settings">
          <IgnoreRules groupId={groupId} isManager={manages(groupId)} root={null} />
          {manages(groupId) && <ArchivingSetting groupId={groupId} />}
        </div>
      )}
      {drop.isOver && (
        <div class="drop-here">Drop files or a folder to upload them to {target.directory || groupName(groupId)}</div>
      )}
    </section>
  );
}

/**
 * Lists running downloads, by how much the gateway has sent. The browser's own list shows when they are on the disk.
 */
export function RunningDownloads() {
  const running = downloads.value.filter(({ state }) => state === 'downloading');
  if (running.length === 0) return null;
  return (
    <ul class="cards" aria-label="Being downloaded">
      {running.map((row, index) => (
        <li key={index}>
          <Icon name="download" />
          <span class="name">{pathOf(row.file_name) || groupName(row.group_id)}</span>
          <ProgressLine transfer={row} />
        </li>
      ))}
    </ul>
  );
}
