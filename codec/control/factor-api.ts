// The control API for the second factor and login codes. Part of control-api.ts.
import * as v from 'valibot';
import { countSchema, passwordSchema } from '../ids.ts';
import { factorStatusSchema, otpSchema, withOtp } from '../tracker/factor-rpc.ts';
import { change, read } from './control-method.ts';

export const factorApi = {
  second_factor_status: read({}, factorStatusSchema),
  /** Draws a secret for an app, in base 32 and as the address for its QR code. It stores nothing. */
  new_second_factor: read({}, v.strictObject({ secret: v.string(), uri: v.string() })),
  /**
   * `code`: the new app's present one. `otp`: the code of the app that it replaces, or a recovery code. The recovery
   * codes are returned once, and only their hashes are stored.
   */
  second_factor_on: change(
    { password: passwordSchema, secret: otpSchema, code: otpSchema, ...withOtp },
    v.strictObject({ recovery_codes: v.array(v.string()) }),
  ),
  second_factor_off: change({ password: passwordSchema, ...withOtp }),
  /** The code has the form of an invitation. `url`: the gateway's page with it; null without a gateway. */
  login_code: change({}, v.strictObject({ code: v.string(), url: v.nullable(v.string()), expires_at: countSchema })),
};
