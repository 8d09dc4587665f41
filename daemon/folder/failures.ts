// Turns an error that stops a whole folder into a message, with what the user can do about it.
import { isMtError, MtError, toMtError } from '../../codec/errors.ts';
import { shellWord } from '../../codec/system/shell-word.ts';
import { fileError, isDiskFull, isErrno } from '../system/disk-error.ts';
import { errnoOf, RootChanged } from './disk.ts';
import { FolderMissing } from './engine.ts';
import { GroupReplaced } from './feed.ts';
import type { FolderRecord } from './store/folder-records.ts';

export function explainFailure(error: unknown, { mode, groupId, path }: FolderRecord): MtError {
  const directory = shellWord(path);
  const commands = {
    'two-way': [`mt sync ${groupId} ${directory}`, `mt unsync ${groupId}`],
    receive: [`mt keep ${groupId} ${directory}`, `mt unkeep ${groupId}`],
    send: [`mt watch ${directory} ${groupId}`, `mt unwatch ${directory}`],
  } as const;
  const [start, end] = commands[mode];
  const isGone = errnoOf(error) === 'ENOENT' || errnoOf(error) === 'ENOTDIR' || error instanceof RootChanged;
  if (isGone && mode === 'send') return new MtError('PATH_NOT_FOUND', 'this directory does not exist');
  if (isGone || error instanceof FolderMissing) {
    const what = isGone ? 'is gone' : 'is not the one that was kept there';
    const advice = `Mount it, or name its new place if you moved it. To fetch its files there again: ${start}`;
    return new MtError('PATH_NOT_FOUND', `The directory ${path} ${what}: its disk may not be mounted`, advice);
  }
  if (error instanceof GroupReplaced)
    return new MtError(error.code, error.message, `To go on with that group: ${start}`);
  if (isMtError(error, 'NOT_MEMBER', 'NO_SUCH_GROUP')) {
    const why =
      error.code === 'NOT_MEMBER' ? `You are no longer a member of ${groupId}` : `The group ${groupId} has ended`;
    return new MtError(error.code, `${why}: its files stay here, and no new ones come`, `End it with: ${end}`);
  }
  if (isMtError(error, 'PROTOCOL_VERSION')) {
    const advice = 'Upgrade every tracker. The folder then continues by itself.';
    return new MtError(
      error.code,
      'The trackers are of an older release, which cannot sync folders with this daemon',
      advice,
    );
  }
  if (errnoOf(error) === 'SQLITE_FULL' && isDiskFull(error)) {
    return new MtError('DISK_FULL', "The disk of the daemon's data directory is full", 'Free some space.');
  }
  return isErrno(error) ? fileError(error, path) : toMtError(error);
}

export function sentenceOf({ message, suggestion }: MtError): string {
  return suggestion ? `${message}. ${suggestion}` : message;
}
