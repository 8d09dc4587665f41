// The status icon, as the page's process sees it. A worker thread shows it, so `mt` loads none of its libraries, and a
// missing bus or addon ends only that thread. Notifications then go through the system's own command.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import type { Worker } from 'node:worker_threads';
import { backoffMs } from '../../../codec/backoff.ts';
import { SYSTEM } from '../../../codec/system/base/kind.ts';
import { notify, showAlert } from '../../../codec/system/desktop/desktop.ts';
import { sessionBusAddress } from '../../../codec/system/desktop/session.ts';
import { startThread } from '../../../codec/system/process/thread.ts';
import type { Action, FromIcon, IconView, ToIcon } from './messages.ts';

const RESTART_BACKOFF = { minMs: 10_000, maxMs: 600_000 };

export class StatusIcon {
  /** Whether a panel has accepted the icon. */
  isShown = false;
  readonly #onAction: (action: Action) => void;
  readonly #onReturn: (awayMs: number) => void;
  #worker: Worker | null = null;
  #view: IconView | null = null;
  #failures = 0;
  #restartAtMs = 0;
  /** The notifications that the worker has not answered, by id. */
  readonly #pending = new Map<number, string>();
  #lastId = 0;

  constructor(onAction: (action: Action) => void, onReturn: (awayMs: number) => void) {
    this.#onAction = onAction;
    this.#onReturn = onReturn;
  }

  /** Call it regularly, because it also starts the worker. */
  show(view: IconView): void {
    if (this.#worker === null) this.#start(view);
    else if (!isDeepStrictEqual(view, this.#view)) this.#post({ type: 'view', view });
    this.#view = view;
  }

  /** For a standstill, which the user must not miss. */
  warn(text: string): void {
    if (!showAlert(text)) this.notify(text);
  }

  notify(text: string): void {
    const id = ++this.#lastId;
    this.#pending.set(id, text);
    if (this.#worker === null) this.#settle(id, false);
    else this.#post({ type: 'notify', id, text });
  }

  /** Windows keeps showing the icon of a process that has ended, so wait for this. */
  async close(): Promise<void> {
    const worker = this.#worker;
    this.#post({ type: 'close' });
    if (worker) await new Promise((resolve) => worker.once('exit', resolve));
  }

  #start(view: IconView): void {
    const busAddress = sessionBusAddress(process.env);
    if ((SYSTEM !== 'windows' && busAddress === null) || Date.now() < this.#restartAtMs) return;
    const bundle = pathToFileURL(join(import.meta.dirname, 'main.cjs')).href;
    this.#worker = startThread(`${SYSTEM}-icon-worker`, bundle, { workerData: { view, busAddress } })
      .on('message', (message: FromIcon) => this.#onMessage(message))
      .on('error', () => {}) // `exit` follows
      .on('exit', () => this.#onExit());
  }

  #onMessage(message: FromIcon): void {
    if (message.type === 'action') this.#onAction(message.action);
    else if (message.type === 'returned') this.#onReturn(message.awayMs);
    else if (message.type === 'notified') this.#settle(message.id, message.isDelivered);
    else this.isShown = message.isShown;
    if (this.isShown) this.#failures = 0;
  }

  #onExit(): void {
    this.#worker = null;
    this.isShown = false;
    this.#restartAtMs = Date.now() + backoffMs(RESTART_BACKOFF, this.#failures++);
    for (const id of this.#pending.keys()) this.#settle(id, false);
  }

  #settle(id: number, isDelivered: boolean): void {
    if (!isDelivered) notify(this.#pending.get(id)!);
    this.#pending.delete(id);
  }

  #post(message: ToIcon): void {
    this.#worker?.postMessage(message);
  }
}
