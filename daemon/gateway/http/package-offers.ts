// Describes the installers to a visitor, with that of the visitor's own system first. /get/ and the members' page both
// show this.
import type { PackageOffer, PackageOffers } from '../../../codec/control/page-api.ts';
import {
  LINUX_INSTALLER_NAME,
  macInstallLine,
  type PackageIndex,
  type PackageSystem,
} from '../../../codec/http/packages.ts';

type Platform = 'windows' | 'macos' | 'linux-x64' | 'linux-arm64' | 'phone';

const UNSIGNED = 'The program is not signed, so Windows may warn you: choose “More info”, then “Run anyway”.';
const ARCHIVE = `In your file manager, extract the downloaded file. Then open “${LINUX_INSTALLER_NAME}”.`;
const DEBIAN =
  'Open the downloaded file with your software installer, which needs an administrator. Then open mini-torrent from the menu.';
const MACOS = 'Open the app Terminal, paste this line, and press Return. This has not been tested on a Mac.';

/** For each platform, the easiest way comes first. */
const FILES: readonly (readonly [PackageSystem, Platform, title: string, instructions: string])[] = [
  ['windows', 'windows', 'Windows', `Open the downloaded file. ${UNSIGNED}`],
  ['windows-zip', 'windows', 'Windows, as a ZIP file', `Extract the downloaded file, and open mt.exe. ${UNSIGNED}`],
  ['linux-x64', 'linux-x64', 'Linux', ARCHIVE],
  ['debian-amd64', 'linux-x64', 'Debian and Ubuntu', DEBIAN],
  ['linux-arm64', 'linux-arm64', 'Linux on ARM', ARCHIVE],
  ['debian-arm64', 'linux-arm64', 'Debian and Ubuntu on ARM', DEBIAN],
];

/** Platforms by User-Agent. The first match counts: Android's also contains "Linux", and an iPhone's "Mac OS X". */
const USER_AGENTS: readonly (readonly [RegExp, Platform])[] = [
  [/Android|iPhone|iPad|CrOS/, 'phone'],
  [/Windows/, 'windows'],
  [/Macintosh/, 'macos'],
  [/Linux (aarch64|arm64)/, 'linux-arm64'],
  [/Linux/, 'linux-x64'],
];

/** The message shown when the gateway has no installers to offer. */
export const NO_PACKAGES = {
  text: 'This server does not offer the program yet. Ask the person who runs it.',
  for_operator:
    'Build the downloads with “npm run package”, and copy dist/packages to the server. Then run “mt server stop” and “mt server start --packages DIR”, or add that option to “mt gateway”.',
} as const;
/** The message shown when the gateway's installers fail verification. */
export const DAMAGED_PACKAGES = {
  text: 'The downloads on this server are missing or damaged. Tell the person who runs it.',
  for_operator:
    'Copy the output of “npm run package” into the directory of --packages again. “mt server status” and the gateway’s log name the fault.',
} as const;
const NONE_FITS = {
  text: 'This server has no download for your system. Ask the person who runs it.',
  for_operator: 'Run “npm run package” for all systems, and copy its output into the directory of --packages.',
} as const;
const ON_PHONE = {
  text: 'The program is for Windows, macOS and Linux. On this device, use your team’s files in the browser.',
  for_operator: null,
} as const;

/** Returns the installers to offer to a browser. @param url the gateway's URL. */
export function packageOffersFor(index: PackageIndex, userAgent: string, url: string): PackageOffers {
  const all = FILES.flatMap(([system, platform, title, instructions]): [Platform, PackageOffer][] => {
    const file = index.files.find((offered) => offered.system === system);
    return file ? [[platform, { title, instructions, url: `/get/${file.name}`, size: file.size }]] : [];
  });
  const command = macInstallLine(index, `${url}/get/`);
  if (command) all.push(['macos', { title: 'macOS', instructions: MACOS, command }]);
  const visitors = USER_AGENTS.find(([pattern]) => pattern.test(userAgent))?.[1];
  const own = all.find(([platform]) => platform === visitors)?.[1] ?? null;
  const others = all.flatMap(([, offer]) => (offer === own ? [] : offer));
  const problem = own || !visitors ? null : visitors === 'phone' ? ON_PHONE : NONE_FITS;
  return { version: index.version, own, others, problem };
}
