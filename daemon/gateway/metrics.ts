// The gateway's Prometheus metrics. They never name a user, group, file or link.
import { createMetrics, type Metrics } from '../../codec/service/gauges.ts';
import { type Monitor, startMonitor } from '../../codec/service/monitor.ts';
import type { RunningGateway } from './gateway.ts';

/** Starts the monitoring server with the gateway's metrics. @throws MtError ADDRESS_IN_USE */
export async function monitorGateway(port: number, version: string, gateway: RunningGateway): Promise<Monitor> {
  const metrics = await createMetrics(version);
  describeGateway(metrics, gateway);
  return startMonitor({
    port,
    registry: metrics.registry,
    whyNotReady: () => gateway.presence.problem?.message ?? null,
  });
}

export function describeGateway({ gauge, gaugeBy }: Metrics, gateway: RunningGateway): void {
  const { server, presence, spool, drain, downloads, browsers } = gateway;
  const add = (name: string, help: string, value: () => number) => gauge(`mt_gateway_${name}`, help, value);
  add('quorum', '1 while the trackers answer with a quorum', () => Number(presence.problem === null));
  add('connections', 'Open HTTP connections', () => server.connectionCount);
  add('sessions', 'Browser and WebDAV sessions that were used in the last minute', () => browsers.activeCount);
  add('downloads', 'Running downloads', () => downloads.runningCount);
  add('sent_bytes_total', 'Content sent to browsers and WebDAV clients', () => downloads.sentBytes);
  add('received_bytes_total', 'Content of uploads', () => spool.receivedBytes);
  add('spool_files', 'Uploads that the gateway still holds', () => spool.fileCount);
  add('spool_stranded_files', 'Acknowledged uploads that no computer can fetch', () => drain.strandedCount);
  add('spool_bytes', 'The part of the spool that is used or reserved', () => spool.usedBytes);
  add('spool_limit_bytes', 'The size of the spool', () => spool.sizeBytesMax);
  if (gateway.certificate()) {
    const expiry = () => gateway.certificate()!.parsed.validToDate.getTime() / 1_000;
    add('certificate_expiry_seconds', 'When the certificate in use expires, as Unix time; absent without TLS', expiry);
  }
  gaugeBy('status', 'mt_gateway_responses_total', 'Responses by HTTP status', () =>
    Object.fromEntries(server.statusCounts),
  );
}
