// Identifies this build, so that a reported stack trace can be matched with its source maps.

/** Defined by the bundler (cli/packaging/commit.ts). */
declare const BUILD_COMMIT: string | undefined;

/** The Git commit that this program was built from, or 'unknown'. */
export const COMMIT: string = typeof BUILD_COMMIT === 'undefined' ? 'unknown' : BUILD_COMMIT;

/** Answers `--version`. The details go to stderr, because scripts and released installers match all of stdout. */
export function printVersion(program: string, version: string): void {
  process.stdout.write(`${program} ${version}\n`);
  process.stderr.write(`commit ${COMMIT}, Node ${process.versions.node}, ${process.platform}-${process.arch}\n`);
}
