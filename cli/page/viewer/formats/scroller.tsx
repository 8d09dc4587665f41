// A part of the viewer that scrolls by itself.
import type { ComponentChildren, Ref } from 'preact';

interface ScrollerProps {
  readonly class: string;
  readonly label: string;
  readonly element?: Ref<HTMLElement>;
  readonly children: ComponentChildren;
}

/** A scrollable region that takes the keyboard focus. */
export function Scroller({ class: className, label, element = null, children }: ScrollerProps) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls only what has the focus
    <section class={className} aria-label={label} ref={element} tabIndex={0}>
      {children}
    </section>
  );
}
