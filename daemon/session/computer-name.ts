// The name by which people know this computer, in `mt computers` and in a folder's status.

import { hostname } from 'node:os';
import { nullOn } from '../../codec/errors.ts';
import packageJson from '../../package.json' with { type: 'json' };
import type { TrackerClient } from '../network/trackers/client.ts';
import type { SettingsTable, StoredSession } from '../storage/database/settings-table.ts';

export function computerName(): string {
  return hostname().slice(0, 64);
}

/**
 * Reports the name and the release to the trackers once for each login, and again when either has changed. After a
 * failure, the next resume tries again.
 */
export async function announceName(
  { client, settings }: { readonly client: TrackerClient; readonly settings: SettingsTable },
  { token }: StoredSession,
  signal: AbortSignal,
): Promise<void> {
  const about = { name: computerName(), version: packageJson.version };
  const announced = [token, about.name, about.version].join(' ');
  if (!client.connection || settings.get('announced_name') === announced) return;
  const result = await client.command('name_computer', about, { session: token, signal }).catch(nullOn());
  if (result !== null) settings.set('announced_name', announced);
}
