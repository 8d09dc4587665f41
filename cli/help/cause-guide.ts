// Explains every cause, for `mt help <cause>` and docs/reference/errors.md. Most troubles of a path have a fixed
// message that says enough. The others get their message where they occur, so their meaning and remedy stand here.
import type { Cause } from '../../codec/causes/cause.ts';
import { CAUSES, type CauseName } from '../../codec/causes/causes.ts';
import type { ERROR_CAUSES } from '../../codec/causes/error-causes.ts';
import type { FOLDER_CAUSES } from '../../codec/causes/folder-causes.ts';

/** In both texts, `<name>` stands for the cause's argument of that name, and capitals for what the user fills in. */
type Entry = readonly [meaning: string, remedy: string];

const END_FOLDER = 'The files stay on this computer. End the folder with `mt unsync`, `mt unkeep` or `mt unwatch`';
const CORRECT_PROXY = 'Correct it with `mt proxy HOST:PORT`, or remove it with `mt proxy off`';
const RAISE = 'Remove what is not needed, or ask whoever runs the server to raise it with `mt trackerd limits`';
const CONTINUES = 'It continues by itself';
const REPORTED_LATER = 'Leave the daemon running: it reports that as soon as a tracker answers';

// biome-ignore format: one row for each cause
const OF_FOLDERS: Partial<Record<keyof typeof FOLDER_CAUSES, Entry>> = {
  folder_taken: ['Another daemon has begun to sync or keep the group in this directory', 'Stop syncing or keeping it on this computer, or name another place: `mt sync GROUP DIRECTORY`'],
  folder_missing: ['The folder was moved, renamed or deleted, or its disk is not mounted. Nothing is deleted from the group', 'Mount the disk, or name the new place: `mt sync GROUP DIRECTORY`'],
  not_member: ['You have left <group>, or were removed from it', END_FOLDER],
  access_ended: ['You are a guest, and were removed from <group>, or it was deleted', END_FOLDER],
  group_ended: ['The group <group> was deleted', `${END_FOLDER}. If a new group has its name, \`mt sync <group> DIRECTORY\` syncs with that one`],
  retired: ['This computer was retired from <group>, as by `mt computers --forget`', 'To use the group here again, log in again'],
  older_trackers: ['The trackers run an older release than this daemon', 'Upgrade the server. Syncing then continues by itself'],
  needs_upgrade: ['The trackers no longer admit this version of mini-torrent', 'Upgrade it on this computer'],
  cloned: ['Another computer uses a copy of this data directory', 'On one of the two: stop the daemon, delete `identity.pem` in its data directory, start it, and log in again'],
  newer_data: ['A newer version of mini-torrent has written the data on this computer. Nothing was changed', 'Install that version again'],
  not_started: ['The daemon cannot open its database of folders. Your files are unchanged', 'Check the disk of its data directory, then restart the daemon'],
  held: ['The guard holds back a change that deletes or overwrites many files', 'Publish it with `mt sync GROUP --confirm`. Or get the files back with `mt sync GROUP --undo`, which gives up every unpublished change'],

  disk_full: ['The disk is full', 'Free some space. Syncing then continues by itself'],
  no_space: ['The disk is full, apart from a reserve for other programs', 'Free some space, or leave a directory out: `mt free <group> PATH`'],
  store_full: ["Only this computer has some files, and the server's store has no room", 'Tell whoever runs the server, and keep the files on this computer'],
  server_full: ["The server's disk is full, apart from a reserve for the tracker and for uploads", 'Free some space, or limit this copy: `mt keep <group> DIRECTORY --room SIZE`'],
  over_quota: ["This keeper's `--room` is too small for <count> of the files", 'Run `mt keep` again with more room, or add another keeper'],

  no_source: ['No online computer can send the file, or the pieces that are still missing', 'Turn on one that has it. A store or a keeper prevents such waits'],
  unreached: ["The file is on <user>'s computer, which is online but cannot be reached", 'If it lasts, run `mt doctor` on both computers'],
  all_unreached: ['Several users have the file, and none of their computers can be reached', 'If it lasts, run `mt doctor`'],
  not_sent: ["<user>'s computer is listed as having the file, but refused, failed, is paused, or no longer has that version", 'The daemon keeps trying. If it lasts, run `mt status` on that computer'],
  large_packets: ['The connection opens, but large packets get lost, as in some VPNs', 'Give the VPN a smaller MTU, at either end: 1280 passes everywhere'],
  limited: ["This computer's download limit slows the transfer", 'Wait, or raise it with `mt limits --down RATE`'],
  awaiting_turn: ['This computer fetches a few files at a time, and others come first', CONTINUES],
  queued: ['The computers that have the file limit their uploads, or serve others first', CONTINUES],
  connecting: ['The daemon is looking for computers that have the file, or connecting to them', CONTINUES],

  bad_name: ['A group cannot have this name, for the reason in <why>', 'Rename it'],
  disk_error: ['The system reports the error <code> for <path>', "Check the disk, and the system's log"],
  whole_unreadable: ['A directory that was shared as one item keeps your changes here, because its <file> cannot be read or keeps changing', "Check that file's permissions, or close the program that writes it"],
  needs_confirmation: ['It may be private, for the reason in <why>, so it is not published', 'Keep it here with `mt ignore GROUP PATH --local`, or publish it with `mt sync GROUP --confirm PATH`. In a watch, the message says how to publish it'],
};

// biome-ignore format: one row for each cause
const OF_ERRORS: Record<keyof typeof ERROR_CAUSES, Entry> = {
  other: ['No more exact cause is known', "Read the message, and `mt help` for the error's code"],

  offline: ['No tracker can be reached', 'Check the network and the server with `mt doctor`'],
  unavailable: ['A tracker answers, but the trackers are still starting, or too few of them reach each other', 'Try again. If it lasts, start those that `mt tracker_status` shows as down'],
  outcome_unknown: ['No answer came in time, so the command may or may not have taken effect', 'Check whether it did before you repeat it'],
  untrusted: ["The server's cluster key is not the one that this computer trusts, or this computer trusts none yet", 'Ask whoever runs it for its key, and whether it was replaced'],
  other_release: ["The server's release does not support this request", 'Upgrade the program that the message names'],
  proxy_unusable: ['The proxy setting cannot be used, for the reason in <why>', CORRECT_PROXY],
  proxy_unreachable: ['Neither the server nor the proxy at <proxy> can be reached', 'Check the network, and the address that `mt proxy` shows'],
  proxy_login: ['The proxy at <proxy> needs a valid user name and password', 'Set them with `mt proxy HOST:PORT --user NAME`'],
  proxy_scheme: ['The proxy at <proxy> demands a login by <scheme>, which is not supported', 'Ask whoever runs your network to allow Basic authentication, or this server without a login'],
  proxy_refuses: ['The proxy at <proxy> does not connect to the server', "Ask whoever runs your network to allow the server's address"],
  local_network: ['The server cannot be reached, perhaps because macOS denies access to the local network', 'Allow node in System Settings > Privacy & Security > Local Network'],
  upload_cut: ['The server stopped answering during an upload from the page', 'Upload the file again when the server is back'],
  overloaded: ['The trackers have too many commands waiting', 'Try again soon'],
  tracker_full: ["A tracker's disk is full", 'Free some space there. The tracker then continues by itself'],
  server_limit: ['The request would exceed a limit on what the trackers store', RAISE],
  raisable: ["A configured limit is reached, on a user's groups or shared files, or the server has as many accounts as it can hold", `${RAISE}. The limit on accounts is fixed`],
  no_gateway: ['Links and app passwords need a gateway, and the trackers know of none', 'Run one with `mt server start` or `mt gateway`'],
  unknown_gateway: ["The trackers do not know the gateway's key, so it cannot take uploads", 'Record the key with the command that `mt gateway` prints at its start'],
  logout_pending: ['You are logged out here, but the trackers do not know it yet', REPORTED_LATER],
  unshare_unchecked: ['The file is still shared, because the trackers could not say whether a snapshot needs this copy', 'Try again later, or add `--yes` to stop at once'],
  unshare_pending: ['This computer has stopped sharing the file, but the trackers do not know it yet', REPORTED_LATER],

  not_running: ['No daemon listens at the socket, or the socket cannot be opened', 'Start it with `mt daemon start`, or check `MT_SOCKET`'],
  runs_elsewhere: ['Another computer uses the same data directory, such as one in a home on a file server', 'Use mini-torrent on `<host>`, or set `XDG_STATE_HOME` to a directory on a local disk'],
  no_answer: ['The daemon did not answer in time, or the connection to it failed', 'Wait longer with `--timeout SECONDS`. If it lasts, restart the daemon'],
  other_daemon: ['The running daemon is of another version than this program', 'Restart it: `mt daemon stop`, then `mt daemon start`'],
  unknown_method: ['The program that was called has no method of that name', 'Check the name, or upgrade that program'],
  no_relay: ['Neither computer can connect to the other, and the server has no relay', 'Turn one on at the server, with `--relay` of `mt server start`'],
  not_writable: ['The daemon is not allowed to write <path>', 'Check its permissions. If another program has it open, close it there'],
  disk_away: ['The disk of <path> does not answer', 'Check that it is still connected and mounted'],
  part_missing: ['The partial file of a download is gone, or was replaced', 'Mount its disk, and the download continues. Otherwise `mt resume_download` fetches the missing pieces again'],
  shared_directory: ['Another daemon of <user> syncs or keeps the group in <path>, such as in a home on a file server', 'Give each computer its own directory, or end the folder on the other one'],
  own_data: ["The daemon's private data is in <path>", 'Name another directory'],
  other_network: ['The invitation is for another server than the one that this daemon uses', 'Join with a second daemon, which has its own `--data-dir` and `--socket`'],

  too_many_attempts: ['There were too many failed logins', 'Try again in <wait>, or use `mt login_code` on a computer that is logged in'],
  too_many_logins: ['The account is logged in on as many computers as are allowed', 'Log out of one, or end its login with `mt revoke_session`'],
  password_expired: ['The password that you were given has expired', 'Ask whoever runs the server for a new one'],
  login_code_needed: ['The server requires a second factor, and the account has no authenticator app', 'Run `mt login_code` where you are logged in, or ask an operator for a code'],
  ask_for_login_code: ['The login code was used, has expired, or is for another account', 'Make a new one with `mt login_code`, or ask an operator'],
  operator_needs_app: ["An operator needs an authenticator app that was set up with the server's login code", 'Run `mt trackerd users operator <user>` on the server, log in with its code, then run `mt second_factor on`. After such a login, the last command is enough'],
  not_admitted: ['The provider refused the sign-on, or the ID token lacks the claim that `--require` names', "Use your firm's account, or ask whoever runs the server"],
  sign_on_again: ['The account has lapsed, a new account needs a sign-on, or the last sign-on is too old for this', "Sign on at the server's page"],
  provider_down: ["The provider does not answer, or refuses the server's client", 'Try again later. On the server, see `mt trackerd sso status`'],
  name_in_use: ['A user or a group of that name exists', 'If it is not yours, choose another name'],
  not_for_guests: ['Guests cannot do this', 'Ask the person who invited you'],
  not_guests_group: ['You are a guest, and in no group of that name', 'List your groups with `mt list_groups`'],
  guest_role: ['A guest cannot have that role', 'Choose somebody else, or ask an operator for `mt operator guest USER --off`'],
  only_readers_remain: ['The owner would leave a group to a reader whom nobody has chosen', 'First run `mt transfer_ownership <group> <user>`, or remove the account with `--successor`'],
  only_guests_remain: ['The change would leave a group with only guests, or end a group that has guests', 'First add a colleague, or remove the guests'],
  ask_for_invitation: ['The invitation has expired, was used up or revoked, or does not admit this account', 'Ask a member for a new one'],
  no_join_request: ['You are not in the group, and no request of yours is waiting', 'Ask a member for an invitation, or use `mt join_group`'],
  ask_to_unlock: ['The file is locked by <user>', 'Ask that user to unlock it. `mt list_locks` shows when the lock expires'],
  group_archived: ['The group is archived, so its files cannot be changed', 'Its owner or an admin can reopen it: `mt archive_group GROUP --off`'],
  future_moment: ["The moment is in the future, by the trackers' clock", 'Name an earlier one'],
  before_history: ["The moment is before the group's retained history, which begins at <start>", 'Name a later one, or a snapshot'],

  no_such_version: ['The file has no such version, or no earlier one to restore', 'List its versions: `mt list_versions <group> <file>`'],
  version_lost: ['No computer has that version any more', 'Choose another from `mt list_versions <group> <file>`'],
  file_removed: ['The file was removed from the group', 'Bring it back with `mt restore_file <group> <file>`, or download it with `--version <version>`'],
  file_exists: ['The group has a different file of that name', 'Rename yours, or remove the other one first: `mt remove_file <group> <file>`'],
  replaced_meanwhile: ['A newer version by <user> was published, which this computer has not had', 'Look at it with `mt download_file <group> <file> DESTINATION`, or repeat your command with `--force` to replace it'],
  name_reused: ['The removed file cannot be restored, because a different file has its name', 'To restore a version of the new file: `mt restore_file <group> <file> --version NUMBER`'],
  different_file: ['The name now belongs to another file than the one that this computer has', 'Fetch the new one: `mt download_file <group> <file> DESTINATION`'],
  purge_listed: ['The path is still in the group, and only a removed one can be purged', 'Copy what you need to a place outside the folder, then run `mt remove_file <group> <file>`'],
  purge_renamed: ['The directory was renamed to <file>, and its history moved along', 'Purge under the new name. `mt history <group> <file>` lists what is there'],
  not_publisher: ["Only the file's publisher, the owner and admins may do this", 'Ask one of them, or stop sharing your own copy: `mt stop_share <group> <file>`'],
};

const GUIDE: Partial<Record<CauseName, Entry>> = { ...OF_FOLDERS, ...OF_ERRORS };

/** Arguments that show their own names, such as `<user>`. */
const PLACEHOLDERS = new Proxy<Record<string, string>>({}, { get: (_, name) => `<${String(name)}>` });

export function isCauseName(word: string): word is CauseName {
  return Object.hasOwn(CAUSES, word);
}

/** Returns a cause's meaning and remedy, with commands between backticks. */
export function causeGuide(name: CauseName): string {
  const entry = GUIDE[name];
  if (entry) return `${entry.join('. ')}.`;

  const { title, text } = CAUSES[name] as Cause<string>;
  const templates = [title, text].filter((template) => typeof template === 'function');
  return templates.map((template) => `${template(PLACEHOLDERS, (atTerminal) => atTerminal)}.`).join(' ');
}

/** Returns a cause's explanation as plain text, for `mt help <cause>`. */
export function causeHelp(name: CauseName): string {
  return `${name} (the cause of an error or a trouble)\n\n${causeGuide(name).replaceAll('`', '')}`;
}
