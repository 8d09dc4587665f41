// The name by which people know this computer, in `mt computers` and in a folder's status.
import { hostname } from 'node:os';
import { isMtError } from '../../codec/errors.ts';
import { PROOF_PROTOCOL } from '../../codec/tracker/proof.ts';
import type { SettingsStore, StoredSession } from '../store/settings-store.ts';
import type { TrackerClient } from '../trackers/client.ts';

export function computerName(): string {
  return hostname().slice(0, 64);
}

/** Tells the trackers the name once for each login, and again when it has changed. After a failure, the next resume tries again. */
export async function announceName(
  { client, settings }: { readonly client: TrackerClient; readonly settings: SettingsStore },
  { token }: StoredSession,
  signal: AbortSignal,
): Promise<void> {
  const name = computerName();
  const announced = `${token} ${name}`;
  if (settings.get('announced_name') === announced || (client.connection?.version ?? 0) < PROOF_PROTOCOL) return;
  try {
    await client.command('name_computer', { name }, { session: token, signal });
    settings.set('announced_name', announced);
  } catch (error) {
    if (!isMtError(error)) throw error;
  }
}
