// The requests for which a tracker hashes a password. They get more time than others.

/** Their default timeout. A slow server needs seconds for a hash, and its queue holds about 25 s of work. */
export const PASSWORD_CALL_MS_DEFAULT = 45_000;

/** Reports whether a request to the daemon or to a tracker makes the tracker hash a password. */
export function isPasswordCall(method: string, params: object): boolean {
  // The daemon generates this password if the request has none.
  if (method === 'operator_reset_password') return true;

  const fields: { password?: unknown; new_password?: unknown; user?: { password?: unknown } | null } = params;
  return typeof (fields.password ?? fields.new_password ?? fields.user?.password) === 'string';
}
