// npm run check:node: fails if the npm registry has a newer Node of the pinned major version for any target.
import { execFileSync } from 'node:child_process';
import { isNewerVersion } from '../../codec/http/packages.ts';
import { TARGETS, type Target } from './targets.ts';

interface PinReport {
  readonly isOutdated: boolean;
  readonly line: string;
}

/** Compares each pin with the published versions. A target that lags only because nothing newer is published passes. */
export function checkPins(
  targets: readonly Pick<Target, 'name' | 'node'>[],
  versionsOf: (packageName: string) => readonly string[],
): PinReport[] {
  const pins = targets.map(({ name, node }) => {
    const [packageName, pinned] = node.split('@') as [string, string];
    const sameMajor = new RegExp(`^${Number.parseInt(pinned, 10)}\\.\\d+\\.\\d+$`);
    const published = versionsOf(packageName).filter((version) => sameMajor.test(version));
    return { name, pinned, newest: published.reduce(newerOf, pinned) };
  });
  const newestOfAll = pins.map(({ newest }) => newest).reduce(newerOf);
  return pins.map(({ name, pinned, newest }) => {
    if (newest !== pinned) return { isOutdated: true, line: `${name}: ${pinned} is outdated, pin ${newest}` };
    const state = pinned === newestOfAll ? 'is the newest' : `lags, ${newestOfAll} is not published for it`;
    return { isOutdated: false, line: `${name}: ${pinned} ${state}` };
  });
}

function newerOf(version: string, other: string): string {
  return isNewerVersion(other, version) ? other : version;
}

function publishedVersions(packageName: string): string[] {
  const options = { encoding: 'utf8', shell: process.platform === 'win32' } as const;
  return JSON.parse(execFileSync('npm', ['view', packageName, 'versions', '--json'], options));
}

if (import.meta.main) {
  const reports = checkPins(TARGETS, publishedVersions);
  for (const { line } of reports) console.log(line);
  if (reports.some(({ isOutdated }) => isOutdated)) {
    console.error('A newer Node is published. Follow "Update Node" in CONTRIBUTING.md.');
    process.exitCode = 1;
  }
}
