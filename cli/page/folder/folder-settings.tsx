// A synced folder's settings: which directories this computer holds, and the ignore rules.
import { useState } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import { lossLines } from '../../../codec/tracker/loss-text.ts';
import {
  type Consent,
  consentTo,
  matchesText,
  noMatchText,
  normalizeRuleSeparators,
  OTHERS_WAIT,
  uncoveringLines,
} from '../../render/ignore-rules.ts';
import { formatSize, plural } from '../../render/numbers.ts';
import { isGateway, rpc } from '../api/server.ts';
import { free, pin } from '../files/space.tsx';
import { LastCopies } from '../state/last-copies.tsx';
import { Loading, useQuery } from '../state/live.tsx';
import { groupName } from '../state/names.ts';
import { manages } from '../state/page-state.ts';
import { shortPath } from '../transfers/fetching.ts';
import { QuietButton, SubmitButton } from '../widgets/buttons.tsx';
import { ConfirmButton } from '../widgets/dialog.tsx';
import { Checkbox, Input } from '../widgets/fields.tsx';
import { attempt } from '../widgets/notices.tsx';
import { agrees } from '../widgets/question.tsx';
import { useSubmit } from '../widgets/submit.ts';
import { DriveSettings } from './drive.tsx';
import { SelectionTree } from './selection-tree.tsx';
import type { SyncedFolder } from './team-folder.tsx';

const REFRESH_MS = 10_000;
const GATEWAY_WARNING =
  "Every member's computer will publish new files that match, and temporary files, without asking.";

type RuleChange = { group_id: Id; add: string[]; remove: string[]; local: boolean };

export interface SettingsProps {
  readonly groupId: Id;
  /** The group's two-way folder on this computer, if it has one. */
  readonly folder?: SyncedFolder | null;
  readonly onChanged?: () => Promise<void>;
  /** Further sections. */
  readonly children: preact.ComponentChildren;
}

export function FolderSettings({ groupId, folder, onChanged, children }: SettingsProps) {
  const select = async (path: string, isOn: boolean) => {
    await (isOn ? pin : free)(groupId, [path]);
    await onChanged?.();
  };

  return (
    <div class="settings">
      {folder && (
        <section>
          <h2>Folders on this computer</h2>
          <p class="quiet">Untick a folder to remove it from this computer. It stays in the group.</p>
          <SelectionTree groupId={groupId} directory="" selection={folder} onSelect={select} />
        </section>
      )}
      {folder && onChanged && !isGateway && <DriveSettings folder={folder} onChanged={onChanged} />}
      {folder && <VersionArchive folder={folder} />}
      <IgnoreRules groupId={groupId} root={folder?.path ?? null} />
      {children}
      {folder && (
        <section>
          <h2>Stop syncing</h2>
          <p class="quiet">
            {folder.in_drive
              ? 'The drive becomes read-only for this group. The files on this computer move to your home folder.'
              : `The files stay in ${shortPath(folder.path)}, but are no longer kept up to date.`}
          </p>
          <ConfirmButton
            action="Stop"
            of={`syncing ${shortPath(folder.path)}`}
            onYes={() => stopSyncing(groupId, { isConfirmed: true }).then(onChanged)}
            question={`Stop syncing ${shortPath(folder.path)} with ${groupName(groupId)}? Its files stay on this computer, but changes are no longer sent or received.`}
            preview={(footer) => (
              <LastCopies groupId={groupId} userId={null}>
                {footer}
              </LastCopies>
            )}
          />
        </section>
      )}
    </div>
  );
}

/** Shows the disk space of the folder's earlier versions, and how to limit it. */
function VersionArchive({ folder: { group_id, archive_size = 0 } }: { folder: SyncedFolder }) {
  return (
    <section>
      <h2>Version archive</h2>
      <p>
        Earlier versions and deleted files take <b>{archive_size > 0 ? formatSize(archive_size) : 'no space'}</b> on
        this computer.
      </p>
      <p class="quiet">
        They let you undo changes. To limit their space, run: <code>mt sync {group_id} --archive-limit 20G</code>
      </p>
    </section>
  );
}

/**
 * Stops a group's synced folder. It asks first if the group lacks some of the folder's files.
 * @param isConfirmed the user has seen those files already.
 * @returns whether the folder has stopped.
 */
export async function stopSyncing(group_id: Id, { isConfirmed = false } = {}): Promise<boolean> {
  // If the listing fails, the daemon decides, and refuses a loss.
  const preview = isConfirmed ? null : await rpc('list_last_copies', { group_id, user_id: null }).catch(() => null);
  const losses = preview ? lossLines(preview, { groupName }) : [];
  if (losses.length > 0 && !(await agrees('Stop syncing?', losses.join('\n'), 'Stop'))) return false;

  return await attempt(
    () => rpc('unsync', { group_id, yes: isConfirmed || losses.length > 0 }),
    'The folder no longer syncs. Its files stay on this computer.',
  );
}

/** Converts typed text to a rule. A pasted path inside the folder becomes the rule for that path. */
function ruleOf(typed: string, root: string | null): string {
  const text = normalizeRuleSeparators(
    typed
      .normalize()
      .trim()
      .replace(/^"(.*)"$/, '$1'),
  );
  const prefixes = root === null ? [] : [root, shortPath(root)].map((path) => `${path.replaceAll('\\', '/')}/`);
  const prefix = prefixes.find((candidate) => text.startsWith(candidate) && text !== candidate);
  return prefix === undefined ? text.replace(/^\.\//, '/') : text.slice(prefix.length - 1);
}

/**
 * Prompts before a rule is removed or negated, and lists the files that this computer would then publish.
 * @returns the parameters that let the daemon publish them; null if the user declines.
 */
async function askToPublish(change: RuleChange, pattern: string): Promise<Consent | null> {
  const preview = isGateway ? null : await rpc('preview_ignore', change);
  const lines = preview ? uncoveringLines(groupName(change.group_id), preview) : [GATEWAY_WARNING];
  if (!change.local) lines.push(OTHERS_WAIT);
  if (lines.length === 0) return {};
  if (!(await agrees(`Share the files that match ${pattern}?`, lines.join('\n'), 'Share them'))) return null;
  return preview ? consentTo(preview) : {};
}

/** Lists and edits the ignore rules. @param root the synced folder, if there is one. */
function IgnoreRules({ groupId, root }: { groupId: Id; root: string | null }) {
  const isManager = manages(groupId);
  const isSynced = root !== null;
  const unchanged = { group_id: groupId, add: [], remove: [], local: false };
  const { data, problem, refresh } = useQuery('ignore', unchanged, REFRESH_MS);
  const [pattern, setPattern] = useState('');
  const [outcome, setOutcome] = useState('');
  const [isForAll, setIsForAll] = useState(false);

  const { isBusy, submit } = useSubmit(async () => {
    const rule = ruleOf(pattern, root);
    const local = isSynced && !isForAll;
    const change = { ...unchanged, add: [rule], local };
    await attempt(async () => {
      // A negation lets ignored files be published, as the removal of a rule does.
      const consent = rule.startsWith('!') ? await askToPublish(change, rule.slice(1)) : {};
      if (!consent) return;
      await rpc('ignore', { ...change, ...consent });
      setPattern('');
      // Counting would make a gateway read the whole group for one request.
      if (isGateway) return setOutcome(`Added ${rule}.`);
      const [count = null] = (await rpc('count_matches', { group_id: groupId, patterns: [rule] })).counts;
      setOutcome(count === 0 ? noMatchText(rule) : `Added ${rule}${matchesText(count)}.`);
    });
    await refresh();
  });

  const remove = async (rule: string, local: boolean) => {
    const change = { ...unchanged, remove: [rule], local };
    await attempt(async () => {
      const consent = rule.startsWith('!') ? {} : await askToPublish(change, rule);
      if (!consent) return;
      await rpc('ignore', { ...change, ...consent });
      setOutcome(`Removed ${rule}.`);
      await refresh();
      const found = isSynced ? await rpc('preview_confirm', { group_id: groupId }).catch(() => null) : null;
      const count = found ? found.waiting.length + found.more : 0;
      if (count > 0)
        setOutcome(
          `Removed ${rule}. ${plural(count, 'file is waiting', 'files are waiting')} for your decision at the top of this page.`,
        );
    });
  };

  if (data === null) return <Loading problem={problem} />;
  const own = data.rules.filter(({ source }) => source === 'group' || source === 'local');
  return (
    <section>
      <h2>Ignore rules</h2>
      <p class="quiet">
        Files that match a rule do not sync. Ignoring deletes nothing. Rules are written as in .gitignore.
      </p>
      <ul class="cards">
        {own.map(({ pattern: rule, source }) => (
          <li key={`${source} ${rule}`}>
            <span class="name">
              {rule}
              <span class="quiet">{source === 'local' ? 'On this computer' : 'For everybody'}</span>
            </span>
            {(isManager || source === 'local') && (
              <QuietButton
                text="Remove"
                label={`Remove the rule ${rule}`}
                onClick={() => remove(rule, source === 'local')}
              />
            )}
          </li>
        ))}
      </ul>
      {(isManager || isSynced) && (
        <form onSubmit={submit}>
          <Input
            required
            maxLength={256}
            aria-label="New rule"
            placeholder="*.log or build/"
            value={pattern}
            onInput={setPattern}
          />
          {isManager && isSynced && <Checkbox text="For everybody" checked={isForAll} onChange={setIsForAll} />}
          <SubmitButton text="Add rule" class="quiet-button" disabled={isBusy} />
        </form>
      )}
      {!isManager && <p class="quiet">Only the owner and admins can change the rules for everybody.</p>}
      <p role="status">{outcome}</p>
      <details>
        <summary>Built-in rules</summary>
        {data.rules
          .filter((rule) => !own.includes(rule))
          .map((rule) => (
            <span key={rule.pattern} class="chip">
              {rule.pattern}
            </span>
          ))}
      </details>
    </section>
  );
}
