// Whom the settings admit: compares a person's claims with `--require`. No result has a claim's value.

import { printable } from '../../../codec/ids.ts';
import type { Requirement } from '../../../codec/tracker/sign-on-api.ts';
import { ProviderError } from './provider-error.ts';

export type Claims = Readonly<Record<string, unknown>>;

/** Returns the refusal for the first requirement that none of the sources meets, or null if all are met. */
export function whyNotAdmitted(requirements: readonly Requirement[], sources: readonly Claims[]): ProviderError | null {
  for (const { claim, value } of requirements) {
    const found = sources.flatMap((claims) => findClaim(claims, claim));
    if (includesValue(found, value)) continue;

    const start = `This server does not admit that account: its claim "${printable(claim)}"`;
    if (found.length > 0) return new ProviderError('claim_different', `${start} is different from the required value`);
    // Entra names a claim in `_claim_names` instead of sending it, if the person has more than 200 groups.
    const isWithheld = sources.some((claims) => findClaim(claims._claim_names, claim).length > 0);
    if (!isWithheld) return new ProviderError('claim_missing', `${start} is missing`);
    return new ProviderError(
      'too_many_groups',
      `${start} is left out, because the account has too many groups (Entra sends at most 200)`,
    );
  }
  return null;
}

/**
 * Reports whether the claims have a value that a group follows. Returns null unless they meet every requirement on that
 * claim, since a claim that is missing, empty or cut short says nothing about a department.
 */
export function hasValue(
  requirements: readonly Requirement[],
  sources: readonly Claims[],
  wanted: Requirement,
): boolean | null {
  const required = requirements.filter(({ claim }) => claim === wanted.claim);
  // A check requests userinfo only if the ID token does not suffice, and a sign-on must come to the same result.
  const idToken = sources.slice(0, 1);
  const counted = whyNotAdmitted(required, idToken) === null ? idToken : sources;
  if (required.length === 0 || whyNotAdmitted(required, counted) !== null) return null;
  return includesValue(
    counted.flatMap((claims) => findClaim(claims, wanted.claim)),
    wanted.value,
  );
}

/** The option is text, so `email_verified=true` must match a boolean. */
function includesValue(found: readonly unknown[], value: string): boolean {
  return found.flat().some((item) => ['string', 'boolean', 'number'].includes(typeof item) && `${item}` === value);
}

/**
 * Returns a claim's value as a list of one, or an empty list if it is missing. If no claim has the whole name, its dots
 * are a path, as in `realm_access.roles`. A step of the path may have dots too, as a client's ID often has.
 */
function findClaim(claims: unknown, name: string): unknown[] {
  if (typeof claims !== 'object' || claims === null) return [];
  const entries = Object.entries(claims).filter(([, value]) => value !== null);
  const exact = entries.find(([key]) => key === name);
  if (exact) return [exact[1]];
  return entries.flatMap(([key, value]) =>
    name.startsWith(`${key}.`) ? findClaim(value, name.slice(key.length + 1)) : [],
  );
}
