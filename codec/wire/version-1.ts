// Compatibility with release 0.1.0, which uses protocol version 1 and rejects responses with unknown fields. Fields
// that were added later are stripped from the responses that it receives.

/** The response fields that release 0.1.0 knows, by method, at any depth. These methods may gain fields freely. */
const KNOWN: Readonly<Record<string, readonly string[]>> = {
  list_groups: ['groups', 'next', 'group_id', 'owner', 'members', 'standing'],
  list_members: ['members', 'next', 'user_id', 'owner', 'online'],
  list_requests: ['requests', 'next', 'user_id', 'at'],
  list_seeders: ['seeders', 'next', 'user_id', 'pieces', 'complete'],
};

/** The response fields that later releases added to its other methods. A new field of such a method belongs here. */
const ADDED: Readonly<Record<string, readonly string[]>> = {
  create_user: ['similar'],
  list_files: ['copies', 'version', 'publisher', 'changed_at', 'outdated'],
  revoke_session: ['only_copies', 'losses', 'suspended_links'],
  leave_group: ['only_copies', 'losses'],
  remove_member: ['only_copies', 'losses', 'was_last_group', 'still_in', 'ended_links', 'revoked_invitations'],
  limits: ['scope'],
  locate_file: ['version'],
  watch_session: ['changed_files', 'changed_groups', 'purged_groups'],
  upload_file: ['version'],
  download_file: ['version', 'bytes_fetched', 'newer_version', 'sources'],
  show_downloads: ['newer_version', 'cause', 'args', 'sources'],
  status: ['outdated', 'only_here', 'only_here_files', 'cause', 'args', 'command'],
};

/** Strips the later fields from a response or event of this method. */
export function forVersion1(method: string, response: unknown): unknown {
  if (Object.hasOwn(KNOWN, method)) return filterFields(response, (name) => KNOWN[method]!.includes(name));
  if (Object.hasOwn(ADDED, method)) return filterFields(response, (name) => !ADDED[method]!.includes(name));
  return response;
}

function filterFields(value: unknown, isKept: (name: string) => boolean): unknown {
  if (Array.isArray(value)) return value.map((item) => filterFields(item, isKept));
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  const kept = Object.entries(value).filter(([name]) => isKept(name));
  return Object.fromEntries(kept.map(([name, item]) => [name, filterFields(item, isKept)]));
}
