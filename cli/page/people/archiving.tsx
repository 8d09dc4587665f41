// Archiving and reopening a group: the line above an archived group, the setting, and their dialogs.
import type { JSX } from 'preact';
import type { Id } from '../../../codec/ids.ts';
import { archivingWarnings } from '../../../codec/tracker/archiving-text.ts';
import { RequestError, rpc } from '../api/server.ts';
import { free, useOffsiteCopy } from '../files/space.tsx';
import { groupName } from '../state/names.ts';
import { isArchived, refreshGroups } from '../state/page-state.ts';
import { QuietButton } from '../widgets/buttons.tsx';
import { BusyButton } from '../widgets/form.tsx';
import { Icon } from '../widgets/icons.tsx';
import { attempt, showNotice } from '../widgets/notices.tsx';
import { agrees, choose } from '../widgets/question.tsx';

/** Returns the words for archiving (`on`) or reopening a group. */
export function archivingWords(groupId: Id, on: boolean): Record<'action' | 'effect' | 'done', string> {
  return on
    ? {
        action: 'Archive',
        effect:
          'Members can still read and search its files, but nobody can change them until it is reopened. Nothing is deleted.',
        done: `${groupName(groupId)} is archived`,
      }
    : {
        action: 'Reopen',
        effect:
          'Members can change its files again. What they created or edited meanwhile waits for their confirmation.',
        done: `${groupName(groupId)} is open again`,
      };
}

/** Returns what archiving would strand, from its refusal. Any other error is thrown again. */
export function strandedText(error: unknown): string {
  if (!(error instanceof RequestError) || error.code !== 'NEEDS_ATTENTION') throw error;
  return `${error.message}. If you archive the group now, these files are available only from members’ computers.`;
}

/** Archives or reopens a group after a confirmation, and after a second one if the server lacks files. */
export async function setArchived(group_id: Id, on: boolean): Promise<void> {
  const { action, effect, done } = archivingWords(group_id, on);
  const confirm = (text: string, yes: string) => agrees(`${action} ${groupName(group_id)}?`, text, yes);
  if (!(await confirm(effect, action))) return;
  await attempt(async () => {
    const report = await rpc('archive_group', { group_id, on }).catch(
      async (error: unknown) =>
        (await confirm(strandedText(error), 'Archive anyway')) && rpc('archive_group', { group_id, on, force: true }),
    );
    if (!report) return;
    await refreshGroups();
    const warnings = archivingWarnings({ computers: report.computers });
    if (warnings.length === 0) showNotice(`${done}.`);
    else void choose(done, `${warnings.join('.\n')}.`, ['OK']);
  });
}

/** The section of a group's settings in which its owner or an admin archives or reopens it. */
export function ArchivingSetting({ groupId }: { groupId: Id }): JSX.Element {
  const on = !isArchived(groupId);
  const { action, effect } = archivingWords(groupId, on);
  return (
    <section>
      <h2>{action} this group</h2>
      <p class="quiet">{effect}</p>
      <QuietButton text={`${action} group`} onClick={() => setArchived(groupId, on)} />
    </section>
  );
}

/** Says that a group is archived, and offers to free its files if this computer has any. */
export function ArchivedLine({ groupId, hasFiles }: { groupId: Id; hasFiles: boolean }): JSX.Element {
  const freeAll = () => free(groupId, ['']);
  useOffsiteCopy(groupId);
  return (
    <div class="status-line">
      <div class="team-folder decision">
        <Icon name="lock" />
        <span class="name">This group is archived. You can read and search its files, but nobody can change them.</span>
        {hasFiles && <BusyButton class="quiet-button" text="Remove from this computer" onSubmit={freeAll} />}
      </div>
    </div>
  );
}
