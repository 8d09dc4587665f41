// The server's status with every warning, as `mt server status` and `mt status` show it.
import type { ControlClient } from '../client/control-client.ts';
import { currentStatus } from '../server/current-status.ts';
import { fullFolderWarnings } from '../server/full-folders.ts';
import { measureServer } from '../server/measures.ts';
import { offsiteHealth } from '../server/offsite/health.ts';
import { packageWarnings } from '../server/packages.ts';
import type { FullStatus } from '../server/status.ts';
import { withStoreWarnings } from '../server/store-warnings.ts';

interface FullStatusOptions {
  readonly signal: AbortSignal;
  /** Connects to the member's daemon on this computer. */
  readonly connect: () => Promise<ControlClient>;
  /** Whether to verify the downloads of `--packages`, which reads all of them. */
  readonly checksPackages: boolean;
}

/** Returns the status, or null if no server runs. @throws MtError TIMEOUT, DAEMON_VERSION */
export async function fullStatus({ signal, connect, checksPackages }: FullStatusOptions): Promise<FullStatus | null> {
  const status = await currentStatus();
  if (status === null) return null;

  const stored = await withStoreWarnings(status, { signal, queriesStore: true });
  const measured = measureServer(stored, Date.now());
  const ofCopies = offsiteHealth();
  const warnings = [
    ...stored.warnings,
    ...measured.warnings,
    ...ofCopies.warnings,
    ...(checksPackages ? await packageWarnings() : []),
    ...(await fullFolderWarnings(status, connect, signal)),
  ];
  return { ...stored, ...measured, ...ofCopies, warnings };
}
