// The per-user metadata quota, which mostly counts piece hashes. Listed files beyond it are refused. Earlier versions
// and removed files count too, but are evicted automatically.
import { MtError } from '../../codec/errors.ts';
import { EVICTED_SHARE, metadataSizeOf } from './limits.ts';
import type { Content, File, User } from './records.ts';
import type { State } from './state.ts';
import { forgetVersion, inOrderOfForgetting, VERSIONS_SINCE } from './versions.ts';

/** @param instead the listed file that this content replaces. */
export function hasMetadataRoom({ policy, version }: State, user: User, content: Content, instead?: File): boolean {
  const more = metadataSizeOf(content) - (instead ? metadataSizeOf(instead.content) : 0);
  return version < 2 || more <= 0 || user.metadataBytes - user.retiredBytes + more <= policy.metadataPerUser;
}

/** @throws MtError FORBIDDEN */
export function requireMetadataRoom(state: State, user: User, content: Content, instead?: File): void {
  if (hasMetadataRoom(state, user, content, instead)) return;
  const { metadataPerUser } = state.policy;
  const kib = (bytes: number) => `${Math.ceil(bytes / 1024)} KiB`;
  throw new MtError(
    'FORBIDDEN',
    `What the trackers keep about your files takes ${kib(user.metadataBytes - user.retiredBytes)}; with this one it would be more than the ${kib(metadataPerUser)} allowed`,
    'Remove files that nobody needs (mt remove_file <group_id> <file_name>), or ask the people who run the trackers for more: mt trackerd limits --metadata-per-user SIZE',
  );
}

/** The user's oldest ones go when all that the user published takes more than one may have. */
export function makeMetadataRoom(state: State, user: User): void {
  const { metadataPerUser } = state.policy;
  if (state.version < VERSIONS_SINCE || user.metadataBytes <= metadataPerUser || user.retiredBytes === 0) return;
  const own: File[] = [];
  state.retired.each((file) => {
    if (file.publisher === user) own.push(file);
  });
  // Frees a little more than needed, since scanning all of them is slow.
  const enough = metadataPerUser - Math.floor(user.retiredBytes / EVICTED_SHARE);
  for (const file of inOrderOfForgetting(state, own)) {
    if (user.metadataBytes <= enough) return;
    forgetVersion(state, file);
  }
}
