// Keeps the screen on during uploads, because a phone that locks itself suspends the page.

let isWanted = false;
let lock: WakeLockSentinel | null = null;
let updating = Promise.resolve();

/** Holds a screen wake lock while `isBusy`, because a locked phone suspends uploads. */
export function keepAwake(isBusy: boolean): void {
  if (isBusy === isWanted) return;
  isWanted = isBusy;
  // A browser releases the lock of a hidden page, and Safari may grant one only after a tap.
  for (const event of ['visibilitychange', 'click']) (isBusy ? addEventListener : removeEventListener)(event, update);
  update();
}

/**
 * Acquires or releases the wake lock. Failures are ignored: a browser may lack the API, or refuse in order to save its
 * battery.
 */
function update(): void {
  const step = async (): Promise<void> => {
    if (!isWanted) await lock?.release();
    else if (lock === null || lock.released) lock = await navigator.wakeLock.request('screen');
  };
  updating = updating.then(step).catch(() => {});
}
