// Explains every error code: its meaning, its cause and its remedy. `mt help <CODE>` and the manual page mt-errors(7)
// are made from this text. A code of codec/errors.ts that is missing here does not compile.
import { type ErrorCode, EXIT_OF } from '../../codec/errors.ts';

/** The help text of one error code: its meaning, cause and remedy. */
export interface ErrorEntry {
  /** What happened, in one sentence. */
  readonly means: string;
  readonly why: string;
  readonly todo: string;
}

export const ERROR_GUIDE: Readonly<Record<ErrorCode, ErrorEntry>> = {
  INTERNAL: {
    means: 'Something unexpected went wrong in a program.',
    why: 'This is a bug in mini-torrent. Every change that a command has reported as done is kept.',
    todo: "Look at the end of the program's log (`peerd.log` in the data directory, or `journalctl`) and report it with those lines.",
  },
  USAGE: {
    means: '`mt` does not understand the line that you typed.',
    why: 'An argument is missing or there is one too many, a flag does not exist, or a password is needed and there is no terminal to ask for it.',
    todo: '`mt help <command>` shows its arguments, flags and examples. In scripts, pass passwords with `--password-stdin`.',
  },
  INVALID_NAME: {
    means: 'A user, group or file cannot have this name.',
    why: 'Names of users and groups have 1 to 64 letters, digits, `.`, `_` or `-`, and begin with a letter or digit. File names have 1 to 255 bytes, without `/`, `\\` and control characters. A path in a folder has at most 2,048 bytes and 64 levels.',
    todo: 'Choose another name. To share a file under another name, rename it on your disk first.',
  },
  INVALID_ARGUMENT: {
    means: 'A value is not of the expected kind.',
    why: 'Examples are a size without a number, a port above 65535, or an option in a configuration file that does not exist.',
    todo: 'The message names the value and the form that it should have, such as `64K` or `20M` for a size.',
  },
  INVALID_TRACKER_INFO: {
    means: 'The tracker info file is missing or wrong, or the trackers have different ones.',
    why: 'This file has the address of each tracker on a line of its own, as `ip:port`. It may also have a line `key <fingerprint>`.',
    todo: 'The message names the line. Give every tracker and every user the same file.',
  },
  DAEMON_UNREACHABLE: {
    means: 'mini-torrent is not running on this computer.',
    why: '`mt` gives its work to a daemon in the background, `mt-peerd`. The daemon was not started, or it was started by another user or with another `--socket`.',
    todo: 'Start it with `mt daemon start`. The first time, use `mt join <code>`, or name the file of your trackers: `mt daemon start trackers.txt`.',
  },
  DAEMON_VERSION: {
    means: '`mt` and the daemon have different versions and do not understand each other.',
    why: 'One of them was updated, and the other still runs the old version.',
    todo: 'Restart the daemon with `mt daemon stop`, then `mt daemon start`. `mt status` shows both versions.',
  },
  NOT_LOGGED_IN: {
    means: 'You are not logged in.',
    why: 'You never logged in here, you logged out, or you ended this session from another computer with `mt revoke_session`.',
    todo: 'Log in with `mt login <user_id>`. Everything that you shared here before is shared again.',
  },
  INVALID_INVITATION: {
    means: 'This invitation code is not valid.',
    why: 'A part of the code is missing or mistyped, or the invitation has expired, was used as often as it may be, or was revoked. An invitation into a group also ends when its maker no longer owns the group.',
    todo: 'Copy the whole code again, from `mt1` to its end. If that does not help, ask its sender to make a new one with `mt invite`.',
  },
  BAD_CREDENTIALS: {
    means: 'The user name or the password is wrong.',
    why: 'For safety, the trackers do not say which of the two it is.',
    todo: 'Try again. If you have no account yet, create one with `mt create_user <user_id>`. If you forgot your password, the person who runs the trackers can give you a new one with `mt trackerd users reset_password <user_id>`.',
  },
  SECOND_FACTOR_NEEDED: {
    means: 'The password is right, but the account needs a second factor too.',
    why: 'You have set up an authenticator app, or the server requires a second factor. The code was missing, wrong or used already. A right code is refused if the clock of the phone or of the server is wrong by more than 30 seconds.',
    todo: "Give the app's code or a recovery code with `--otp CODE`. Or run `mt login_code` where you are logged in, and `mt join <code>` here. If you have none of these, the person who runs the server helps with `mt trackerd users reset_second_factor <user_id>`.",
  },
  TOO_MANY_ATTEMPTS: {
    means: 'There were too many failed logins.',
    why: 'After five failures, each further one needs a longer wait. This stops others from guessing passwords. Ten wrong codes in a row block the codes of your authenticator app until you change the password.',
    todo: 'Wait as long as the message says, then log in with the right password. If somebody else keeps guessing and you are logged in on another computer, run `mt login_code` there and `mt join <code>` here: then their guesses do not count.',
  },
  ALREADY_LOGGED_IN: {
    means: 'Another user is logged in at this daemon.',
    why: 'A daemon serves one user at a time.',
    todo: 'Log out first with `mt logout`. To use two accounts at once, start a second daemon with its own `--data-dir` and `--socket`.',
  },
  NOT_MEMBER: {
    means: 'You are not a member of this group.',
    why: 'Only members can list, share and fetch its files. Perhaps your request has not been accepted yet, or you were removed.',
    todo: 'Ask to join with `mt join_group <group_id>`. `mt list_groups` shows whether you were accepted.',
  },
  NOT_OWNER: {
    means: 'Only the owner of the group, or an admin, can do this.',
    why: 'The owner and admins decide about requests, members and settings. Only the owner changes or removes an admin, transfers the group, and purges.',
    todo: '`mt list_members <group_id>` shows the roles. They can make you an admin with `mt change_role`.',
  },
  FORBIDDEN: {
    means: 'You are not allowed to do this.',
    why: 'Only the publisher of a file and the owner and admins of its group can change or remove the file, unless the group lets everyone do that: `mt allow_edits`. A reader can change nothing. There are also limits for each user, which the message names.',
    todo: 'Do what the message suggests. The person who runs the trackers can raise a limit with `mt trackerd limits`.',
  },
  LOCKED: {
    means: 'Another member has locked the file.',
    why: 'Only the holder of a lock can change, move, remove or lock the file.',
    todo: '`mt list_locks <group_id>` shows who holds it and until when. The owner or an admin can end it with `mt unlock --force`.',
  },
  UNTRUSTED_CLUSTER: {
    means: 'The daemon does not trust these trackers.',
    why: 'Each cluster of trackers has a key. The daemon does not know this key yet, or it knows a different one: the trackers may have a new key, or somebody may be intercepting the connection. An invitation for another network is refused in the same way; the message then says how to start a second daemon for it.',
    todo: 'Ask the person who runs the trackers for the fingerprint of their key, and compare it with the one in the message. If they are the same, add the line `key <fingerprint>` to the tracker info file and start the daemon again.',
  },
  NO_SUCH_GROUP: {
    means: 'There is no group of this name.',
    why: 'The name may be mistyped, or the group ended when its last member left.',
    todo: '`mt list_groups` lists all groups.',
  },
  NO_SUCH_MEMBER: {
    means: 'This user is not a member of the group, or this tracker does not belong to the cluster.',
    why: 'The name or number may be mistyped, or the member may have been removed.',
    todo: '`mt list_members <group_id>` lists the members, and `mt trackerd members list` the trackers.',
  },
  NO_SUCH_FILE: {
    means: 'The group has no file of this name.',
    why: 'The name may be mistyped, or the file was removed.',
    todo: '`mt list_files <group_id>` lists the files. Put names with spaces in quotes, or complete them with Tab.',
  },
  NO_SUCH_REQUEST: {
    means: 'This user has not asked to join the group.',
    why: 'The request was already accepted, rejected or withdrawn.',
    todo: '`mt list_requests <group_id>` lists the open requests.',
  },
  NO_SUCH_DOWNLOAD: {
    means: 'This daemon has no such download.',
    why: 'It was cancelled, or it belongs to another daemon of yours.',
    todo: '`mt show_downloads` lists your downloads.',
  },
  NO_SUCH_COMPUTER: {
    means: 'No computer has this id or name.',
    why: "The computer may be retired already. To find another member's computer, you must name a group.",
    todo: '`mt computers` lists your own, and `mt computers <group_id>` those of a group.',
  },
  NO_SUCH_LINK: {
    means: 'The group has no link with this id.',
    why: 'The id is mistyped, or the link has expired or was revoked.',
    todo: '`mt link <group_id>` lists them.',
  },
  NO_SUCH_SNAPSHOT: {
    means: 'The group has no snapshot of this name.',
    why: 'The name is mistyped, or the snapshot was removed.',
    todo: '`mt list_snapshots <group_id>` lists them.',
  },
  SNAPSHOT_EXISTS: {
    means: 'The group already has a snapshot of this name, or a snapshot contains what you want to purge.',
    why: 'A snapshot never changes.',
    todo: 'Choose another name, or remove the snapshot with `mt remove_snapshot`.',
  },
  NO_SUCH_SHARE: {
    means: 'You do not share this file from here.',
    why: 'You stopped sharing it, or you share it from another daemon.',
    todo: '`mt show_shares` lists your shares.',
  },
  PATH_NOT_FOUND: {
    means: 'This file or directory does not exist on this computer.',
    why: 'The path may be mistyped. A relative path begins at the directory where you are.',
    todo: 'Check the path with `ls`. If a directory is missing, create it first.',
  },
  TRACKER_UNREACHABLE: {
    means: 'No tracker answers.',
    why: 'Your computer may be offline, or the trackers may be down. Transfers that are already running continue.',
    todo: '`mt doctor` finds out which it is. If the trackers are down, tell the person who runs them.',
  },
  NO_QUORUM: {
    means: 'Too few trackers are running, so nothing can be listed or changed.',
    why: 'More than half of the trackers must be up and reach each other: two of three, or three of five. Your command changed nothing.',
    todo: '`mt tracker_status` shows which trackers are missing. Start them, then run the command again. If most of them are lost for good, see `mt help trackers/a-majority-is-lost`.',
  },
  OUTCOME_UNKNOWN: {
    means: 'Nobody can say whether the command took effect.',
    why: 'It was sent, but the connection broke before the answer came.',
    todo: 'Check the result first, for example with `mt list_groups` or `mt show_shares`. If nothing changed, run the command again.',
  },
  NO_SEEDERS: {
    means: 'Nobody who has the file can be reached right now.',
    why: 'All members who have it are offline or cannot be reached from here, or they have only some of its pieces. `mt` stops waiting after 30 s, but the download stays in the daemon. `mt cat` stops within its `--timeout`, and must be run again.',
    todo: 'You need not do anything: the download continues when somebody can be reached. `mt list_seeders <group_id> <file_name>` shows who has the file. To give it up, use `mt cancel_download`.',
  },
  TIMEOUT: {
    means: 'The answer took too long.',
    why: 'The other program is overloaded, frozen or far away. After `upload_file --copies`, this error means that too few other computers have the whole file yet. The file is shared all the same.',
    todo: 'Try again, or wait longer with `--timeout SECONDS`.',
  },
  INTEGRITY: {
    means: 'The file does not match the checksum its publisher gave.',
    why: "The publisher's file was damaged or changed when it was shared, or data on a disk is damaged. A download keeps nothing of it.",
    todo: 'After a download, ask the publisher, whom the message names, to share the file again. If your own file is damaged, repair it with `mt scrub`. If the message is about the data of a tracker, check it with `mt trackerd verify`.',
  },
  DISK_FULL: {
    means: 'The disk is full.',
    why: 'There is no room for the file or for the read cache, or you have used up your quota.',
    todo: 'Free some space. A download then continues by itself.',
  },
  DISK_FAILED: {
    means: 'The disk does not answer, or answers with an error.',
    why: 'It was pulled out, a network mount lost its server, or it is broken.',
    todo: 'Mount the disk again, and downloads continue by themselves. If that does not help, read the system log, on Linux with `dmesg`.',
  },
  PERMISSION: {
    means: 'The operating system does not allow it.',
    why: 'You are not allowed to read a file, to write to a directory, or to use a port.',
    todo: 'The message names the file or port. Remember that the daemon may run as a different user, and that ports below 1024 are for root.',
  },
  ADDRESS_IN_USE: {
    means: 'Another program already uses this port.',
    why: 'Often it is another daemon or tracker that is still running.',
    todo: 'Choose another port, or stop the other program. `ss -ltnp` shows which one it is.',
  },
  DATA_DIR_LOCKED: {
    means: 'Another daemon already uses this data directory, on this computer or on the one that the message names.',
    why: "Two daemons would damage each other's data.",
    todo: 'Use the daemon that is running. To start a second daemon, run the commands that the message shows.',
  },
  NEEDS_ATTENTION: {
    means: 'A person must decide or repair something first.',
    why: 'Either the command could lose or publish files, and nobody could answer its question. Or a folder cannot become up to date, for example because it is missing or paused, or has an edit that you may not publish.',
    todo: 'If the message names a loss or files that would be published, and you accept that, repeat the command with `--yes`. For a folder, `mt sync <group_id>` lists each problem. Syncing continues by itself once the cause is gone.',
  },
  USER_EXISTS: {
    means: 'This user name is taken.',
    why: 'Somebody, perhaps you, created the account before.',
    todo: 'If it is yours, log in with `mt login <user_id>`. If not, choose another name.',
  },
  GROUP_EXISTS: {
    means: 'This group name is taken.',
    why: 'Each group name can exist only once in the network.',
    todo: 'Ask to join the group with `mt join_group`, or choose another name.',
  },
  ALREADY_MEMBER: {
    means: 'This user is already a member of the group.',
    why: 'The request was accepted before.',
    todo: 'You need not do anything.',
  },
  ALREADY_REQUESTED: {
    means: 'You have already asked to join this group.',
    why: 'Its owner and admins have not decided yet.',
    todo: 'Wait, or withdraw your request with `mt leave_group`.',
  },
  FILE_EXISTS: {
    means: 'The group already has a different file of this name, or still has what you want to purge.',
    why: 'You can share a file under a taken name only if it has the same content.',
    todo: 'Rename your file. If it is to take the place of the other one, use `mt upload_file --replace`. Before a purge, use `mt remove_file`.',
  },
  VERSION_CONFLICT: {
    means: 'Somebody replaced the file after you last had it.',
    why: 'The command was refused, so that you do not overwrite a version that you have not seen.',
    todo: 'Fetch the newest version to another place with `mt download_file`, merge your changes into it, and share the result with `--replace`. Or replace it anyway with `--force`.',
  },
  ALREADY_SHARED: {
    means: 'You already share this file.',
    why: 'You shared it from here before, or you fetched it, which shares it too.',
    todo: 'You need not do anything. `mt show_shares` shows where the file is.',
  },
  ALREADY_DOWNLOADED: {
    means: 'You already have this file, or it is being downloaded.',
    why: 'A file is not downloaded twice by mistake.',
    todo: 'The message says where the file is. To download it again, add `--force`.',
  },
  DESTINATION_EXISTS: {
    means: 'There is already a file of this name at the destination.',
    why: 'A download never replaces a file unless you ask for it.',
    todo: "Choose another destination, or replace the file with `--force`. Even `--force` puts no earlier version at the file's own place in a synced folder: use `mt restore_file --version` for that.",
  },
  INTERRUPTED: {
    means: 'You pressed Ctrl-C, or a signal ended the command.',
    why: 'Only the command ended. Its download continues in the background.',
    todo: '`mt show_downloads` lists the downloads, and `mt cancel_download` cancels one.',
  },
  PROTOCOL: {
    means: 'The other program does not speak the mini-torrent protocol.',
    why: 'A different program uses this port, or the two versions are too far apart.',
    todo: 'Compare the addresses, and the versions: `mt --version`, `mt peerd --version`, `mt trackerd --version`.',
  },
  PROTOCOL_VERSION: {
    means: 'One of the two programs is too old for the other, or a new feature waits for a tracker.',
    why: 'A daemon was upgraded before its trackers, a program is several releases old, or one of the trackers is not upgraded yet.',
    todo: 'Update the older one: first the trackers, then the daemons.',
  },
  TOO_LARGE: {
    means: 'This is larger than the programs allow.',
    why: 'There are limits for the size of a message, of a list, and of a directory that is shared as a whole.',
    todo: 'Sync a large directory with `mt sync`, or split it. `mt help manual limits` lists every limit.',
  },
  OVERLOADED: {
    means: 'The other program has too much to do, or you asked for too much at once.',
    why: 'Each network address may open only a limited number of connections and accounts, so that there is room for everybody.',
    todo: 'Try again later. The person who runs the trackers can raise the limit with `--max-connections-per-address`.',
  },
  CLIENT_EXPIRED: {
    means: 'Nobody can say whether an old command took effect.',
    why: 'The daemon was offline for a very long time and then repeated the command, but the trackers no longer remember it.',
    todo: 'Check the result first. If nothing changed, run the command again.',
  },
  CANCELLED: {
    means: 'The request was cancelled.',
    why: 'The program that asked ended before the answer came.',
    todo: 'You need not do anything. A download that was started continues.',
  },
  CLOSED: {
    means: 'The connection ended before the answer came.',
    why: 'The other program was stopped or restarted, or the network failed.',
    todo: 'Try again. The daemon looks for another tracker by itself.',
  },
};

export function isErrorCode(word: string): word is ErrorCode {
  return Object.hasOwn(EXIT_OF, word);
}

/** Returns an error code's explanation as plain text, for `mt help <CODE>`. */
export function errorHelp(code: ErrorCode): string {
  const { means, why, todo } = ERROR_GUIDE[code];
  const plain = (text: string) => text.replaceAll('`', '');
  return [`${code} (exit ${EXIT_OF[code]})`, '', plain(means), plain(why), '', plain(todo)].join('\n');
}
