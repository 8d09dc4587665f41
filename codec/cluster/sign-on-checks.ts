// What trackers and the cluster admin exchange about the checks at the sign-on provider. Part of admin-api.ts and
// tracker-channel.ts.
import * as v from 'valibot';
import { countSchema, idSchema, tokenSchema } from '../ids.ts';
import { providerProblemSchema, requirementSchema } from '../tracker/sign-on-api.ts';

/**
 * Why a sign-on or a check has not succeeded. The provider has `refused` it; a required claim is missing, is different,
 * or is left out for `too_many_groups`; the provider's `clock` is off; or the request has `failed` in another way.
 */
const REFUSAL_CAUSES = ['refused', 'claim_missing', 'claim_different', 'too_many_groups', 'clock', 'failed'] as const;
export type RefusalCause = (typeof REFUSAL_CAUSES)[number];

const fault = { cause: v.picklist(REFUSAL_CAUSES), problem: providerProblemSchema };
const problem = v.nullable(providerProblemSchema);

/** A sign-on or a check that has not succeeded. `at` is in Unix ms, and `user_id` is null for an unknown person. */
export const refusalSchema = v.strictObject({
  at: countSchema,
  during: v.picklist(['sign_on', 'check']),
  user_id: v.nullable(idSchema),
  ...fault,
});
export type Refusal = v.InferOutput<typeof refusalSchema>;

/** Asks the sign-on provider about an account. `problem` is set if, and only if, the result is `unknown`. */
export const signOnCheckMethod = {
  params: v.strictObject({ user_id: idSchema }),
  result: v.strictObject({ result: v.picklist(['confirmed', 'lapsed', 'unknown']), problem }),
};
export type CheckOutcome = v.InferOutput<typeof signOnCheckMethod.result>;

/**
 * Uses a refresh token once, and draws no conclusion. `confirmed_at` is the token's last success, in Unix ms.
 * `has_value` says whether the account has `value`, and is absent if the provider has not said.
 */
export const tokenUseMethod = {
  params: v.strictObject({ user_id: idSchema, token_id: tokenSchema, value: v.optional(requirementSchema) }),
  result: v.strictObject({
    fault: v.nullable(v.strictObject(fault)),
    confirmed_at: countSchema,
    has_value: v.optional(v.boolean()),
  }),
};
export type TokenOfUser = v.InferOutput<typeof tokenUseMethod.params>;
export type TokenUse = v.InferOutput<typeof tokenUseMethod.result>;

/** One tracker's view of the provider. */
export const signOnHealthSchema = v.strictObject({
  number: countSchema,
  /** The last use of at least one of its tokens got a verdict. */
  is_working: v.boolean(),
  /** The age of its latest verdict, or null if it has had none. */
  worked_ms_ago: v.nullable(countSchema),
  problem,
  refusals: v.array(refusalSchema),
});
export type SignOnHealth = v.InferOutput<typeof signOnHealthSchema>;
