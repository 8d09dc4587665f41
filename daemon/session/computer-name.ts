// The name by which people know this computer, in `mt computers` and in a folder's status.

import { hostname } from 'node:os';
import { isMtError, nullOn } from '../../codec/errors.ts';
import { PROTOCOL_SINCE } from '../../codec/versions.ts';
import packageJson from '../../package.json' with { type: 'json' };
import type { TrackerClient } from '../network/trackers/client.ts';
import type { SettingsTable, StoredSession } from '../storage/database/settings-table.ts';

export function computerName(): string {
  return hostname().slice(0, 64);
}

/**
 * Reports the name and the release to the trackers once for each login, and again when either has changed. After a
 * failure, and while the trackers are too old for the release, the next resume tries again.
 */
export async function announceName(
  { client, settings }: { readonly client: TrackerClient; readonly settings: SettingsTable },
  { token }: StoredSession,
  signal: AbortSignal,
): Promise<void> {
  const protocol = client.connection?.version ?? 0;
  if (protocol < PROTOCOL_SINCE.freshProof) return;
  const announce = async (about: { name: string; version?: string }): Promise<void> => {
    const announced = [token, ...Object.values(about)].join(' ');
    if (settings.get('announced_name') === announced) return;
    await client.command('name_computer', about, { session: token, signal });
    settings.set('announced_name', announced);
  };
  const name = computerName();
  try {
    await announce(protocol < PROTOCOL_SINCE.releaseReport ? { name } : { name, version: packageJson.version });
  } catch (error) {
    if (!isMtError(error)) throw error;
    if (error.code === 'PROTOCOL_VERSION') await announce({ name }).catch(nullOn());
  }
}
