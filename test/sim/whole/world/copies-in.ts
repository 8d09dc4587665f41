// Describes, for a story's trace, what a command to the trackers says about its daemon's copies.

const LISTS = ['hold', 'away', 'release', 'evict'] as const;

type Copy =
  Uint8Array | { readonly hash: Uint8Array } | { readonly file_name: string; readonly manifest_hash: Uint8Array };
type Command = Partial<Record<(typeof LISTS)[number], readonly Copy[]>>;

/** Returns '' if the command names no copy. A content appears as the start of its manifest's hash. */
export function copiesIn(command: Command): string {
  if ('manifest_hash' in command) return describe(command as Copy);
  return LISTS.flatMap((list) => (command[list]?.length ? `${list} ${command[list].map(describe)}` : [])).join('; ');
}

function describe(copy: Copy): string {
  if (copy instanceof Uint8Array) return Buffer.from(copy).toString('hex', 0, 2);
  return 'hash' in copy ? describe(copy.hash) : `${copy.file_name}:${describe(copy.manifest_hash)}`;
}
