// Success and error notices, at the bottom of the page or in the open dialog. An error stays until it, or its dialog,
// is closed.
import { signal } from '@preact/signals';
import { Icon } from './icons.tsx';
import { AnswerError } from './server.ts';
import { adviceOf } from './words.ts';

interface Notice {
  readonly text: string;
  readonly advice: string | null;
  readonly isError: boolean;
  /** Where it belongs; null: to the page. */
  readonly dialog: string | null;
}

const SHOWN_MS = 5_000;
/** More hide what they are about. */
const NOTICES_MAX = 4;

const notices = signal<readonly Notice[]>([]);
/** Open dialogs, the uppermost last. All that is outside it is dimmed, and is not read out. */
export const dialogs = signal<readonly string[]>([]);

export function tell(text: string): void {
  const shown = add({ text, advice: null, isError: false, dialog: null });
  setTimeout(() => remove(shown), SHOWN_MS);
}

/** Does what a button says; shows why when it fails. @returns whether it worked. */
export async function attempt(work: () => Promise<unknown>, done?: string): Promise<boolean> {
  const dialog = dialogs.value.at(-1) ?? null;
  if (dialog !== null) forgetErrors(dialog);
  try {
    await work();
    if (done !== undefined) tell(done);
    return true;
  } catch (error) {
    if (error instanceof AnswerError && error.code === 'STOPPED') return false;
    const [text, advice] = error instanceof AnswerError ? [error.message, adviceOf(error)] : [String(error), null];
    add({ text, advice, isError: true, dialog });
    return false;
  }
}

/** @param dialog null: those of the page. */
export function forgetErrors(dialog: string | null): void {
  notices.value = notices.value.filter((notice) => !notice.isError || notice.dialog !== dialog);
}

function add(notice: Notice): Notice {
  const others = notices.value.filter(({ text }) => text !== notice.text);
  notices.value = [...others, notice].slice(-NOTICES_MAX);
  return notice;
}

function remove(notice: Notice): void {
  notices.value = notices.value.filter((other) => other !== notice);
}

/** @param dialog that they stand in; null: the page. */
export function Notices({ dialog }: { dialog: string | null }) {
  const isSeen = (dialogs.value.at(-1) ?? null) === dialog;
  return (
    <div class="notices" role="status" aria-live="polite">
      {isSeen &&
        notices.value.map((notice) => (
          <div key={notice.text} class={notice.isError ? 'notice notice-error' : 'notice'}>
            <Icon name={notice.isError ? 'warning' : 'check'} />
            <p>
              {notice.text}
              {notice.advice && <span class="quiet"> {notice.advice}</span>}
            </p>
            <button type="button" class="plain" aria-label="Close this notice" onClick={() => remove(notice)}>
              <Icon name="close" />
            </button>
          </div>
        ))}
    </div>
  );
}
