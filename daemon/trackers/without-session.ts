// The tracker methods that need no login.

export const WITHOUT_SESSION: ReadonlySet<string> = new Set([
  'login',
  'create_user',
  'join',
  'open_invitation',
  'find_user',
  'tracker_status',
  'read_clocks',
]);
