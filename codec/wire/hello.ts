// Version negotiation. The first frame of every connection, in both directions, has the protocol versions that its
// sender supports. If the two sides have none in common, the connection closes with a clear error.
import * as v from 'valibot';
import { MtError } from '../errors.ts';
import { countSchema } from '../ids.ts';
import { PROTOCOL_VERSION_MAX, PROTOCOL_VERSION_MIN } from '../versions.ts';

export const versionRangeSchema = v.strictObject({ min: countSchema, max: countSchema });
export type VersionRange = v.InferOutput<typeof versionRangeSchema>;

/** The protocol versions that this build supports. */
export const OWN_VERSIONS: VersionRange = { min: PROTOCOL_VERSION_MIN, max: PROTOCOL_VERSION_MAX };

/**
 * Returns the highest version that both sides support.
 * @throws MtError PROTOCOL_VERSION if there is none.
 */
export function agreeOnVersion(own: VersionRange, other: VersionRange): number {
  const version = Math.min(own.max, other.max);
  if (version >= own.min && version >= other.min) return version;
  throw new MtError(
    'PROTOCOL_VERSION',
    `The versions of the two programs are too far apart (protocol ${own.min} to ${own.max} here, ${other.min} to ${other.max} there)`,
    other.max < own.min ? 'Install the newer version there too.' : 'Install the newer version here.',
  );
}
