// A private Prometheus registry with the state of the process: event-loop delay, memory, open files, garbage
// collection. The library is loaded only when metrics are enabled.
import type { Gauge, Registry } from '@prometheus-io/client';

/** The library's own 100 ms would keep an idle program busy. */
const UTILIZATION_SAMPLE_MS = 10_000;

/** Called at each scrape. With null the metric has no sample. */
type Read<T> = () => T | null | Promise<T | null>;

export interface Histogram {
  observe(seconds: number): void;
}

export interface Metrics {
  readonly registry: Registry;
  /** Registers a gauge, or a counter if the name ends in `_total`, as in Prometheus' conventions. */
  gauge(name: string, help: string, read: Read<number>): void;
  /** As `gauge`, with one sample for each value of the label. */
  gaugeBy(label: string, name: string, help: string, read: Read<Readonly<Record<string, number>>>): void;
  /** Registers a histogram. @param buckets upper bounds in seconds. */
  histogram(name: string, help: string, buckets: readonly number[]): Histogram;
}

export async function createMetrics(version: string): Promise<Metrics> {
  const client = await import('@prometheus-io/client');
  const registry = new client.Registry();
  client.collectDefaultMetrics({ register: registry, eventLoopUtilizationTimeout: UTILIZATION_SAMPLE_MS });

  const add = (name: string, help: string, labelNames: string[], read: Read<(readonly [object, number])[]>): void => {
    const Family = name.endsWith('_total') ? client.Counter : client.Gauge;
    new Family({
      name,
      help,
      labelNames,
      registers: [registry],
      async collect() {
        const samples = await read();
        this.reset();
        // The library resets a metric without labels to 0.
        if (samples === null) this.remove({});
        for (const [labels, value] of samples ?? []) (this as Gauge<string>).inc({ ...labels }, value);
      },
    });
  };

  const metrics: Metrics = {
    registry,
    gauge: (name, help, read) =>
      add(name, help, [], async () => {
        const value = await read();
        return value === null ? null : [[{}, value]];
      }),
    gaugeBy: (label, name, help, read) =>
      add(name, help, [label], async () =>
        Object.entries((await read()) ?? {}).map(([key, value]) => [{ [label]: key }, value]),
      ),
    histogram: (name, help, buckets) =>
      new client.Histogram({ name, help, buckets: [...buckets], registers: [registry] }),
  };
  metrics.gaugeBy('version', 'mt_info', 'The version that runs', () => ({ [version]: 1 }));
  return metrics;
}
