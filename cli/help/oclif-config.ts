// oclif's Config without its discovery: commands come from the command table, so no manifest, no plugin and no
// package.json is looked for on disk. Parsing, command classes and help stay oclif's own.
import { Config } from '@oclif/core/config';
import { VERSION } from '../client/version.ts';

let made: Config | null = null;

/** Returns the process's one Config. Its `load()`, which searches the disk, is never called. */
export function oclifConfig(): Config {
  if (made === null) {
    made = new Config({ root: '/' });
    made.name = 'mini-torrent';
    made.bin = 'mt';
    made.version = VERSION;
  }
  return made;
}
