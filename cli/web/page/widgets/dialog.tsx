// The browser's own dialog: it keeps the focus inside and closes with Escape. Afterwards the focus is where it was.
import type { ComponentChildren } from 'preact';
import { useEffect, useId, useRef, useState } from 'preact/hooks';
import { Icon } from './icons.tsx';
import { dialogs, forgetErrors, Notices } from './notices.tsx';

interface DialogProps {
  readonly title: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

export function Dialog({ title, onClose, children }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  useEffect(() => {
    const element = dialog.current!;
    const before = document.activeElement as HTMLElement | null;
    element.showModal();
    dialogs.value = [...dialogs.value, id];
    return () => {
      // While it is open, nothing outside it takes the focus.
      element.close();
      dialogs.value = dialogs.value.filter((other) => other !== id);
      forgetErrors(id);
      const isThere = before !== null && before !== document.body && before.isConnected;
      (isThere ? before : document.querySelector('main'))?.focus();
    };
  }, []);
  return (
    <dialog ref={dialog} aria-label={title} onClose={({ target }) => target === dialog.current && onClose()}>
      <header>
        <h2>{title}</h2>
        <button type="button" class="plain" aria-label="Close" onClick={() => dialog.current?.close()}>
          <Icon name="close" />
        </button>
      </header>
      {children}
      <Notices dialog={id} />
    </dialog>
  );
}

interface ConfirmProps {
  readonly action: string;
  /** The action's object, for screen readers. */
  readonly of?: string;
  /** The confirmation question. */
  readonly question: string;
  readonly onYes: () => void;
  /** Shown below the question. */
  readonly children?: ComponentChildren;
}

/** A button that asks for confirmation before an irreversible action. */
export function ConfirmButton({ action, of, question, onYes, children }: ConfirmProps) {
  const [asks, setAsks] = useState(false);
  const name = of === undefined ? action : `${action} ${of}`;
  return (
    <>
      <button type="button" class="quiet-button" aria-label={name} onClick={() => setAsks(true)}>
        {action}
      </button>
      {asks && (
        <Dialog title={name} onClose={() => setAsks(false)}>
          <p>{question}</p>
          {children}
          <footer>
            <button type="button" class="quiet-button" onClick={() => setAsks(false)}>
              Go back
            </button>
            <button
              type="button"
              class="danger-button"
              onClick={() => {
                setAsks(false);
                onYes();
              }}
            >
              {action}
            </button>
          </footer>
        </Dialog>
      )}
    </>
  );
}
