// The methods of the trackers that a daemon may call while nobody is logged in.

export const WITHOUT_SESSION: ReadonlySet<string> = new Set([
  'login',
  'create_user',
  'join',
  'open_invitation',
  'find_user',
  'tracker_status',
  'read_clocks',
]);
