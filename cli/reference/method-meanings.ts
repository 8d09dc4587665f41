// What the public methods do, and what those of their fields mean that no command prints.
import type { PublicMethod } from '../../codec/control/public-api.ts';
import { LINK_DAYS_DEFAULT, LINK_UPLOAD_BYTES_DEFAULT, LINK_UPLOAD_FILES_DEFAULT } from '../../codec/limits.ts';

export const PARTS = ['params', 'event', 'result'] as const;

/** Returns the start of a field's full name (meanings.ts). A result shares the meanings of the command's answer. */
export function ownerOf(method: PublicMethod, part: (typeof PARTS)[number]): string {
  return part === 'result' ? method : `${method}.${part}`;
}

export const METHOD_SUMMARIES: Readonly<Record<PublicMethod, string>> = {
  status: "Returns the daemon's state. It needs no login.",
  create_user: 'Creates an account, if the trackers allow that without an invitation. It does not log in.',
  login: 'Logs the daemon in. The login lasts across restarts, and applies to every client of this daemon.',
  logout: "Ends the daemon's login, and so its transfers.",
  whoami: 'Returns the user who is logged in.',
  create_group: 'Creates a group, which the user owns.',
  list_groups: "Lists groups, the user's own first.",
  join_group: 'Requests to join a group. Its owner or an admin decides.',
  leave_group: 'Leaves a group. If the user is its last member, the group ends.',
  list_requests: 'Lists the requests to join that the user may decide.',
  accept_request: 'Accepts a request to join.',
  reject_request: 'Rejects a request to join.',
  list_members: "Lists a group's members.",
  upload_file: 'Shares a file or a directory from where it is, so it must stay there. Events report the hashing.',
  list_files: "Lists a group's files in one response. For a large group, use `changes`, which is paged.",
  download_file:
    'Downloads a file, or a directory that was shared as one item. If the call is cancelled, the download continues until `cancel_download`.\n\nFor a directory of a synced folder, call [`download_directory`](#download_directory).',
  download_directory:
    'Downloads a directory with its symlinks and executable bits, as `mt download_file lab data/ out` does. It may be part of a synced folder, or shared as one item. Repeat the call to resume, or to fetch newer files.',
  show_downloads: "Lists this computer's downloads.",
  cancel_download: 'Stops a download, and deletes its partial file. The name of a directory stops all downloads in it.',
  stop_share: 'Stops sharing a file from this computer. It stays on the disk.',
  remove_file: 'Removes a file from the group, and so from every synced folder.',
  preview_purge_versions: 'Returns what `purge_versions` would do, or fails as it would. It changes nothing.',
  purge_versions:
    "Deletes a file's [earlier versions](../use/undo.md#purging-earlier-versions) for good. The file stays. Only the owner can do this.",
  sync: 'Starts or changes a synced folder. The files that are already in the directory are published.',
  unsync: 'Stops syncing a folder. Its files stay on the disk.',
  wait_for_folder: "Waits until this computer's folder is up to date.",
  changes: 'Returns one page of the [changes](#the-change-feed) after a cursor.',
  snapshot: "Gives the group's present state a name.",
  list_snapshots: "Lists a group's snapshots.",
  download_snapshot: 'Downloads a snapshot into a directory, or compares the two.',
  remove_snapshot: 'Removes a snapshot.',
  create_link: 'Creates a link for people without an account. Only this response has its address.',
  list_links: "Lists a group's links.",
  revoke_link: 'Ends a link.',
};

export const METHOD_MEANINGS: Readonly<Record<string, string>> = {
  'params.timeout_ms': 'How long the daemon waits for the trackers',
  'params.group_id': '',
  'params.user_id': '',
  'params.password': '',
  'params.link_id': '',
  'params.name': "The snapshot's name",
  'params.file_name': "The path in the group, such as `data/a.txt`, or a result's `file_name`",
  'params.umask': "The umask for new files and directories. Default: the daemon's",
  'create_user.similar': 'Always absent',
  'login.user_id': 'The account’s name, if it was given with other capital letters',
  'login.requests': 'How many requests to join wait for this user',
  'list_members.everyone_edits': "Every member may replace, restore and remove the group's files",
  'list_members.is_team': 'The group was created with `team`',
  'list_members.was_stored': "The server's store has left a copy of the group, which no purge reaches",
  'login.params.otp': "The authenticator app's code, or a recovery code",
  'create_group.params.team': 'Every member may edit, and the server stores the group',
  'create_group.params.display_name': 'The name that people see',
  'create_group.params.from': 'A group of yours, whose people the new one starts with',
  'create_group.params.store': 'The server does not store this group',
  'list_groups.params.part': 'Only groups whose name contains this text',
  'list_requests.params.group_id': 'Default: every group that the user owns or administers',

  'upload_file.params.path': 'An absolute path',
  'upload_file.params.replace': "Publish a new version of the group's file",
  'upload_file.params.force': 'Replace the newest version, even one that this computer never had',
  'upload_file.params.or_known': 'Succeed if the file is already shared from here',
  'upload_file.event.bytes_done': 'The bytes that are hashed',
  'list_files.params.removed': 'List the removed files that can be restored instead',
  'download_file.params.destination': 'The absolute path of [a directory or a file](downloads.md)',
  'download_file.params.force': 'Overwrite a different file at the destination',
  'download_file.params.detach, download_directory.params.detach': 'Respond before the download is complete',
  'download_file.params.peer, download_directory.params.peer': "Fetch only from this user's computers",
  'download_file.params.delete, download_directory.params.delete':
    "Remove a directory's downloaded, unchanged files that the group no longer has there",
  'download_file.params.dry_run, download_directory.params.dry_run':
    'Changes nothing, and lists the `steps` that the call would take',
  'download_file.params.no_target_directory, download_directory.params.no_target_directory':
    '`destination` is the copy itself, even if it is a directory',
  'download_file.params.update': 'Succeed even if this computer has the file already, here or elsewhere',
  'download_file.params.version': 'Default: the newest',
  'download_directory.params.path': "The path in the group, such as `data` or `data/`, or a result's `file_name`",
  'download_directory.params.destination':
    'The absolute path of [the copy, or of the directory to put it in](downloads.md)',
  'download_directory.params.force': 'As [`--force`](downloads.md)',
  'download_directory.params.update': 'As [`--update`](downloads.md)',
  'download_directory.path': 'The path in the group',
  'download_directory.state': '`downloading` only with `detach`',
  'download_directory.deleted': 'The number of files that `delete` has removed',

  'sync.params.path': "The folder's absolute path; null changes only `selection` or `paused`",
  'sync.params.selection': 'The paths that this computer keeps. The most specific entry decides. Default: unchanged',
  'sync.params.selection.only': 'Only these paths; empty for all',
  'sync.params.selection.skip': 'Not these paths',
  'sync.params.selection.pinned': 'Exceptions inside skipped directories',
  'sync.params.paused': 'Default: unchanged',
  'wait_for_folder.params.timeout_ms': 'How long to wait. Default: without a limit',
  'wait_for_folder.params.user_id': 'Also wait for one computer of this member',
  'wait_for_folder.params.everyone': 'Also wait for every computer that syncs or keeps the group',
  'wait_for_folder.params.leave_open': 'Neither publish nor wait for files that a program is still writing',
  'wait_for_folder.has_open': 'With `leave_open`: a program is still writing a file',

  'changes.params.after': 'The `cursor` of an earlier response. If it is absent or empty, the response is a reset',
  'changes.params.wait': 'Respond only when there is something new',
  'changes.cursor': 'Opaque. Store it after you have applied the rows, and continue from it',
  'changes.reset': 'Forget all earlier rows, because the whole tree follows',
  'changes.more': 'Further pages follow `cursor`',
  'changes.changes': 'The present state of each path that may have changed',
  'changes.changes.path': 'The path in the group',
  'changes.changes.kind': '`link` is a symlink, and `bundle` a directory that is shared as one item',
  'changes.changes.id': "The entry's identity, which survives edits and renames; 0 if it is removed",
  'changes.changes.version': 'Of a file or a bundle; otherwise 0',
  'changes.changes.size': 'The bytes of a file, or of a bundle with its listing; otherwise 0',
  'changes.changes.executable': '',
  'changes.changes.target': 'Of a symlink',
  'changes.changes.locked_by': "The user who holds the file's lock",

  'preview_purge_versions.params.path, purge_versions.params.path': 'The path of a file or an item in the group',
  'params.keep': 'How many of the newest earlier versions stay. Default: 0',
  'params.with_item': "Also purge an item's version that is unreadable, or has another file's only copy",
  'params.expect': 'Fail with `VERSION_CONFLICT` unless a preview would still return these two fields',
  'params.expect.revision, params.expect.versions': '',
  'purge_versions.params.yes': 'Must be true. Without it, the call fails with `NEEDS_ATTENTION`',

  'leave_group.params.yes':
    'Leave even if the group ends, or only this user has some of its files. Without it, that fails with `NEEDS_ATTENTION`',
  'sync.params.yes':
    'Start a first sync even if files may be private or purged. Without it, that fails with `NEEDS_ATTENTION`',
  'unsync.params.yes': 'Stop even if only this computer has some files. Without it, that fails with `NEEDS_ATTENTION`',
  'create_link.params.yes':
    "Create it even if visitors would see other visitors' uploads. Without it, that fails with `NEEDS_ATTENTION`",
  'stop_share.params.yes': 'Stop even if a snapshot loses a file. Without it, that fails with `NEEDS_ATTENTION`',
  'snapshot.params.yes': 'Succeed even if one edit could destroy a file. The snapshot is taken in any case',
  'download_snapshot.params.directory': 'An absolute path',
  'download_snapshot.params.check': 'Only compare, and fail with `INTEGRITY` if the directory differs',
  'download_snapshot.params.update': 'As [`--update`](downloads.md)',
  'download_snapshot.params.force': 'As [`--force`](downloads.md)',
  'download_snapshot.params.exclude': 'Patterns to leave out, in the syntax of `.gitignore`',
  'event.state': '',

  'create_link.params.path': "The path in the group, or a result's `file_name`; empty or `/` for the whole group",
  'create_link.params.mode':
    '`fixed` (the default) shows the present content, `newest` later changes too, and `upload` takes files',
  'create_link.params.live': 'The link follows its entry through moves. Not with `fixed`',
  'create_link.params.hidden': 'Visitors also see names that begin with a dot',
  'create_link.params.life_ms': `The time until the link expires. Default: ${LINK_DAYS_DEFAULT} days`,
  'create_link.params.files_max': `The most files that an upload link takes. Default: ${LINK_UPLOAD_FILES_DEFAULT}`,
  'create_link.params.bytes_max': `The most bytes that an upload link takes. Default: ${LINK_UPLOAD_BYTES_DEFAULT / 2 ** 30} GiB`,
  'create_link.params.title': "The heading of the link's page",
  'create_link.params.note': 'A message below the heading, which may have several lines',
  'create_link.params.password': 'What visitors must type. Default: none',
  'list_links.may_link': 'This user may make links',
  'list_links.may_live': 'Always true',
  'list_links.params.check':
    "Find the files of fixed links that no computer has. `quick` checks a link's first entries",
};
