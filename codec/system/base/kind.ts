// Identifies the operating system. Only this directory uses it: every platform difference has a function here.

export type System = 'linux' | 'macos' | 'windows';

/** The BSDs count as Linux without /proc. */
export const SYSTEM: System =
  process.platform === 'win32' ? 'windows' : process.platform === 'darwin' ? 'macos' : 'linux';
