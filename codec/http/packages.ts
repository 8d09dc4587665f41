// The index of the downloads for members' computers. `npm run package` writes it, and a gateway serves it at
// /get/index.json.
import * as v from 'valibot';

export const PACKAGE_INDEX_NAME = 'index.json';

/** The file name of each system's download. */
export const PACKAGE_NAMES = {
  /** The installer. */
  windows: (version: string) => `mini-torrent-${version}-windows.exe`,
  /**
   * Contains mt.exe, which installs itself when it is opened. It is the download to offer if the installer is missing.
   */
  'windows-zip': () => 'mt-win-x64.zip',
  /** Contains the program LINUX_INSTALLER_NAME. An archive, because a browser saves no file as executable. */
  'linux-x64': (version: string) => `mini-torrent-${version}-linux-x64.tar.gz`,
  'linux-arm64': (version: string) => `mini-torrent-${version}-linux-arm64.tar.gz`,
  /** Needs an administrator. */
  'debian-amd64': (version: string) => `mini-torrent_${version}_amd64.deb`,
  'debian-arm64': (version: string) => `mini-torrent_${version}_arm64.deb`,
  /** Installed by `macInstallLine`. */
  'macos-arm64': (version: string) => `mini-torrent-${version}-macos-arm64.tar.gz`,
  'macos-x64': (version: string) => `mini-torrent-${version}-macos-x64.tar.gz`,
} as const;
/** A platform for which an installer is built. */
export type PackageSystem = keyof typeof PACKAGE_NAMES;

export const LINUX_INSTALLER_NAME = 'Install mini-torrent';

export const packageIndexSchema = v.object({
  version: v.pipe(v.string(), v.regex(/^\d{1,6}\.\d{1,6}\.\d{1,6}$/)),
  files: v.pipe(
    v.array(
      v.object({
        /** Needs no escaping in a path, a URL, a header or a shell. */
        name: v.pipe(v.string(), v.regex(/^\w[\w.-]{0,99}$/)),
        /** A PackageSystem. Other values pass, since a later release may add some. */
        system: v.pipe(v.string(), v.regex(/^[a-z\d-]{1,32}$/)),
        size: v.pipe(v.number(), v.safeInteger(), v.minValue(1)),
        sha256: v.pipe(v.string(), v.regex(/^[\da-f]{64}$/)),
      }),
    ),
    v.maxLength(64),
  ),
});
/** The list of a release's installers that a gateway offers, with their sizes and hashes. */
export type PackageIndex = v.InferOutput<typeof packageIndexSchema>;

/** Compares releases such as 0.9.1 and 0.10.0. */
export function isNewerVersion(version: string, than: string): boolean {
  const others = than.split('.').map(Number);
  const differences = version.split('.').map((part, i) => Number(part) - (others[i] ?? 0));
  return (differences.find((difference) => difference !== 0) ?? 0) > 0;
}

/** What `uname -m` prints on each kind of Mac. */
const MAC_PROCESSORS = new Map<PackageSystem, string>([
  ['macos-arm64', 'arm64'],
  ['macos-x64', 'x86_64'],
]);

/**
 * Returns the line that a Mac's user pastes into Terminal to download, verify, install and open the program. The line
 * detects the processor, which Safari does not reveal. The hash authenticates the download, so curl accepts a
 * self-signed certificate.
 * @param directoryUrl such as https://files.example.org/get/
 * @returns null if the index has no archive for macOS.
 */
export function macInstallLine({ files }: PackageIndex, directoryUrl: string): string | null {
  const choices = [...MAC_PROCESSORS].flatMap(([system, processor]) => {
    const file = files.find((each) => each.system === system);
    return file ? [`${processor}) f=${file.name} s=${file.sha256};;`] : [];
  });
  if (choices.length === 0) return null;
  const steps = [
    `case $(uname -m) in ${choices.join(' ')} *) echo "The server has no download for this Mac."; exit 1;; esac`,
    'd=$(mktemp -d)',
    'trap "rm -rf \\"\\$d\\"" EXIT',
    'cd "$d"',
    'curl -fgkO# "$0$f"',
    'echo "$s *$f" | shasum -a 256 -cs || { echo "The download is damaged. Nothing was installed. Try again."; exit 1; }',
    'tar -xzf $f',
    'mini-torrent/mt desktop install --open',
  ];
  return `sh -ec '${steps.join('; ')}' '${new URL(directoryUrl).href.replaceAll("'", '%27')}'`;
}
