// Quoting in the advice of replies. Replies are part of the state, so the result must never change.

/** A name as it can be pasted into a shell. */
export function quotedName(name: string): string {
  return /^[\w.@%+=:,/-]+$/.test(name) && !name.startsWith('-') ? name : `'${name.replaceAll("'", `'\\''`)}'`;
}
