// Whether the files of the group on the screen are on their way to a second computer. One line says so, and the
// warnings about single copies stay hidden meanwhile.
import { signal } from '@preact/signals';
import { useLayoutEffect } from 'preact/hooks';

type Direction = 'sending' | 'receiving';

export const inTransit = signal<Direction | null>(null);

/** Sets `inTransit` while the component that shows the line is mounted. */
export function useInTransit(direction: Direction | null): void {
  useLayoutEffect(() => {
    inTransit.value = direction;
    return () => {
      inTransit.value = null;
    };
  }, [direction]);
}
