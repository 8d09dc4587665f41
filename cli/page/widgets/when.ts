// Formats a time: the hour if it is today, otherwise the day.
const HOUR = new Intl.DateTimeFormat(undefined, { hour: '2-digit', minute: '2-digit' });
const DAY = new Intl.DateTimeFormat(undefined, { day: 'numeric', month: 'short', year: 'numeric' });

/** Formats a timestamp as a time of day if it is today, and otherwise as a date. */
export function formatWhen(unixMs: number): string {
  const date = new Date(unixMs);
  return date.toDateString() === new Date().toDateString() ? `today, ${HOUR.format(date)}` : DAY.format(date);
}
