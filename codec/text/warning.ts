// Warnings about input that was accepted but may not mean what its author thinks. They go to stderr in all programs.

/** A callback for warnings about input that was accepted but may be a mistake. */
export type Warn = (sentence: string) => void;

export const WARNING_PREFIX = 'Warning: ';

export function warnOnStderr(sentence: string): void {
  process.stderr.write(`${WARNING_PREFIX}${sentence}\n`);
}
