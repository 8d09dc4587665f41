// Sends a name that a visitor types after dropping files. Until a drop has a name, its files carry a random key, by
// which the gateway finds them again.
import { signal } from '@preact/signals';
import { plural } from '../../render/numbers.ts';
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

  /** Notes that a file of this key's drop begins to upload. Call the result when it has arrived. */
  beginFile(key: string | null): () => void {
    const nameAtStart = this.#field.value.trim();
    return () => {
      if (key === null) return;
      remember(`arrived ${key}`, String(arrivedCountOf(key) + 1));
      // A gateway that has restarted during the upload has forgotten the name.
      if (key === this.#key && this.#sentName !== '' && this.#sentName !== nameAtStart) this.#post(key, this.#sentName);
    };
  }

  #send(): void {
    const name = this.#field.value.trim();
    if (this.#key === null || name === '' || name === this.#sentName) return;
    this.#sentName = name;
    this.#post(this.#key, name);
  }

  #post(key: string, name: string): void {
    const body = new URLSearchParams({ visitor_key: key, visitor_name: name });
    this.#sending = this.#sending.then(async () => {
      const arrivedCount = arrivedCountOf(key);
      const namedCount = await fetch(`${this.#endpoint}/name`, { method: 'POST', body, keepalive: true })
        .then(async (response) => (response.ok ? Number(await response.text()) : null))
        .catch(() => null);
      if (namedCount === null) this.#sentName = '';
      this.status.value = describeOutcome(namedCount, arrivedCount);
    });
  }
}

function arrivedCountOf(key: string): number {
  return Number(recall(`arrived ${key}`));
}

/** @param namedCount how many files the gateway has named; null if the request failed. */
function describeOutcome(namedCount: number | null, arrivedCount: number): string {
  if (namedCount === null) return 'Your name could not be sent. Type it again.';
  if (namedCount >= arrivedCount) return 'Your name was sent too.';
  const files = plural(arrivedCount - namedCount, 'file');
  return `Your name may be missing from ${files} that arrived earlier. Tell the recipient what you sent.`;
}
