// The process's metrics come from a library, and an update of it must not rename one.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { createMetrics } from '../../../codec/service/gauges.ts';

const RELEASED = `
  process_cpu_user_seconds_total process_cpu_system_seconds_total process_cpu_seconds_total
  process_start_time_seconds process_resident_memory_bytes process_virtual_memory_bytes process_heap_bytes
  process_open_fds process_max_fds nodejs_eventloop_lag_seconds nodejs_eventloop_lag_min_seconds
  nodejs_eventloop_lag_max_seconds nodejs_eventloop_lag_mean_seconds nodejs_eventloop_lag_stddev_seconds
  nodejs_eventloop_lag_p50_seconds nodejs_eventloop_lag_p90_seconds nodejs_eventloop_lag_p99_seconds
  nodejs_active_resources nodejs_active_resources_total nodejs_active_handles nodejs_active_handles_total
  nodejs_active_requests nodejs_active_requests_total nodejs_heap_size_total_bytes nodejs_heap_size_used_bytes
  nodejs_external_memory_bytes nodejs_heap_space_size_total_bytes nodejs_heap_space_size_used_bytes
  nodejs_heap_space_size_available_bytes nodejs_version_info nodejs_gc_duration_seconds`;
const FROM_PROC = /^process_(virtual|heap|open|max)_/;
const test = suite('metrics');

test('every released metric of the process keeps its name', async () => {
  const text = await (await createMetrics('1.0.0')).registry.metrics();
  const expected = RELEASED.match(/\w+/g).filter((name) => process.platform === 'linux' || !FROM_PROC.test(name));
  assert.equal(
    expected.filter((name) => !text.includes(`# TYPE ${name} `)),
    [],
  );
});

test('a gauge whose value is unknown has no sample, instead of 0', async () => {
  const { gauge, registry } = await createMetrics('1.0.0');
  let value: number | null = null;
  gauge('free_bytes', 'Free space', () => value);
  assert.not.match(await registry.metrics(), /^free_bytes/m);
  value = 7;
  assert.match(await registry.metrics(), /^free_bytes 7$/m);
});

test.run();
