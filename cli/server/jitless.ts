// The supervisor runs without V8's compilers, whose code would take 3 MiB. The single executable takes that option only
// from the environment.
const OPTION = ' --jitless';

/** Returns `env` with the Node option that disables V8's compilers, to save memory. */
export function withJitless(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return { ...env, NODE_OPTIONS: `${env.NODE_OPTIONS ?? ''}${OPTION}` };
}

/** Removes the option again, because the supervisor's children need the compilers and WebAssembly. */
export function removeJitless(env: NodeJS.ProcessEnv): void {
  if (env.NODE_OPTIONS?.endsWith(OPTION)) env.NODE_OPTIONS = env.NODE_OPTIONS.slice(0, -OPTION.length);
}
