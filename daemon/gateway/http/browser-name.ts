// Names a browser for `mt computers`. The name is made of these fixed words only, so a User-Agent header cannot put
// text of its own there.

/** Browser names by User-Agent pattern. The first match counts, since browsers also name their ancestors. */
const BROWSERS = {
  Edg: 'Edge',
  'OPR/': 'Opera',
  'Firefox|FxiOS': 'Firefox',
  'Chrome|CriOS': 'Chrome',
  Safari: 'Safari',
};
const SYSTEMS = {
  Android: 'Android',
  iPhone: 'iPhone',
  iPad: 'iPad',
  Windows: 'Windows',
  'Mac OS': 'macOS',
  Linux: 'Linux',
};

/** Derives a label such as "Firefox browser on Android" from a User-Agent, using fixed words only. */
export function browserNameOf(userAgent: string): string {
  const find = (names: Readonly<Record<string, string>>) =>
    Object.entries(names).find(([pattern]) => new RegExp(pattern).test(userAgent))?.[1];
  const browser = find(BROWSERS);
  const system = find(SYSTEMS);
  return `${browser ? `${browser} browser` : 'Browser'}${system ? ` on ${system}` : ''}`;
}
