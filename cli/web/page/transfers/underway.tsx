// Uploads in progress. A file is hashed before the group learns of it, and a dropped one is copied first. The page
// shows the progress of each, and can cancel it.
import { signal } from '@preact/signals';
import { percentOf } from '../../../render/numbers.ts';
import { isGateway } from '../api/mode.ts';
import { Icon } from '../widgets/icons.tsx';
import { attempt, tell } from '../widgets/notices.tsx';

export interface Progress {
  readonly signal: AbortSignal;
  /** @param step what is done to it now, such as `Reading`. */
  report(step: string, done: number, size: number): void;
}

interface Work {
  readonly name: string;
  readonly step: string;
  readonly percent: number;
  readonly stop: () => void;
}

const underway = signal<ReadonlyMap<number, Work>>(new Map());
let count = 0;

/** @param work false: it was not shared after all. */
export async function shareInBackground(name: string, work: (progress: Progress) => Promise<boolean>): Promise<void> {
  const id = count++;
  const ended = new AbortController();
  const set = (step: string, percent: number) => {
    underway.value = new Map(underway.value).set(id, { name, step, percent, stop: () => ended.abort() });
  };
  set(isGateway ? 'Uploading' : 'Reading', 0);
  const report = (step: string, done: number, size: number) => set(step, percentOf(done, size));
  await attempt(async () => {
    if (await work({ signal: ended.signal, report })) tell(`${isGateway ? 'Uploaded' : 'Shared'} ${name}.`);
  });
  const others = new Map(underway.value);
  others.delete(id);
  underway.value = others;
}

export function Underway() {
  if (underway.value.size === 0) return null;
  return (
    <ul class="cards" aria-label="Being shared">
      {[...underway.value].map(([id, { name, step, percent, stop }]) => (
        <li key={id}>
          <Icon name="file" />
          <div class="name">
            {name}
            <progress value={percent} max={100} aria-label={`Sharing ${name}: ${percent} per cent`} />
            <span class="quiet">
              {step} … {percent}%
            </span>
          </div>
          <button type="button" class="quiet-button" aria-label={`Stop sharing ${name}`} onClick={stop}>
            Stop
          </button>
        </li>
      ))}
    </ul>
  );
}
