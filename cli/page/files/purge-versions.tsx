// Purging the earlier versions of a file that stays. The request names what the dialog has shown, so it fails if the
// file has changed since.
import { useEffect, useState } from 'preact/hooks';
import type { VersionPurgeResult } from '../../../codec/control/purge-api.ts';
import type { Id } from '../../../codec/ids.ts';
import { formatSize, plural } from '../../render/numbers.ts';
import { describeItemVersion, earlierVersionName, whyVersionStays } from '../../render/purges.ts';
import { isGateway, post, type RequestError, rpc } from '../api/server.ts';
import { Loading } from '../state/live.tsx';
import { authorName, personName } from '../state/names.ts';
import { isLinked, refreshSignOn } from '../state/sign-on.ts';
import { Dialog } from '../widgets/dialog.tsx';
import { Effects } from '../widgets/effects.tsx';
import { Select } from '../widgets/fields.tsx';
import { FooterForm } from '../widgets/form.tsx';
import { attempt, showErrorNotice, showNotice } from '../widgets/notices.tsx';
import { PasswordField } from '../widgets/passwords.tsx';
import { formatWhen } from '../widgets/when.ts';
import { Confirmed, computersOf, managedCopiesOf, someOf, WithItemChoice } from './purge.tsx';

const KEEP_CHOICES = [1, 2, 3, 5, 10, 20, 50, 100];

interface Choice {
  readonly keep: number;
  readonly with_item: boolean;
}

interface Plan extends VersionPurgeResult {
  /** The choice that was previewed. */
  readonly choice: Choice;
  /** The ignore rule that keeps the file's copies in members' folders. */
  readonly rule: string | null;
}

interface PurgeVersionsProps {
  readonly groupId: Id;
  readonly path: string;
  readonly onClose: () => void;
  readonly onPurged: () => Promise<void>;
}

/** Previews and confirms the permanent deletion of a file's earlier versions. */
export function PurgeVersionsDialog({ groupId: group_id, path, onClose, onPurged }: PurgeVersionsProps) {
  const [choice, setChoice] = useState<Choice>({ keep: 0, with_item: false });
  const [plan, setPlan] = useState<Plan | null>(null);
  const [problem, setProblem] = useState<RequestError | null>(null);
  const [password, setPassword] = useState('');
  const asksPassword = isGateway && !isLinked.value;

  useEffect(() => {
    let isLatest = true;
    const preview = rpc('preview_purge_versions', { group_id, path, ...choice });
    Promise.all([preview, rpc('explain_ignore', { group_id, path })]).then(
      ([result, { rule }]) => isLatest && setPlan({ ...result, choice, rule }),
      (error: RequestError) => isLatest && setProblem(error),
    );
    return () => {
      isLatest = false;
    };
  }, [choice]);

  const confirm = async ({ revision, versions }: Plan) => {
    const params = { group_id, path, ...choice, expect: { revision, versions }, yes: true };
    let isComplete = false;
    const purge = async () => {
      const result = await post<VersionPurgeResult>('/ask/purge_versions', {
        ...params,
        ...(asksPassword && { password }),
      });
      isComplete = result.is_complete;
    };
    if (!(await attempt(purge))) {
      // The file may have changed, so it is previewed again.
      setChoice({ ...choice });
      return await refreshSignOn();
    }

    await onPurged();
    onClose();
    const summary = `Deleted ${plural(versions, 'earlier version')} of ${path} for good.`;
    if (isComplete) showNotice(summary);
    else showErrorNotice([summary, ...sparedOf(plan!), ...managedCopiesOf(plan!)].join(' '));
  };

  return (
    <Dialog title={`Delete earlier versions of ${path} for good`} onClose={onClose}>
      {plan === null || problem !== null ? (
        <Loading problem={problem} />
      ) : (
        <Confirmed>
          <FooterForm
            class="purge"
            action="Delete for good"
            isDanger
            disabled={plan.choice !== choice || plan.versions === 0}
            onSubmit={() => confirm(plan)}
            onBack={onClose}
          >
            {plan.earlier.length > 1 && (
              <Select
                text="Keep"
                value={String(choice.keep)}
                options={keepOptionsOf(plan)}
                onChange={(keep) => setChoice({ ...choice, keep: Number(keep) })}
              />
            )}
            <p class="loss">
              {plan.versions === 0 ? (
                'There is no earlier version to delete.'
              ) : (
                <b>This destroys {plural(plan.versions, 'earlier version')}, and cannot be undone.</b>
              )}
            </p>
            {plan.versions > 0 && <Effects lines={lossesOf(plan)} />}
            <h3>What stays</h3>
            <Effects lines={remainsOf(plan)} />
            <WithItemChoice
              versions={plan.item_versions}
              checked={choice.with_item}
              onChange={(with_item) => setChoice({ ...choice, with_item })}
            />
            {asksPassword && <PasswordField text="Your password" value={password} onInput={setPassword} />}
          </FooterForm>
        </Confirmed>
      )}
    </Dialog>
  );
}

function keepOptionsOf({ earlier }: Plan): [value: string, text: string][] {
  const counts = KEEP_CHOICES.filter((count) => count < earlier.length);
  return [
    ['0', 'Only the current version'],
    ...counts.map((count): [string, string] => [String(count), `The current version and ${count} before it`]),
  ];
}

function detailsOf({ user_id, user_removed, at, size }: Plan['current']): string {
  return `${authorName(user_id, { user_removed })}, ${formatWhen(at)}, ${formatSize(size)}`;
}

function capitalised(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

function lossesOf({ earlier, item_versions, ended_links }: Plan): (string | false)[] {
  const purged = earlier.filter(({ stays_for }) => stays_for === null);
  const makers = someOf(ended_links.map(({ user_id }) => personName(user_id)));
  return [
    ...purged.map((row) => `${capitalised(earlierVersionName(row))}: ${detailsOf(row)}.`),
    ...item_versions.filter(({ stays }) => !stays).map((row) => `${capitalised(describeItemVersion(row))}.`),
    ended_links.length > 0 && `${plural(ended_links.length, 'link')} to those versions, made by ${makers}.`,
  ];
}

/** Describes the versions that stay although they were not to be kept. */
function sparedOf({ earlier }: Plan): string[] {
  return earlier.flatMap((row) => {
    const reason = whyVersionStays(row);
    return reason === null ? [] : `${capitalised(earlierVersionName(row))} stays, because ${reason}.`;
  });
}

function remainsOf(plan: Plan): (string | false)[] {
  const { current, earlier, kept, waiting, rule } = plan;
  const chosen = earlier.filter(({ stays_for }) => stays_for === 'keep').map(earlierVersionName);
  const twins = kept.map((twin) => (twin.current ? twin.used_by : `an earlier or deleted version of ${twin.used_by}`));
  return [
    `Version ${current.version} (current): ${detailsOf(current)}.`,
    chosen.length > 0 && `${capitalised(someOf(chosen))}.`,
    ...sparedOf(plan),
    twins.length > 0 && `The same content under another name: ${someOf(twins)}.`,
    ...managedCopiesOf(plan),
    rule !== null && `Copies in members’ folders, because the rule ${rule} ignores them.`,
    waiting.length > 0 &&
      `Copies on these computers, until they sync again: ${computersOf(waiting)}. An edit of an earlier version there becomes a conflict copy.`,
    'Copies that people have downloaded or saved elsewhere, and those of former members.',
    'Backups and the server’s off-site copies, until they expire.',
  ];
}
