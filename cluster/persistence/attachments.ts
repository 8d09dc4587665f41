// Associates a log entry's data with its manifest until both are on disk. The consensus core passes the data on and
// never sees the manifest. The association is weak, and ends with the data.

export interface Attachment {
  /** SHA-256 of `bytes`. */
  readonly hash: Uint8Array;
  readonly bytes: Uint8Array;
}

const attachments = new WeakMap<Uint8Array, Attachment>();

export function attach(data: Uint8Array, attachment: Attachment): void {
  attachments.set(data, attachment);
}

/** The manifest is on disk and is read from there from now on, so that memory holds only those in flight. */
export function detach(data: Uint8Array): void {
  attachments.delete(data);
}

export function attachmentOf(data: Uint8Array): Attachment | null {
  return attachments.get(data) ?? null;
}
