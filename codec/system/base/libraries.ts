// The oldest system libraries that the Linux programs run with. SQLite's prebuilt addon sets them; Node itself needs
// less.
import { MtError } from '../../errors.ts';

export const GLIBC_MIN = '2.34';
/** The symbol version of libstdc++, and the release of GCC that introduced it. */
export const LIBSTDCXX_MIN = { symbols: '3.4.29', gcc: 11 } as const;

/**
 * Converts an addon's load error to advice about old system libraries.
 * @returns null if the error has another cause.
 */
export function explainOldSystem(error: unknown): MtError | null {
  const missing = /version `((?:GLIBC|GLIBCXX|CXXABI)_[\d.]+)' not found/.exec(String(error))?.[1];
  if (!missing) return null;
  return new MtError(
    'PERMISSION', // the released code of this error
    `This system is too old: mini-torrent needs glibc ${GLIBC_MIN} and libstdc++ ${LIBSTDCXX_MIN.gcc}, and ${missing} is missing`,
    'Use Debian 12, Ubuntu 22.04, RHEL 9 or a later system, or run mini-torrent in a container.',
  );
}
