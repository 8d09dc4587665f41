// Connects to the daemon's socket after making sure that it belongs to this user, because passwords are sent to it. The
// directory of the socket is held open meanwhile, so that nobody can swap it between the check and the connection.
import { constants, existsSync, fstatSync, lstatSync, type Stats } from 'node:fs';
import { connect, type OnReadOpts, type Socket } from 'node:net';
import { basename, dirname } from 'node:path';
import { dataDirSocket, runtimeSocket } from '../../codec/system/base/default-paths.ts';
import { openDescriptor } from '../../codec/system/base/descriptor.ts';
import { ownUid } from '../../codec/system/base/users.ts';
import { DIRECTORY_HANDLE_FLAGS, pathThroughFd } from '../../codec/system/files/open-files.ts';
import { HAS_PIPES, type Pipe, readPipeFile } from '../../codec/system/network/pipes.ts';

const STICKY = 0o1000;
const OTHERS_WRITE = constants.S_IWGRP | constants.S_IWOTH;

/**
 * Connects to this user's daemon; root may connect to anyone's. On Windows the server must still prove that it knows
 * the pipe's key.
 * @returns the connecting socket, which reports later failures by its `error` event.
 * @throws NodeJS.ErrnoException: ENOENT, or EACCES if other users could put a socket there.
 */
export function connectToOwnDaemon(path: string, onread?: OnReadOpts): { socket: Socket; pipe: Pipe | null } {
  if (!HAS_PIPES) return { socket: connectHeld(withSocketFallback(path), onread), pipe: null };
  const pipe = readPipeFile(path);
  return { socket: connect({ path: pipe.name, onread }), pipe };
}

/**
 * Returns the socket in the data directory if the default socket is gone. A logout removes the runtime directory, but a
 * daemon that outlives it still listens there.
 */
export function withSocketFallback(path: string): string {
  if (existsSync(path) || path !== runtimeSocket(process.env)) return path;
  return existsSync(dataDirSocket(process.env)) ? dataDirSocket(process.env) : path;
}

function connectHeld(path: string, onread?: OnReadOpts): Socket {
  const uid = ownUid();
  if (uid === 0) return connect({ path, onread });
  using directory = openDescriptor(dirname(path), DIRECTORY_HANDLE_FLAGS);
  const held = `${pathThroughFd(directory.fd, dirname(path))}/${basename(path)}`;
  const isOwn = lstatSync(held).uid === uid && !mayOthersReplace(fstatSync(directory.fd), uid);
  if (!isOwn) throw Object.assign(new Error('others can put a socket there'), { code: 'EACCES' });
  // connect(2) is called synchronously, while the directory is still open.
  return connect({ path: held, onread });
}

function mayOthersReplace(directory: Stats, uid: number): boolean {
  const isTheirs = directory.uid !== uid && directory.uid !== 0;
  return isTheirs || ((directory.mode & OTHERS_WRITE) !== 0 && (directory.mode & STICKY) === 0);
}
