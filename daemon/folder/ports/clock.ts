// The engine's interface to time. Its timers only debounce, retry and expire.

export interface Timer {
  cancel(): void;
}

export interface Clock {
  /** Unix ms, to compare with the times of files. */
  wallMs(): number;
  /** Returns Unix ms by a clock that is certainly not ahead. Only this clock expires anything. */
  lowerBoundMs(): number;
  monotonicMs(): number;
  /** Reports whether the engine has run long enough that it should let other work run. */
  isSliceOver(): boolean;
  /** Lets other work run. */
  pause(): Promise<void>;
  /** Starts a timer. @param atMs on the monotonic clock. */
  at(atMs: number, run: () => void): Timer;
}
