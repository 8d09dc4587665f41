// Finds the path of the daemon's socket for a command.
import { defaultSocket, requireSocketPath } from '../../codec/system/base/default-paths.ts';
import { resolveTypedPath } from '../../codec/system/base/typed-path.ts';

/**
 * Returns the value of --socket, or else the daemon's default socket.
 * @throws MtError USAGE if the path is too long for a socket.
 */
export function socketPath(flag: string | undefined, env: NodeJS.ProcessEnv): string {
  return requireSocketPath(resolveTypedPath(flag || defaultSocket(env), env));
}
