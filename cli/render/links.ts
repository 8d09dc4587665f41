// Messages about public links, for `mt link` and the page. It is pure.

import type { CreatedLink, Disclosure, IgnoredUpload } from '../../codec/control/link-control.ts';
import { describeVisitor } from '../../codec/text/link-text.ts';
import type { LinkMakers, LinkRow, LinkSuspension, OwnSuspendedLink } from '../../codec/tracker/link-api.ts';
import { listWithRest } from './lists.ts';
import { formatSize, plural } from './numbers.ts';

/** The label for each setting of who may create public links. */
export const LINK_MAKER_LABELS: Readonly<Record<LinkMakers, string>> = {
  members: 'Every member except readers',
  admins: 'Only the owner and admins',
  nobody: 'Nobody',
};

const SUSPENSIONS: Readonly<Record<LinkSuspension, string>> = {
  deleted: 'it was deleted',
  replaced: 'something else took its name',
  retired: 'a computer was retired, its maker left a department, or an account was reset, suspended or removed',
  recovered: 'the trackers were restored',
  merged: "a member's own directory of the same name was merged into it",
  hidden: 'its path now has a name that begins with a dot',
};
/** The most paths that are listed. The rest are only counted. */
const LISTED_MAX = 10;

/** Returns a short label for a public link's kind, such as "upload, password". */
export function describeLink({ upload, newest, has_password, shows_hidden, kind }: LinkRow): string {
  const what = upload ? 'upload' : newest ? 'newest' : 'as it was';
  const shown = kind !== 'live' ? what : upload ? 'live upload' : 'live';
  return [shown, has_password && 'password', shows_hidden && 'hidden files'].filter(Boolean).join(', ');
}

/** Describes how much of its quota an upload link has used. @returns '' for other links. */
export function describeReceived({ received }: LinkRow): string {
  if (!received) return '';
  return `${received.files} of ${received.files_max} files, ${formatSize(received.bytes)} of ${formatSize(received.bytes_max)}`;
}

/** Describes why a link does not fully work. @returns null if it does. */
export function describeLinkProblem({
  state,
  suspension,
  gone_files = 0,
  deleted_files = 0,
  partly_checked,
  incomplete,
}: LinkRow): string | null {
  if (state === 'suspended') return suspension ? `suspended: ${SUSPENSIONS[suspension]}` : 'suspended';
  if (state === 'paused') return 'paused until its maker signs on again';
  if (state === 'gone') return 'gone: no computer has its content';
  if (gone_files === 0 && deleted_files > 0)
    return `${partly_checked ? 'at least ' : ''}${plural(deleted_files, 'file')} deleted, and left out`;
  if (gone_files === 0) return incomplete ? 'changed files are gone' : null;
  return `${partly_checked || incomplete ? 'at least ' : ''}${plural(gone_files, 'file')} gone`;
}

/** Says which link is suspended, and why. The result contains an untrusted path. */
export function suspensionSentence({ path, suspension }: OwnSuspendedLink, groupName: string): string {
  return `Your link to ${path === '' ? groupName : `${groupName}/${path}`} is suspended, because ${SUSPENSIONS[suspension]}.`;
}

/** Says how many links a new setting of who may make them would end. @returns null if it ends none. */
export function describeEndedLinks(
  allow: LinkMakers,
  links: readonly LinkRow[],
  members: readonly { readonly user_id: string; readonly role?: string | undefined }[],
): string | null {
  const managers = new Set(
    members.flatMap(({ user_id, role }) => (role === 'owner' || role === 'admin' ? user_id : [])),
  );
  const { length } = links.filter(
    ({ user_id }) => allow === 'nobody' || (allow === 'admins' && !managers.has(user_id)),
  );
  if (length === 0) return null;
  return `${length === 1 ? '1 link stops' : `${length} links stop`} working for good. Changing the setting back does not undo that.`;
}

/** Describes the uploads that an ignore rule keeps out of the folder. The result contains untrusted paths and rules. */
export function describeIgnoredUploads(groupId: string, uploads: readonly IgnoredUpload[]): string {
  const names = uploads.slice(0, LISTED_MAX).map(({ path, rule }) => `${path} (rule ${rule})`);
  const list = names.join(', ') + (uploads.length > LISTED_MAX ? ' and more' : '');
  return `only the gateway has these uploads, which are ignored here: ${list}. Rename them on the gateway's page, or get one with: mt cat ${groupId} <path>`;
}

/** Names the hidden files that a link leaves out. The result contains untrusted paths. @returns null without any. */
export function describeLeftOutFiles({
  left_out = [],
  left_out_count = 0,
}: Pick<Disclosure, 'left_out' | 'left_out_count'>): string | null {
  return left_out_count === 0 ? null : `It leaves out hidden files: ${named(left_out, left_out_count)}.`;
}

/** Returns what a link's creator should know about its files. The result contains untrusted paths. */
export function disclosureWarnings(shown: Pick<CreatedLink, keyof Disclosure | 'unpublished'>): string[] {
  const {
    hidden = [],
    hidden_count = 0,
    unkept = [],
    unkept_count = 0,
    unhosted = [],
    unhosted_count = 0,
    unpublished,
  } = shown;

  const warnings: string[] = [];
  if (unpublished)
    warnings.push(
      `Visitors do not see this computer's unpublished changes, such as those of: ${unpublished.join(', ')}.`,
    );
  if (hidden_count > 0)
    warnings.push(`Visitors can also read hidden or ignored files: ${named(hidden, hidden_count)}.`);
  if (unhosted_count > 0)
    warnings.push(
      `Until the server or a keeper has these files, visitors get them only while a member's computer that has them is online: ${named(unhosted, unhosted_count)}.`,
    );
  if (unkept_count > 0)
    warnings.push(
      `No copy was kept of these files, so an edit or a deletion may take them out of the link: ${named(unkept, unkept_count)}.`,
    );
  return warnings;
}

/** Describes who can open the link, as the subject of a sentence. */
export function audienceOf({ url, reach }: Pick<CreatedLink, 'url' | 'reach'>, hasPassword: boolean): string {
  const where = reach === 'private' ? ` on the gateway's own ${isLoopback(url) ? 'computer' : 'network'}` : '';
  return `Anybody${where} with this address${hasPassword ? ' and the password' : ''}`;
}

/**
 * Returns warnings about a private address and a probably self-signed certificate. The trackers do not know the
 * gateway's certificate, but authorities rarely sign one for a host without a public name.
 */
export function reachNotes({ url, reach }: Pick<CreatedLink, 'url' | 'reach'>): string[] {
  const { protocol, hostname } = new URL(url);
  const isNamed = reach !== 'private' && !/^[\d.]+$|^\[/.test(hostname);
  const who = isLoopback(url) ? "Only the gateway's own computer can" : 'The internet cannot';
  return [
    ...(reach === 'private' ? [`${who} reach ${hostname}, which is a private address.`] : []),
    ...(protocol === 'https:' && !isNamed
      ? ['A gateway without a public name usually has a self-signed certificate, of which browsers warn.']
      : []),
  ];
}

export function isLoopback(url: string): boolean {
  return /^(localhost$|127\.|\[::1\])/.test(new URL(url).hostname);
}

function named(paths: readonly string[], count: number): string {
  return listWithRest(paths.slice(0, LISTED_MAX), count);
}

/** Describes a link's reported downloads: "3 times, last 14:05". @returns '' if the trackers do not count them. */
export function describeDownloads(
  { downloads, last_used_at }: Pick<LinkRow, 'downloads' | 'last_used_at'>,
  formatTime: (unixMs: number) => string,
): string {
  if (downloads === undefined) return '';
  if (downloads === 0 || !last_used_at) return 'never';
  return downloads === 1 ? `once, ${formatTime(last_used_at)}` : `${downloads} times, last ${formatTime(last_used_at)}`;
}

/** Returns a sentence, with a leading space, about the names that were typed for a delivery; '' without any. */
export function describeSenders(names: readonly string[]): string {
  // Others may have used the link at the same time, without a name.
  return names.length === 0 ? '' : ` The link was used by ${names.map(describeVisitor).join(', and by ')}.`;
}
