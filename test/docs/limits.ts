// The rows of docs/reference/limits.md: every limit that a user can meet, with the number taken from the constant that
// enforces it.

import * as tracker from '../../cluster/node/base/settings.ts';
import * as state from '../../cluster/state/base/limits.ts';
import { LOCKS_PER_GROUP_MAX } from '../../cluster/state/rules/files/locks.ts';
import { SNAPSHOTS_PER_GROUP_MAX } from '../../cluster/state/rules/files/tree-snapshots.ts';
import { LOGO_BYTES_MAX } from '../../codec/content/logo.ts';
import { GUARD_FILES_MIN, GUARD_SHARE_DIVISOR, GUARD_WINDOW_MS } from '../../codec/control/folder-api.ts';
import { THUMBNAIL_SOURCE_BYTES_MAX } from '../../codec/http/pictures.ts';
import * as codec from '../../codec/limits.ts';
import { SELECTED_PATHS_MAX } from '../../codec/limits.ts';
import { LINK_TEXT_LENGTH_MAX } from '../../codec/text/link-text.ts';
import { DAY_MS } from '../../codec/time.ts';
import {
  FOLLOWED_MAX,
  FOLLOWERS_MAX,
  GROUPS_REACHED_MAX,
  MEMBERSHIPS_AT_ONCE_MAX,
} from '../../codec/tracker/following-api.ts';
import { LOCK_HOURS_DEFAULT, LOCK_HOURS_MAX } from '../../codec/tracker/lock-api.ts';
import { PASSWORD_CALL_MS_DEFAULT } from '../../codec/tracker/password-calls.ts';
import { IGNORE_RULE_LENGTH_MAX, IGNORE_RULES_MAX } from '../../codec/tracker/tree-rpc.ts';
import { PEER_CONNECTIONS_DEFAULT } from '../../daemon/base/system/listen-defaults.ts';
import { ARCHIVE_SHARE_DEFAULT } from '../../daemon/folder/core/retention.ts';
import { DEBOUNCE_MS, LONE_MS } from '../../daemon/folder/engine/base/debounce.ts';
import { FOLDERS_MAX, STORE_FOLDERS_MAX } from '../../daemon/folder/service/modes.ts';
import * as gateway from '../../daemon/gateway/http/limits.ts';
import { FILE_SIZE_MAX } from '../../daemon/pieces/geometry.ts';
import * as thumbnail from '../../daemon/transfers/reader/thumbnail-limits.ts';

type Row = readonly [what: string, limit: string, note: string];

const count = (value: number): string => value.toLocaleString('en-US');
const rate = ({ burst, perSecond }: { burst: number; perSecond: number }): string =>
  `${count(burst)} at once, then ${perSecond < 1 ? `one every ${1 / perSecond} s` : `${perSecond} a second`}`;

/** In the largest unit that divides it. */
function inUnits(value: number, units: Readonly<Record<string, number>>): string {
  const [name, unit] = Object.entries(units).findLast(([, each]) => value % each === 0)!;
  return `${count(value / unit)} ${name}`;
}
const bytes = (value: number): string => `${count(value)} bytes`;
const size = (value: number): string => inUnits(value, { KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 });
const time = (ms: number): string => inUnits(ms, { s: 1_000, min: 60_000, hours: 3_600_000, days: 86_400_000 });

export const LIMITS: Readonly<Record<string, readonly Row[]>> = {
  'Names and files': [
    [
      'user or group name',
      `${codec.ID_LENGTH_MAX} characters`,
      'ASCII letters, digits, `.`, `_` and `-`; the first is a letter or digit',
    ],
    ['password', bytes(codec.PASSWORD_BYTES_MAX), ''],
    ['one name in a path', bytes(codec.FILE_NAME_BYTES_MAX), 'UTF-8, without `/`, `\\` and control characters'],
    ['path in a group', `${bytes(codec.TREE_PATH_BYTES_MAX)}, ${codec.TREE_DEPTH_MAX} levels`, ''],
    ['one file', size(FILE_SIZE_MAX), ''],
    [
      'a directory shared with `mt upload_file`',
      `${count(codec.TREE_ENTRIES_MAX)} entries, ${size(codec.TREE_BYTES_MAX)} of names`,
      'a synced folder has no such limit',
    ],
  ],
  Quotas: [
    ['groups that one user owns', count(state.GROUPS_PER_USER_DEFAULT), '`--groups-per-user`'],
    [
      "shared files on one user's computers; a file on two of them counts twice",
      count(state.FILES_PER_USER_NEW),
      '`--files-per-user`',
    ],
    [
      'the same, for a user who syncs or keeps a group',
      count(state.KEEPER_QUOTA_FACTOR * state.FILES_PER_USER_NEW),
      `${state.KEEPER_QUOTA_FACTOR} times \`--files-per-user\`. Further files still arrive, but do not count as copies. The store has no limit`,
    ],
    [
      'metadata of one user',
      size(state.METADATA_PER_USER_NEW),
      `\`--metadata-per-user\`. A file counts ${bytes(state.FILE_METADATA_BYTES)}, and each of its [pieces](formats.md#manifest) ${state.PIECE_METADATA_BYTES} more`,
    ],
    ['files, directories and symlinks of all users', count(state.ENTRIES_TOTAL_NEW), '`--entries-total`'],
  ],
  'Links and the gateway': [
    ['life of a link', time(codec.LINK_TTL_MS_MAX), `${codec.LINK_DAYS_DEFAULT} days by default`],
    [
      'files that a folder [preserves for a plain link](../use/links.md#a-plain-link-keeps-its-content)',
      size(codec.LINK_KEPT_BYTES_MAX),
      '`mt link` names the rest',
    ],
    [
      "a link's title; its note",
      `${count(LINK_TEXT_LENGTH_MAX.title)}; ${count(LINK_TEXT_LENGTH_MAX.note)} characters`,
      '',
    ],
    ["the logo on links' pages", size(LOGO_BYTES_MAX), 'PNG or JPEG'],
    ['app passwords of one user', count(codec.APP_PASSWORDS_PER_USER_MAX), ''],
    ['links of one user', count(codec.LINKS_PER_USER_MAX), `${count(codec.LINKS_PER_GROUP_MAX)} in one group`],
    [
      'what an upload link takes',
      `${count(codec.LINK_UPLOAD_FILES_DEFAULT)} files, ${size(codec.LINK_UPLOAD_BYTES_DEFAULT)}`,
      `\`--max-files\` (up to ${count(codec.LINK_UPLOAD_FILES_MAX)}), \`--max-size\``,
    ],
    [
      'browser and WebDAV sessions of one user',
      count(codec.BROWSERS_PER_USER_MAX),
      'a new one ends the oldest idle one',
    ],
    [
      "life of a browser's session",
      time(codec.SHORT_BROWSER_TTL_MS),
      `${time(codec.BROWSER_TTL_MS)} with **Stay logged in**; ${time(codec.WEBDAV_TTL_MS)} for WebDAV`,
    ],
    [
      'connections of a gateway',
      count(gateway.CONNECTIONS.total),
      `${gateway.STRANGERS_PER_ADDRESS_MAX} from one address before a login or a valid link`,
    ],
    [
      'requests of one address without a login or a link',
      rate(gateway.STRANGER_REQUESTS),
      `the page's own files are counted separately, up to ${count(gateway.PAGE_FILE_REQUESTS.burst)} at once`,
    ],
    ['wrong invitation codes of one address', rate(gateway.WRONG_CODES), ''],
    ['wrong links of one address', rate(gateway.WRONG_LINKS), 'valid links still work'],
    [
      'downloads through links at once',
      count(gateway.CONCURRENCY.linkDownloads.total),
      `${gateway.CONCURRENCY.linkDownloads.each} for one link; members have ${gateway.CONCURRENCY.memberDownloads.total} more`,
    ],
    [
      'downloads of the program at once',
      count(gateway.CONCURRENCY.packageDownloads.total),
      `${gateway.CONCURRENCY.packageDownloads.each} for one address`,
    ],
    [
      'uploads through links at once',
      count(gateway.CONCURRENCY.linkUploads.total),
      `${gateway.CONCURRENCY.linkUploads.each} for one link; members have ${gateway.CONCURRENCY.memberUploads.total} more`,
    ],
    [
      'a picture that gets a thumbnail',
      `${size(THUMBNAIL_SOURCE_BYTES_MAX)}, ${thumbnail.PIXELS_MAX / 1e6} megapixels`,
      `decoded within ${time(thumbnail.DECODE_MS_MAX)} and ${size(thumbnail.DECODER_BYTES_MAX)}; others get an icon`,
    ],
    ["a request's headers", `${size(gateway.HEADER_BYTES_MAX)} in ${time(gateway.TIMEOUTS.headersMs)}`, ''],
    [
      'slowest upload',
      `${size(gateway.UPLOAD_BYTES_PER_WINDOW_MIN)} in ${time(gateway.TIMEOUTS.bodyWindowMs)}`,
      `a download may stall for ${time(gateway.TIMEOUTS.sendMs)}`,
    ],
  ],
  Folders: [
    [
      'synced, kept and watched directories of one daemon',
      count(FOLDERS_MAX),
      `the server's store keeps up to ${count(STORE_FOLDERS_MAX)} groups`,
    ],
    ['folders of one member in one group', count(state.FOLDERS_PER_MEMBER_MAX), 'over all computers'],
    [
      'computers of one member that sync or keep one group',
      count(state.KEEPERS_PER_MEMBER_MAX),
      'a further one replaces the one that has been offline longest, unless that has the only copy of a file',
    ],
    [
      'time that a file must stay unchanged before it syncs',
      `${time(DEBOUNCE_MS)}; ${LONE_MS / 1000} s for [a single small edit](rules.md#when-a-change-is-published)`,
      'a file that is [open for writing](rules.md#files-that-are-being-written) waits longer',
    ],
    [
      'ignore rules',
      `${count(IGNORE_RULES_MAX)} of ${IGNORE_RULE_LENGTH_MAX} characters`,
      'for the group; each computer may have as many local rules',
    ],
    ['all ignore rules of a group', `${count(state.IGNORE_RULES_LENGTH_MAX)} characters`, ''],
    ['paths in `--only`, and in `--skip`', count(SELECTED_PATHS_MAX), ''],
    [
      'earlier versions of a file that a [safe first sync](rules.md#missing-disks-backups-and-clones) recognises',
      count(state.PAST_CONTENTS_MAX),
      'an even older local file becomes a conflict copy',
    ],
    [
      'deletions and overwrites at which the guard asks',
      `${GUARD_FILES_MIN} files and 1/${GUARD_SHARE_DIVISOR} of the folder, within ${time(GUARD_WINDOW_MS)}`,
      '`mt sync --guard off`',
    ],
    ['locks in one group', count(LOCKS_PER_GROUP_MAX), ''],
    ['one lock', `${LOCK_HOURS_MAX} hours`, `${LOCK_HOURS_DEFAULT} hours by default`],
  ],
  'Versions and history': [
    [
      'time that folders keep replaced and deleted files',
      time(codec.VERSION_RETENTION_MS),
      '`--undo-days` extends it. `mt keep --versions` keeps earlier versions for as long as their file exists',
    ],
    ["a folder's version archive", `${100 * ARCHIVE_SHARE_DEFAULT}% of its disk`, '`mt sync --archive-limit`'],
    ['snapshots of one group', count(SNAPSHOTS_PER_GROUP_MAX), ''],
    [
      'earlier versions of one file',
      count(state.RETIRED_PER_FILE_MAX),
      `the latest ${state.LATEST_VERSIONS_KEPT} stay; older ones are thinned out`,
    ],
    [
      "a group's history at the trackers: earlier versions, deleted files and events",
      `${codec.VERSION_RETENTION_MS / DAY_MS} days`,
      'a version stays longer while a computer has it or a snapshot contains it. `mt trackerd events` reads the whole log',
    ],
    [
      "the size of a group's history",
      size(state.HISTORY_PER_GROUP_DEFAULT),
      `\`mt trackerd limits --history-per-group\`. Beyond it, the trackers forget the oldest versions, deleted files and events, except what a snapshot contains. A version counts as much as in the metadata quota. A change or an event counts ${state.HISTORY_ROW_BYTES} bytes`,
    ],
  ],
  Accounts: [
    ['accounts', count(state.USERS_MAX), ''],
    ['new accounts from one address', rate(tracker.ACCOUNTS_PER_ADDRESS), ''],
    [
      'logged-in computers of one user',
      count(state.SESSIONS_PER_USER_MAX),
      'a new one logs out the one that has been offline longest',
    ],
    ['login codes of one user', count(state.LOGIN_CODES_PER_USER_MAX), 'a new one ends the oldest'],
    ['open invitations of one user', count(state.INVITATIONS_PER_USER_MAX), ''],
    [
      'one invitation',
      `${count(codec.INVITATION_GROUPS_MAX)} groups, ${count(codec.INVITATION_USES_MAX)} uses, ${time(codec.INVITATION_TTL_MS_MAX)}`,
      '',
    ],
    ['departments that one group follows', count(FOLLOWED_MAX), ''],
    ['groups that follow one group, or the provider', count(FOLLOWERS_MAX), ''],
    ['groups that one invitation admits to', count(GROUPS_REACHED_MAX), 'with those that follow its groups'],
    [
      'memberships that a command for several people changes',
      count(MEMBERSHIPS_AT_ONCE_MAX),
      'those in following groups count too. Adding or removing one person has no limit',
    ],
    [
      'failed logins without a wait',
      `${state.FREE_FAILURES_PER_USER} for a user, ${state.FREE_FAILURES_PER_ADDRESS} for an address`,
      `then the wait doubles from ${time(state.LOGIN_WAIT_FIRST_MS)} to ${time(state.LOGIN_WAIT_MAX_MS)}`,
    ],
  ],
  'Connections and timeouts': [
    [
      'connections to a tracker',
      `${count(tracker.CONNECTIONS_DEFAULT.total)}; ${count(tracker.CONNECTIONS_DEFAULT.perAddress)} from one address`,
      '`--max-connections`, `--max-connections-per-address`',
    ],
    [
      'connections to a daemon',
      `${count(PEER_CONNECTIONS_DEFAULT.total)}; ${count(PEER_CONNECTIONS_DEFAULT.perAddress)} from one address`,
      'the same options',
    ],
    [
      'wait for a quorum',
      time(tracker.COMMAND_MS_DEFAULT),
      'for each page of a listing; `--timeout` covers all pages together',
    ],
    ['wait for a command with a password', time(PASSWORD_CALL_MS_DEFAULT), '`--timeout`'],
    ['silence after which a daemon counts as offline', time(codec.LEASE_MS), ''],
    ['life of a ticket', time(codec.TICKET_TTL_MS), 'without trackers, a running transfer ends when its ticket does'],
  ],
};
