// Records the gateway's address at the trackers, where `mt link` finds it. That needs the cluster key, which a process that faces the
// internet must never hold, so `mt-trackerd limits` does it.
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { EXIT_OF } from '../../../codec/errors.ts';
import { ownProgram } from '../../../codec/system/own-files.ts';
import { shellWord } from '../../../codec/system/shell-word.ts';
import type { GatewayArguments } from './arguments.ts';

/** @returns `later` if the trackers did not answer. */
export function recordUrl(
  url: string,
  { trackerInfoFile, clusterKeyFile }: GatewayArguments,
  signal: AbortSignal,
): Promise<'recorded' | 'later' | 'refused'> {
  // From dist/daemon/, where this module is bundled.
  const script = () => fileURLToPath(new URL('../../cluster/bin/mt-trackerd.cjs', import.meta.url));
  const key = clusterKeyFile === null ? [] : ['--cluster-key', clusterKeyFile];
  const words = [ownProgram('trackerd', script), 'limits', '--gateway-url', url, '--tracker-info', trackerInfoFile];
  return new Promise((resolve) => {
    execFile(process.execPath, [...words, ...key], { signal }, (error) =>
      resolve(!error ? 'recorded' : error.code === EXIT_OF.NO_QUORUM ? 'later' : 'refused'),
    );
  });
}

export function howToRecord(url: string): string {
  return `Links need this address at the trackers. Where the cluster key is, run:\n  mt-trackerd limits --gateway-url ${shellWord(url)}\n`;
}
