// Desktop notifications for a new conflict copy, a held change and a join request. The page's server sends them while it runs in the
// background. Their text has no file name, because other members choose those and a lock screen may show it.
import { setTimeout as sleep } from 'node:timers/promises';
import type { FolderRow } from '../../codec/control/folder-api.ts';
import { describeHold } from '../../codec/control/hold-text.ts';
import { notify } from '../../codec/system/desktop.ts';
import type { DaemonClient } from '../client/daemon-client.ts';

const POLL_MS = 10_000;

interface Observed {
  readonly folders: readonly FolderRow[];
  readonly requests: readonly { readonly user_id: string; readonly group_id?: string | undefined }[];
}

/** Runs until the signal aborts. */
export async function sendNotifications(daemon: DaemonClient, signal: AbortSignal): Promise<void> {
  let before: Observed | null = null;
  while (!signal.aborted) {
    // While the daemon or the trackers do not answer, what was last seen stays.
    const now: Observed | null = await observe(daemon, before, signal).catch(() => null);
    for (const text of now ? notificationsOf(before, now) : []) notify(text);
    before = now ?? before;
    await sleep(POLL_MS, null, { signal, ref: false }).catch(() => {});
  }
}

/** @param before null at the start: what waits for an answer is announced then, and old conflict copies are not. */
function notificationsOf(before: Observed | null, now: Observed): string[] {
  const texts: string[] = [];
  for (const { group_id, path, held, conflicts } of now.folders) {
    const was = before?.folders.find((folder) => folder.group_id === group_id && folder.path === path);
    if (held && held.since !== was?.held?.since) texts.push(`${group_id}: ${describeHold(held)}. Confirm or undo it.`);
    if (was && conflicts > was.conflicts)
      texts.push(`${group_id}: Two people changed the same file. Both versions are kept.`);
  }
  for (const { user_id, group_id } of now.requests) {
    const isKnown = before?.requests.some((other) => other.user_id === user_id && other.group_id === group_id);
    if (!isKnown) texts.push(`${user_id} asks to join ${group_id}.`);
  }
  return texts;
}

async function observe(daemon: DaemonClient, before: Observed | null, signal: AbortSignal): Promise<Observed> {
  const { folders } = await daemon.ask('list_folders', {}, { signal });
  const listed = await daemon.ask('list_requests', {}, { signal }).catch(() => before);
  return { folders, requests: listed?.requests ?? [] };
}
