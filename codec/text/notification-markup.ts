// On Linux a notification's body is markup, with links and images (Desktop Notifications Specification, "Markup"). It
// may contain display names, which other people choose.

export function escapeForNotification(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}

/** Escapes markup and also backslashes, since notify-send first expands C escapes, such as `\074` for "<". */
export function escapeForNotifySend(text: string): string {
  return escapeForNotification(text).replaceAll('\\', '\\\\');
}
