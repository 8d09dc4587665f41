// Sends a name that a visitor types after dropping files. Until a drop has a name, its files carry a random key, by
// which the gateway finds them again.
import { signal } from '@preact/signals';
import { randomId } from '../transfers/dropped.ts';
import { recall, remember } from './delivery.ts';

/** A pause in typing, after which the name is sent although the field still has the focus. */
const PAUSE_MS = 1_000;

export class LateName {
  /** What became of the name; '' before one is sent. */
  readonly status = signal('');
  readonly #endpoint: string;
  readonly #field: HTMLInputElement;
  #key: string | null;
  #sentName = '';
  #timer = 0;
  /** Keeps the requests in order. */
  #sending = Promise.resolve();

  constructor(endpoint: string, field: HTMLInputElement) {
    this.#endpoint = endpoint;
    this.#field = field;
    this.#key = recall(`visitor key ${endpoint}`);
    field.addEventListener('change', () => this.#send());
    field.addEventListener('input', () => {
      clearTimeout(this.#timer);
      this.#timer = setTimeout(() => this.#send(), PAUSE_MS);
    });
  }

  /** Returns the key for a new drop, or null if it has a name. Later edits then leave the earlier files alone. */
  beginDrop(): string | null {
    this.#send();
    this.#sentName = '';
    this.#key = this.#field.value.trim() === '' ? (this.#key ?? randomId()) : null;
    remember(`visitor key ${this.#endpoint}`, this.#key);
    return this.#key;
  }

  #send(): void {
    const name = this.#field.value.trim();
    if (this.#key === null || name === '' || name === this.#sentName) return;
    this.#sentName = name;
    const body = new URLSearchParams({ visitor_key: this.#key, visitor_name: name });
    this.#sending = this.#sending.then(async () => {
      const response = await fetch(`${this.#endpoint}/name`, { method: 'POST', body, keepalive: true }).catch(
        () => null,
      );
      if (!response?.ok) this.#sentName = '';
      this.status.value = response?.ok ? 'Your name was sent too.' : 'Your name could not be sent. Type it again.';
    });
  }
}
