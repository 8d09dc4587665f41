// A private Prometheus registry with the state of the process: event-loop delay, memory, open files, garbage collection. prom-client is
// loaded only when metrics are asked for.
import type { Gauge, Registry } from 'prom-client';

type GaugeRow = readonly [labels: Readonly<Record<string, string>>, value: number];

/** A metric family, read at each scrape. */
export interface GaugeSpec {
  readonly name: string;
  readonly help: string;
  /** With labels: one row each. */
  readonly rows: () => readonly GaugeRow[] | Promise<readonly GaugeRow[]>;
  readonly labels?: readonly string[];
  /** Whether it is a monotonic counter. */
  readonly isCounter?: boolean;
}

export interface Histogram {
  observe(seconds: number): void;
}

export interface Metrics {
  readonly registry: Registry;
  gauge(spec: GaugeSpec): void;
  /** @param buckets upper bounds in seconds. */
  histogram(name: string, help: string, buckets: readonly number[]): Histogram;
}

export async function createMetrics(version: string): Promise<Metrics> {
  const client = await import('prom-client');
  const registry = new client.Registry();
  client.collectDefaultMetrics({ register: registry });
  const metrics: Metrics = {
    registry,
    gauge: ({ name, help, rows, labels = [], isCounter = false }) => {
      const Family = isCounter ? client.Counter : client.Gauge;
      new Family({
        name,
        help,
        labelNames: [...labels],
        registers: [registry],
        async collect() {
          const all = await rows();
          this.reset();
          for (const [own, value] of all) (this as Gauge).inc({ ...own }, value);
        },
      });
    },
    histogram: (name, help, buckets) =>
      new client.Histogram({ name, help, buckets: [...buckets], registers: [registry] }),
  };
  metrics.gauge({
    name: 'mt_info',
    help: 'The version that runs',
    labels: ['version'],
    rows: () => [[{ version }, 1]],
  });
  return metrics;
}

/** One number without labels. */
export function single(value: () => number): GaugeSpec['rows'] {
  return () => [[{}, value()]];
}
