// What a running fetch reports to the queue.

/**
 * A fetch begins as `transferring`, the only activity that holds a slot. `following`: it waits for an earlier fetcher of
 * the same content on another computer. `sourceless`: no computer can send it now. A report may repeat the last one.
 */
export type Activity = 'transferring' | 'following' | 'sourceless';
