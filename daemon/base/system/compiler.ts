// Tunes when V8 optimises a function. Node exposes this only through V8 flags.
import { setFlagsFromString } from 'node:v8';

/**
 * Raises V8's optimisation threshold. By default it recompiles a function after 400 calls, which cost an eighth of a
 * swarm's CPU time and finished only when the download did. Hot code is still optimised quickly.
 */
export function delayJitOptimisation(): void {
  setFlagsFromString('--invocation-count-for-maglev=5000');
  setFlagsFromString('--invocation-count-for-turbofan=20000');
}
