// Lists the metrics that each program registers. No value is read, so the programs need not run.
import { describeDisk, describeServer, describeTracker } from '../../cluster/metrics.ts';
import type { Metrics } from '../../codec/service/gauges.ts';
import { describeDaemon } from '../../daemon/control/status/metrics.ts';
import { describeGateway } from '../../daemon/gateway/metrics.ts';

function rowsOf(...describers: ((metrics: Metrics, program: never) => void)[]): string[][] {
  const rows: string[][] = [];
  const typeOf = (name: string) => (name.endsWith('_total') ? 'counter' : 'gauge');
  const recorder = {
    gauge: (name, help) => rows.push([`\`${name}\``, typeOf(name), help]),
    gaugeBy: (label, name, help) => rows.push([`\`${name}{${label}}\``, typeOf(name), help]),
    histogram: (name, help) => rows.push([`\`${name}\``, 'histogram', help]),
  };
  for (const describe of describers) describe(recorder as never, { certificate: () => true } as never);
  return rows;
}

export const METRICS: Record<string, string[][]> = {
  'The server': rowsOf(describeServer),
  'A tracker': rowsOf(describeTracker, describeDisk),
  'The gateway': rowsOf(describeGateway),
  'A daemon, or the store': rowsOf(describeDaemon),
};
