// Associates a log entry's data with its manifest. The consensus core passes the data on and never sees the manifest.
// The association is weak, and ends with the data.

/** A manifest, or a pack of manifests, that is replicated and stored beside a log entry. */
export interface Attachment {
  /** SHA-256 of `bytes`. */
  readonly hash: Uint8Array;
  readonly bytes: Uint8Array;
}

const attachments = new WeakMap<Uint8Array, Attachment>();

/** Associates an attachment with a log entry's data, for as long as that buffer lives. */
export function attach(data: Uint8Array, attachment: Attachment): void {
  attachments.set(data, attachment);
}

/** Drops the association of a manifest that is on disk, so that memory holds only those in flight. */
export function detach(data: Uint8Array): void {
  attachments.delete(data);
}

/** Returns the attachment that `attach` associated with this buffer, if any. */
export function attachmentOf(data: Uint8Array): Attachment | null {
  return attachments.get(data) ?? null;
}
