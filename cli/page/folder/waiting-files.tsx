// The files that wait for their user's decision, each with "Publish" and "Keep private".
import { useState } from 'preact/hooks';
import type { WaitingEntry } from '../../../codec/control/folder-api.ts';
import { anchoredRule } from '../../render/ignore-rules.ts';
import { rpc } from '../api/server.ts';
import { Loading, useRequest } from '../state/live.tsx';
import { groupName } from '../state/names.ts';
import { Banner } from '../widgets/banners.tsx';
import { Button, QuietButton, TextButton } from '../widgets/buttons.tsx';
import { ConfirmButton, Dialog, DialogButton } from '../widgets/dialog.tsx';
import { Icon } from '../widgets/icons.tsx';
import { attempt } from '../widgets/notices.tsx';

const SHOWN_AT_FIRST = 5;
const CAUSES: Readonly<Record<WaitingEntry['cause'], string>> = {
  uncovered: 'An ignore rule used to keep it private, but no longer covers it.',
  unapplied: 'It may be private: a .gitignore file for its folder could not be applied.',
  purged: 'It may be a copy of a file that was deleted from the group for good.',
  meanwhile: 'It was created or edited while you or this computer had no access, or while the group was archived.',
  moved:
    'You moved it into another group’s folder, where you may not publish it. Get it back, or delete it here for everybody.',
  moved_in:
    'You moved it here from another group’s folder, perhaps by mistake. It could not be published here at that time.',
};

interface Props {
  readonly groupId: string;
  readonly waiting: readonly WaitingEntry[];
  readonly onChanged: () => Promise<void>;
}

/** Lists the files that stay unpublished until the user chooses "Publish" or "Keep private". */
export function WaitingFiles({ groupId: group_id, waiting, onChanged }: Props) {
  const [showsAll, setShowsAll] = useState(false);
  const shown = showsAll ? waiting : waiting.slice(0, SHOWN_AT_FIRST);

  const publish = (entry: WaitingEntry) =>
    attempt(() => rpc('guard', { group_id, action: 'confirm', only_waiting: [entry] })).then(onChanged);
  const promptOf = ({ path, cause }: WaitingEntry) =>
    cause === 'moved'
      ? { action: 'Delete', question: `Delete ${path} for everybody in ${groupName(group_id)}?` }
      : { action: 'Publish', question: `Send ${path} to everybody in ${groupName(group_id)}?` };
  const movedCount = waiting.filter(({ cause }) => cause === 'moved').length;
  const getBack = (entry: WaitingEntry) =>
    attempt(() => rpc('guard', { group_id, action: 'undo', only_waiting: [entry] })).then(onChanged);
  const keep = ({ path }: WaitingEntry) =>
    attempt(
      () => rpc('ignore', { group_id, add: [anchoredRule(path)], remove: [], local: true }),
      `${path} stays on this computer. You can change that in Settings.`,
    ).then(onChanged);

  return (
    <>
      {shown.map((entry) => (
        <Banner
          key={entry.path}
          class="team-folder decision"
          urgency="warning"
          summary={`${entry.path} waits for your decision`}
        >
          <Icon name="lock" />
          <span class="name">
            <b>{entry.path}</b>
            <span class="quiet">
              {entry.from && entry.cause === 'uncovered'
                ? `It was private in ${groupName(entry.from)}.`
                : CAUSES[entry.cause]}
            </span>
          </span>
          <ConfirmButton {...promptOf(entry)} of={entry.path} onYes={() => publish(entry)} />
          {entry.cause === 'moved' ? (
            <Button text={movedCount > 1 ? 'Get them all back' : 'Get it back'} onClick={() => getBack(entry)} />
          ) : (
            <Button text="Keep private" label={`Keep private: ${entry.path}`} onClick={() => keep(entry)} />
          )}
        </Banner>
      ))}
      {waiting.length - movedCount > 1 && (
        <Banner class="team-folder decision" urgency="info" summary="Files wait for your decision" count={0}>
          <DialogButton text="Publish all">
            {(close) => <PublishAllDialog groupId={group_id} onChanged={onChanged} onClose={close} />}
          </DialogButton>
        </Banner>
      )}
      {shown.length < waiting.length && (
        <Banner
          class="team-folder decision"
          urgency="info"
          summary="More files wait"
          count={waiting.length - shown.length}
        >
          <TextButton text={`Show ${waiting.length - shown.length} more`} onClick={() => setShowsAll(true)} />
        </Banner>
      )}
    </>
  );
}

/** Asks about all waiting files. It reads their list once, so the answer covers no file that begins to wait later. */
function PublishAllDialog({ groupId: group_id, onChanged, onClose }: Omit<Props, 'waiting'> & { onClose: () => void }) {
  const { data, problem } = useRequest((signal) => rpc('preview_confirm', { group_id }, { signal }));
  // A deletion needs an answer of its own. Those are listed first, so none is among the entries beyond the list.
  const files = data?.waiting.filter(({ cause }) => cause !== 'moved') ?? [];
  const more = files.length === data?.waiting.length ? data.more : 0;
  const publish = () => {
    const named = more > 0 ? { paths: [''], listed: data!.digest } : { only_waiting: files };
    onClose();
    return attempt(() => rpc('guard', { group_id, action: 'confirm', ...named })).then(onChanged);
  };

  return (
    <Dialog title="Publish all" onClose={onClose}>
      <p>Send all waiting files to everybody in {groupName(group_id)}?</p>
      {data === null && <Loading problem={problem} />}
      <ul>
        {files.map(({ path }) => (
          <li key={path}>{path}</li>
        ))}
        {more > 0 && <li>and {more} more</li>}
      </ul>
      <footer>
        <QuietButton text="Go back" onClick={onClose} />
        <Button class="danger-button" text="Publish all" disabled={files.length === 0} onClick={publish} />
      </footer>
    </Dialog>
  );
}
