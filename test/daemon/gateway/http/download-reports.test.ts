import { pino } from 'pino';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { noQuorum } from '../../../../codec/errors.ts';
import type { ReportedDownload } from '../../../../codec/tracker/audit-rpc.ts';
import { DownloadReports } from '../../../../daemon/gateway/http/download-reports.ts';

const test = suite('download reports');

test('reports are merged, outlast an outage, and have no path that the trackers would refuse', async () => {
  const sent: ReportedDownload[][] = [];
  const command = async (_method: string, { downloads }: { downloads: ReportedDownload[] }) => {
    if (sent.push(downloads) === 1) throw noQuorum();
  };
  const reports = new DownloadReports({ command } as never, pino({ enabled: false }));
  const credential = { kind: 'link', link_id: '0123456789ab' } as const;
  for (const path of ['a', 'a', 'b/../c']) reports.add({ credential, group_id: 'lab', path, address: '::1', count: 1 });
  // Each call sends one report.
  await reports.close();
  await reports.close();
  assert.equal(
    sent[1]!.map(({ path, count }) => `${path} ${count}`),
    ['a 2', 'null 1'],
  );
});

test('the reads of one view count once, and each is reported', async () => {
  const counts: number[] = [];
  const command = async (_method: string, { downloads }: { downloads: ReportedDownload[] }) =>
    counts.push(downloads[0]!.count);
  const reports = new DownloadReports({ command } as never, pino({ enabled: false }));
  const credential = { kind: 'link', link_id: '0123456789ab' } as const;
  const read = (atMs: number, more: Partial<ReportedDownload> = {}) => {
    reports.addPreview({ credential, group_id: 'lab', path: 'a', address: '::1', count: 1, ...more }, atMs);
    return reports.close();
  };
  await read(0);
  await read(5_000);
  await read(5_000, { address: '::2' });
  await read(5_000, { path: 'b' });
  await read(60_000);
  assert.equal(counts, [1, 0, 1, 1, 1]);
});

test.run();
