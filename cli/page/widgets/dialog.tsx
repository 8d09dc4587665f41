// Dialogs built on the browser's `<dialog>`, which traps the focus and closes with Escape. Closing restores the
// previous focus.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { Button, type ButtonProps, PlainButton, QuietButton } from './buttons.tsx';
import { FooterForm, type FormProps } from './form.tsx';
import { clearErrorNotices, dialogs, Notices } from './notices.tsx';

interface DialogProps {
  readonly title: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

let modalCount = 0;

/** Keeps a `<dialog>` open while its component is mounted. `id` names it for `Notices`. */
export function useModal() {
  const dialog = useRef<HTMLDialogElement>(null);
  // `useId` would produce duplicates in the editor, which has its own component tree.
  const [id] = useState(() => `dialog ${modalCount++}`);
  useEffect(() => {
    const element = dialog.current!;
    const before = document.activeElement as HTMLElement | null;
    element.showModal();
    dialogs.value = [...dialogs.value, id];
    return () => {
      // Closes the dialog first: while it is open, nothing outside it can take the focus.
      element.close();
      dialogs.value = dialogs.value.filter((other) => other !== id);
      clearErrorNotices(id);
      const isThere = before !== null && before !== document.body && before.isConnected;
      (isThere ? before : document.querySelector('main'))?.focus();
    };
  }, []);
  return { dialog, id };
}

export function Dialog({ title, onClose, children }: DialogProps) {
  const { dialog, id } = useModal();
  return (
    <dialog ref={dialog} aria-label={title} onClose={({ target }) => target === dialog.current && onClose()}>
      <header>
        <h2>{title}</h2>
        <PlainButton icon="close" label="Close" onClick={() => dialog.current?.close()} />
      </header>
      {children}
      <Notices dialog={id} />
    </dialog>
  );
}

interface DialogButtonProps extends Pick<ButtonProps, 'text' | 'class' | 'label'> {
  /** Renders the dialog, which is mounted each time it opens. */
  readonly children: (close: () => void) => ComponentChildren;
}

/** A button that opens the dialog that `children` renders. */
export function DialogButton({ text, class: className = 'quiet-button', label, children }: DialogButtonProps) {
  const [isOpen, setIsOpen] = useState(false);
  return (
    <>
      <Button class={className || undefined} text={text} label={label} onClick={() => setIsOpen(true)} />
      {isOpen && children(() => setIsOpen(false))}
    </>
  );
}

export function FormDialog({ title, onClose, ...form }: DialogProps & FormProps & { readonly disabled?: boolean }) {
  return (
    <Dialog title={title} onClose={onClose}>
      <FooterForm {...form} />
    </Dialog>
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
  /** Renders the consequences, and the buttons once those are known. */
  readonly preview?: (footer: ComponentChildren) => ComponentChildren;
}

/** A button that asks for confirmation before an irreversible action. */
export function ConfirmButton({ action, of, question, onYes, children, preview = (footer) => footer }: ConfirmProps) {
  const name = of === undefined ? action : `${action} ${of}`;
  return (
    <DialogButton text={action} label={name}>
      {(close) => (
        <Dialog title={name} onClose={close}>
          <p>{question}</p>
          {children}
          {preview(
            <footer>
              <QuietButton text="Go back" onClick={close} />
              <Button
                class="danger-button"
                text={action}
                onClick={() => {
                  close();
                  onYes();
                }}
              />
            </footer>,
          )}
        </Dialog>
      )}
    </DialogButton>
  );
}
