// The file names that Windows reserves or forbids, for programs on any system and for the page.

const DEVICE = /^(?:con|prn|aux|nul|conin\$|conout\$|com[0-9¹²³]|lpt[0-9¹²³]) *(?:[.:]|$)/i;
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for.
const FORBIDDEN = /[<>:"/\\|?*\x00-\x1f]|[. ]$/;

/** Reports whether Windows refuses a name. It takes one name, not a path. */
export function isRefusedByWindows(name: string): boolean {
  return FORBIDDEN.test(name) || DEVICE.test(name);
}
