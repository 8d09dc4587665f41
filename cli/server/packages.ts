// The server's warning about its stored `--packages`. A problem there does not prevent a start, because syncing does
// not need the packages.
import { isNewerVersion } from '../../codec/http/packages.ts';
import { PackageDirectory } from '../../codec/system/packages/package-directory.ts';
import { VERSION } from '../client/version.ts';
import { readDocument } from './files.ts';
import { errorSentenceOf, type ServerWarning } from './status.ts';

/** Returns a warning if the installers that the server offers for download are unusable or outdated. */
export async function packageWarnings(): Promise<ServerWarning[]> {
  const path = readDocument('options')?.packages;
  if (typeof path !== 'string') return [];
  const { index, problem } = await new PackageDirectory(path).check();
  const code = 'PACKAGES';
  if (problem)
    return [{ code, message: `${index ? 'Not every' : 'No'} download is offered: ${errorSentenceOf(problem)}` }];
  if (!index || !isNewerVersion(VERSION, index.version)) return [];
  const message = `The downloads in ${path} have version ${index.version}, and this server has ${VERSION}. Copy the new output of npm run package there.`;
  return [{ code, message }];
}
