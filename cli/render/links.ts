// Words about links, for `mt link` and the page. It is pure.
import type { LinkMakers, LinkRow } from '../../codec/tracker/link-api.ts';
import { formatSize } from './numbers.ts';

export const MAKERS: Readonly<Record<LinkMakers, string>> = {
  members: 'Every member except readers',
  admins: 'Only the owner and admins',
  nobody: 'Nobody',
};

export function describeLink({ received, newest, has_password }: LinkRow): string {
  const kind = received
    ? `upload: ${received.files} of ${received.files_max} files, ${formatSize(received.bytes)} of ${formatSize(received.bytes_max)}`
    : newest
      ? 'newest'
      : 'as it was';
  return has_password ? `${kind}, password` : kind;
}
