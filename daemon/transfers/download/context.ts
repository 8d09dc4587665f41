// The dependencies that the modules of a user's download share.

import type { DataPlanePorts } from '../../network/flow/ports.ts';
import type { DestinationTable } from '../../storage/database/destination-table.ts';
import type { DownloadRecord, DownloadTable } from '../../storage/database/download-table.ts';
import type { OpenContext } from '../fetch/context.ts';

export interface DownloadContext extends OpenContext {
  readonly ports: DataPlanePorts;
  readonly table: DownloadTable;
  readonly destinations: DestinationTable;
  readonly mapPath: (record: DownloadRecord) => string;
}
