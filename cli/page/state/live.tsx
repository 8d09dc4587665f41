// A daemon query whose result is refreshed while its view is visible.
import { useSignal } from '@preact/signals';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import type { ControlApi } from '../../../codec/control/control-api.ts';
import type { Params, Result } from '../../../codec/wire/rpc-types.ts';
import { createPoller, RequestError } from '../api/server.ts';
import { isInBanner, startPolling } from './page-state.ts';

/** Slow queries are repeated less often, so that they take at most a tenth of the time. */
const REST_FACTOR = 10;
const REST_MS_MAX = 20_000;

export interface QueryState<R> {
  /** The latest result; null before the first. */
  readonly data: R | null;
  /** The error of the last request. */
  readonly problem: RequestError | null;
  /** Refreshes at once, after a change. */
  readonly refresh: () => Promise<void>;
}

/** Polls a control method while the component is mounted. @param params null disables the query. */
export function useQuery<M extends keyof ControlApi & string>(
  method: M,
  params: Params<ControlApi, M> | null,
  everyMs: number,
): QueryState<Result<ControlApi, M>> {
  const data = useSignal<Result<ControlApi, M> | null>(null);
  const problem = useSignal<RequestError | null>(null);
  const paramsKey = JSON.stringify(params);
  const poll = useMemo(() => createPoller(method), [paramsKey]);
  const restsUntil = useRef(0);

  const refresh = async () => {
    if (params === null) return;
    const beganMs = performance.now();
    try {
      data.value = (await poll(params)) ?? data.value;
      const nowMs = performance.now();
      restsUntil.current = nowMs + Math.min((nowMs - beganMs) * REST_FACTOR, REST_MS_MAX);
      problem.value = null;
    } catch (error) {
      if (error instanceof RequestError) problem.value = error;
    }
  };

  const refreshIfDue = async () => {
    if (performance.now() >= restsUntil.current) await refresh();
  };
  useEffect(() => {
    restsUntil.current = 0;
    return startPolling(refreshIfDue, everyMs);
  }, [paramsKey]);
  return { data: data.value, problem: problem.value, refresh };
}

/** The placeholder for a pending or failed query. */
export function Loading({ problem }: { problem: RequestError | null }) {
  if (problem === null) return <p class="quiet loading">Loading …</p>;
  if (isInBanner(problem)) return <p class="quiet loading">This cannot be shown right now.</p>;
  const advice = problem.advice;
  return (
    <p class="problem">
      {problem.message}.{advice && ` ${advice}`}
    </p>
  );
}
