// The dependencies that the modules of a user's download share.
import type { OpenContext } from '../fetch/context.ts';
import type { DownloadRecord, DownloadStore } from '../store/download-store.ts';
import type { DataPlanePorts } from '../transfer/ports.ts';

export interface DownloadContext extends OpenContext {
  readonly ports: DataPlanePorts;
  readonly store: DownloadStore;
  readonly mapPath: (record: DownloadRecord) => string;
}
