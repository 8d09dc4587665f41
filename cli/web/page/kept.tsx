// The groups that this computer keeps, with the progress of each.
import { formatSize, plural } from '../../render/numbers.ts';
import { ConfirmButton } from './dialog.tsx';
import { Icon } from './icons.tsx';
import { useAnswer } from './live.tsx';
import { attempt } from './notices.tsx';
import { ask } from './server.ts';
import { withoutCommands } from './words.ts';

const REFRESH_MS = 3_000;
type Kept = Awaited<ReturnType<typeof ask<'show_kept'>>>['kept'];

export function KeptGroups() {
  const { answer, refresh } = useAnswer('show_kept', {}, REFRESH_MS);
  if (answer === null || answer.kept.length === 0) return null;
  const stop = ({ group_id, directory }: Kept[number]) =>
    attempt(() => endFolder(group_id), `The files stay in ${directory}.`).then(refresh);
  return (
    <>
      <h2>Kept for everybody</h2>
      <ul class="cards">
        {answer.kept.map((group) => (
          <li key={group.group_id}>
            <Icon name={group.state === 'complete' || group.state === 'fetching' ? 'file' : 'warning'} />
            <span class="name">
              {group.group_id}
              <span class="quiet">{sentenceOf(group)}</span>
            </span>
            <ConfirmButton
              action="Stop"
              of={`keeping ${group.group_id}`}
              question={`Stop keeping the files of ${group.group_id}? Those that are here stay, and stay shared.`}
              onYes={() => stop(group)}
            />
          </li>
        ))}
      </ul>
    </>
  );
}

async function endFolder(group_id: string): Promise<void> {
  const { folders } = await ask('list_folders', {});
  const isSynced = folders.some((folder) => folder.group_id === group_id && folder.mode === 'two-way');
  await ask(isSynced ? 'unsync' : 'unkeep', { group_id });
}

function sentenceOf({ files, missing, used, room, state, reason }: Kept[number]): string {
  const size = room === null ? formatSize(used) : `${formatSize(used)} of ${formatSize(room)}`;
  const why = reason === null ? null : withoutCommands(reason);
  const rest = state === 'fetching' ? `, ${missing} to come` : why === null ? '' : ` · ${why}`;
  return `${plural(files, 'file')}, ${size}${rest}`;
}
