// The causes of errors. An error has its own terminal message, with addresses and commands, so these texts are for
// pages.
import { type ErrorCode, withCommand } from '../errors.ts';
import { advised, titled } from './cause.ts';

const OUTAGE = { isOutage: true } as const;
const RAISE = 'Whoever runs the server can raise that limit';
const LOCAL_NETWORK = 'If it is on, allow node in System Settings, Privacy & Security, Local Network';
const LATER = 'mini-torrent will tell it as soon as it answers';

/** The severity, remedy and page text of each reason why a request fails. */
// biome-ignore format: one row for each cause
export const ERROR_CAUSES = {
  /** The message has all that is known. */
  other: advised(null),

  // The server.
  offline: titled('The server cannot be reached', 'Check your connection, or tell whoever runs the server', OUTAGE),
  unavailable: titled('The server is not available', 'If this lasts, tell whoever runs it', OUTAGE),
  outcome_unknown: titled('No answer came in time, so this may or may not have taken effect', 'Check whether it did before you try again', OUTAGE),
  untrusted: titled('The server is not the one that this computer knows', 'Ask whoever runs it whether it was replaced', OUTAGE),
  other_release: titled('The server needs an upgrade', 'Ask whoever runs it to upgrade it', OUTAGE),
  proxy_unusable: titled<'why'>(({ why }) => `The proxy setting ${why}, so it cannot be used`, 'Correct the proxy settings', OUTAGE),
  proxy_unreachable: titled<'proxy'>(({ proxy }) => `The server and the proxy at ${proxy} cannot be reached`, 'Check your connection and the proxy settings', OUTAGE),
  proxy_login: titled<'proxy'>(({ proxy }) => `The proxy at ${proxy} needs a valid name and password`, 'Enter them in the proxy settings', OUTAGE),
  proxy_scheme: titled<'proxy' | 'scheme'>(({ proxy, scheme }) => `The proxy at ${proxy} demands a login by ${scheme}, which is not supported`, 'Ask whoever runs your network', OUTAGE),
  proxy_refuses: titled<'proxy'>(({ proxy }) => `The proxy at ${proxy} does not connect to the server`, 'Ask whoever runs your network', OUTAGE),
  local_network: titled('The server cannot be reached', LOCAL_NETWORK, { ...OUTAGE, notice: ['The server cannot be reached', `${LOCAL_NETWORK}.`] }),
  upload_cut: advised(null),
  overloaded: titled('The server is overloaded', 'Try again soon'),
  tracker_full: titled('The server’s disk is full', 'Ask whoever runs it to free some space'),
  server_limit: titled('This would exceed a limit of the server', RAISE),
  raisable: advised(RAISE),
  no_gateway: titled('The server offers no links or app passwords', 'Ask whoever runs it to set that up'),
  unknown_gateway: titled('The server is not set up to take uploads', 'Tell whoever runs it'),
  logout_pending: titled('You are logged out, but the server does not know it yet', LATER),
  unshare_unchecked: titled('The server does not answer, so it is unknown whether a snapshot needs this copy', 'Try again later'),
  unshare_pending: titled('You no longer share it, but the server does not know it yet', LATER),

  // This computer.
  not_running: titled('mini-torrent is not running', 'Open mini-torrent to start it again'),
  runs_elsewhere: titled<'host'>(({ host }) => `mini-torrent is in use on ${host}`, 'Use it there, or stop it there first'),
  no_answer: titled('mini-torrent does not respond', 'If that continues, restart this computer'),
  other_daemon: titled('Another version of mini-torrent is running', 'Restart this computer to finish the upgrade'),
  unknown_method: titled('This version of mini-torrent does not offer that', 'Upgrade it'),
  no_relay: titled('The other computer cannot be reached, and the server has no relay', 'Tell whoever runs the server'),
  not_writable: titled<'path'>(({ path }) => `mini-torrent is not allowed to write "${path}"`, 'Check its permissions. If another program has it open, close it there'),
  disk_away: titled<'path'>(({ path }) => `The disk of "${path}" does not answer`, 'Check that it is still connected'),
  part_missing: titled('The unfinished download cannot be found', 'It continues when its disk is connected again'),
  shared_directory: titled<'path' | 'user'>(
    ({ path, user }) => `Another computer of ${user} already syncs ${path}`,
    'Choose another folder',
  ),
  own_data: titled<'path'>(({ path }) => `${path} holds mini-torrent’s own data`, 'Choose another folder'),
  other_network: titled('This invitation is for another server than the one that this computer uses', null),

  // Accounts and groups.
  too_many_attempts: titled<'wait'>('There were too many wrong passwords', ({ wait }) => `Try again in ${wait}`),
  too_many_logins: titled('You are logged in on as many computers as are allowed', 'Log out of one of them'),
  password_expired: advised(null),
  login_code_needed: advised('Make one where you are logged in, under Second factor, or ask whoever runs the server'),
  ask_for_login_code: advised('Make a new one where you are logged in, under Second factor, or ask whoever runs the server'),
  operator_needs_app: advised<'user'>('Have a login code made on the server, log in with it, and set up the app under Account'),
  not_admitted: advised('Use your firm’s account, or ask whoever runs the server'),
  sign_on_again: advised('Sign on at the server’s page'),
  provider_down: titled('Signing on does not work at the moment', 'Try again later. If this lasts, tell whoever runs the server'),
  name_in_use: advised('If it is not yours, choose another name'),
  not_for_guests: advised('Ask the person who invited you'),
  not_guests_group: advised(null),
  guest_role: advised('Choose somebody else'),
  only_guests_remain: advised('First add a colleague, or remove the guests'),
  only_readers_remain: advised('First choose who takes over'),
  ask_for_invitation: advised('Ask a member for a new invitation'),
  no_join_request: advised('Ask a member for an invitation'),
  ask_to_unlock: advised<'user'>(({ user }) => `Ask ${user} to unlock it`),
  group_archived: advised('Ask its owner or an admin to reopen it'),
  future_moment: advised('Choose an earlier one'),
  before_history: advised<'start'>('Choose a later one'),

  // A file in a group.
  no_such_version: advised<'group' | 'file'>(null, ({ group, file }, mt) => withCommand('List its versions with: ', mt(`list_versions ${group}`, file))),
  version_lost: advised<'group' | 'file'>(null, ({ group, file }, mt) => withCommand('See who has which: ', mt(`list_versions ${group}`, file))),
  file_removed: advised<'group' | 'file' | 'version'>(null, ({ group, file, version }, mt) => withCommand('Bring it back with: ', mt(`restore_file ${group}`, file), `. Or fetch it only for you: ${mt(`download_file ${group}`, file, { operand: '<destination_path>', flags: `--version ${version}` })}`)),
  file_exists: advised<'group' | 'file'>('Rename your file, or remove the other one first', ({ group, file }, mt) => withCommand('Rename your file, or remove the other one first: ', mt(`remove_file ${group}`, file))),
  replaced_meanwhile: titled<'group' | 'file' | 'user'>(({ file, user }) => `${user} has published a newer version of "${file}" meanwhile`, 'Look at it first', { suggestion: ({ group, file }, mt) => withCommand('Look at it first: ', mt(`download_file ${group}`, file, { operand: '<destination_path>' }), '. Or replace it all the same, with --force.') }),
  name_reused: advised<'group' | 'file'>(null, ({ group, file }, mt) => withCommand('For an earlier version of that one: ', mt(`restore_file ${group}`, file, { flags: '--version <number>' }))),
  different_file: advised<'group' | 'file'>(null, ({ group, file }, mt) => withCommand('Fetch the new one with: ', mt(`download_file ${group}`, file, { operand: '<destination_path>' }))),
  purge_listed: advised<'group' | 'file'>('Copy what you still need to a place outside the folder, then remove it', ({ group, file }, mt) => withCommand('Copy what you still need to a place outside the folder, then remove it: ', mt(`remove_file ${group}`, file), ...(file.endsWith('/') ? [] : ['. To keep the file and purge only its earlier versions, add --earlier-versions']))),
  purge_renamed: advised<'group' | 'file'>('Purge them under that name', ({ group, file }, mt) => withCommand('Purge them under that name. They are listed by: ', mt(`history ${group}`, file))),
  not_publisher: advised<'group' | 'file'>(null, ({ group, file }, mt) => withCommand('You can stop sharing it yourself: ', mt(`stop_share ${group}`, file))),
};

/**
 * The default cause for an error code. Every message with one of these codes is about the programs and their
 * connections.
 */
export const CAUSE_OF_CODE: Partial<Record<ErrorCode, keyof typeof ERROR_CAUSES>> = {
  TRACKER_UNREACHABLE: 'offline',
  NO_QUORUM: 'unavailable',
  OUTCOME_UNKNOWN: 'outcome_unknown',
  UNTRUSTED_CLUSTER: 'untrusted',
  PROTOCOL_VERSION: 'other_release',
  DAEMON_UNREACHABLE: 'no_answer',
  DAEMON_VERSION: 'other_daemon',
};
