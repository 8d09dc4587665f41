// What a running fetch reports to the queue.

/** A fetch begins as `transferring`, the only activity that needs a slot. A report may repeat the last one. */
export type Activity =
  | 'transferring'
  /** It waits for an earlier fetcher of the same content on another computer. */
  | 'following'
  /** No computer can send it now. */
  | 'sourceless'
  /** The user has paused it, and it has no connection. */
  | 'paused';
