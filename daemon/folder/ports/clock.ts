// What the engine needs of time. Its timers only debounce, retry and expire.

export interface Timer {
  cancel(): void;
}

export interface Clock {
  /** Unix ms, to compare with the times of files. */
  wallMs(): number;
  /** Unix ms by a clock that is surely not ahead. Only this one expires anything. */
  surelyMs(): number;
  monotonicMs(): number;
  /** Whether the engine has run long enough that it should let other work run. */
  isSliceOver(): boolean;
  /** Lets other work run. */
  pause(): Promise<void>;
  /** @param atMs on the monotonic clock. */
  at(atMs: number, run: () => void): Timer;
}
