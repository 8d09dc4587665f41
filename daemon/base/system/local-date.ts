// Formats the local date for use in file names.

/** Returns YYYY-MM-DD in this computer's time zone. */
export function localDate(unixMs: number): string {
  const at = new Date(unixMs);
  return [at.getFullYear(), at.getMonth() + 1, at.getDate()].map((part) => String(part).padStart(2, '0')).join('-');
}
