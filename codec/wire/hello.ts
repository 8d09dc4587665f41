// The one check of which program is at the other end. The first frame of every connection, in both directions, has the
// protocol versions that its sender accepts. If the two sides have none in common, the connection closes, and the error
// says which side to upgrade. No other file asks for a protocol version.
import * as v from 'valibot';
import { withCause } from '../causes/causes.ts';
import { MtError } from '../errors.ts';
import { countSchema } from '../ids.ts';
import { PROTOCOL_VERSION_MAX, PROTOCOL_VERSION_MIN } from '../versions.ts';

export const versionRangeSchema = v.strictObject({ min: countSchema, max: countSchema });
export type VersionRange = v.InferOutput<typeof versionRangeSchema>;

/** What trackers and peers accept. */
export const OWN_VERSIONS: VersionRange = { min: PROTOCOL_VERSION_MIN, max: PROTOCOL_VERSION_MAX };
/** What a client accepts of its tracker or daemon, since an older one would ignore parts of a request. */
export const CURRENT_VERSION: VersionRange = { min: PROTOCOL_VERSION_MAX, max: PROTOCOL_VERSION_MAX };
/** What the control socket accepts. Other people's clients send the version of the first public API for ever. */
export const CONTROL_VERSIONS: VersionRange = { min: 10, max: PROTOCOL_VERSION_MAX };
/** What `mt` accepts of a daemon that it only stops, which is the first step of that daemon's upgrade. */
export const ANY_VERSION: VersionRange = { min: 1, max: PROTOCOL_VERSION_MAX };

/**
 * Checks that both sides accept a version.
 * @param name the other program, as the subject of a sentence.
 * @throws MtError PROTOCOL_VERSION
 */
export function requireCommonVersion(own: VersionRange, other: VersionRange, name = 'The other program'): void {
  if (other.max < own.min) {
    const message = `${name} runs an older version of mini-torrent (protocol ${other.max}, and ${own.min} is needed)`;
    throw new MtError('PROTOCOL_VERSION', withCause(message, 'other_release'), 'Upgrade mini-torrent there.');
  }
  if (own.max < other.min) {
    const message = `${name} needs a newer version of mini-torrent than this one (protocol ${other.min}, not ${own.max})`;
    throw new MtError(
      'PROTOCOL_VERSION',
      withCause(message, 'needs_upgrade'),
      'Upgrade mini-torrent on this computer.',
    );
  }
}
