// The causes for which a folder, or a path in it, does not sync.
import { type Cause, type MessageTemplate, problem, type Remedy, titled } from './cause.ts';

const FILES_STAY = 'The files stay on this computer, and no longer sync';
const SYNC_ENDED = 'Syncing has ended, and the files stay on this computer.';
const RESUMES = 'Syncing continues by itself when that computer is on and connected';
const WHOLE = 'It stays one item in the group, and your changes in it stay here, because';

function stopped<Name extends string = never>(
  remedy: Remedy | null,
  title: string | MessageTemplate<Name>,
  text: string,
  notice: readonly [text: string, advice: string],
): Cause<Name> {
  return titled(title, text, { severity: 'stopped', remedy, notice });
}

/** Defines a cause for a full disk. The optional argument `count` is the number of files that do not fit. */
function diskFull<Name extends string = never>(atTerminal: MessageTemplate<Name>): Cause<Name> {
  const text: MessageTemplate<Name> = (args, select) => {
    const { count } = args as { readonly count?: string };
    const missing = count === undefined ? '' : count === '1' ? '1 file does not fit. ' : `${count} files do not fit. `;
    const onPage = `${missing}Free some space, or keep fewer folders here. Syncing then continues by itself`;
    return select(atTerminal(args, select), onPage);
  };
  const notice = ['The disk is full', 'Free some space on this computer. Syncing then continues by itself.'] as const;
  return titled('This computer’s disk is full', text, { remedy: 'select', notice });
}

function waiting<Name extends string = never>(title: string | MessageTemplate<Name>, text = RESUMES): Cause<Name> {
  return titled(title, text, { severity: 'waiting', isOutage: true });
}

/** The severity, remedy and text of each reason why a folder or path does not sync. */
// biome-ignore format: one row for each cause
export const FOLDER_CAUSES = {
  // The whole folder.
  folder_missing: stopped('locate', 'The folder cannot be found', 'It was moved, renamed or deleted, or its disk is not connected. The others keep their files', ['The folder cannot be found', 'It does not sync. Connect its disk, or open mini-torrent to locate it.']),
  folder_taken: stopped('locate', 'Another computer has taken this folder over', 'Only one computer can sync a folder with a group. Stop syncing here, or choose another folder', ['Another computer has taken the folder over', 'It does not sync here. Open mini-torrent to choose another folder.']),
  not_member: stopped<'group'>('stop', ({ group }) => `You are no longer a member of ${group}`, FILES_STAY, ['You are no longer a member', SYNC_ENDED]),
  access_ended: stopped<'group'>('stop', ({ group }) => `You no longer have access to ${group}`, FILES_STAY, ['You no longer have access', SYNC_ENDED]),
  group_ended: stopped<'group'>('stop', ({ group }) => `The group ${group} was deleted`, FILES_STAY, ['The group was deleted', SYNC_ENDED]),
  retired: stopped<'group'>('stop', ({ group }) => `This computer was retired from ${group}`, `${FILES_STAY}. To use the group here again, log in again`, ['This computer was retired', SYNC_ENDED]),
  older_trackers: stopped(null, 'The server needs an upgrade', 'Tell whoever runs it. Syncing then continues by itself', ['The server needs an upgrade', 'Tell whoever runs it.']),
  cloned: stopped(null, 'Another computer is a copy of this one', 'The server cannot tell the two apart. Ask whoever runs it to give one of them a new identity', ['Another computer is a copy of this one', 'The folder does not sync. Tell whoever runs the server.']),
  needs_upgrade: stopped(null, 'This computer needs a newer version of mini-torrent', 'Install it. Syncing then continues by itself', ['This computer needs a newer version of mini-torrent', 'Install it to continue syncing.']),
  newer_data: stopped(null, 'A newer version of mini-torrent has used this computer', 'This version cannot read its data, so nothing syncs. Your files are unchanged. Install the newer version again', ['This version of mini-torrent is too old for its data', 'Nothing syncs. Install the newer version again.']),
  not_started: stopped(null, 'mini-torrent cannot open its data about your folders', 'Nothing syncs, and your files are unchanged. Check the disk, then restart this computer', ['The folder could not be started', 'Open mini-torrent to see why.']),
  held: problem(null, 'A large change is held back'),

  // Disk space.
  disk_full: diskFull(() => 'The disk is full'),
  no_space: diskFull<'group'>(({ group }) => `The disk is full, apart from a reserve for other programs. Free some space, or leave a directory out: mt free ${group} <path>`),
  server_full: diskFull<'group'>(({ group }) => `The server's disk is full, apart from room for the tracker and for uploads. Free some space, or keep only the files with the fewest copies here: mt keep ${group} <directory> --room SIZE`),
  store_full: titled<'count'>('The server has no room', ({ count }, select) => `${count === '1' ? '1 file is' : `${count} files are`} only on this computer${select(', and the server has no room')}. Tell whoever runs the server. Sending continues by itself once there is room`, { notice: ['The server has no room', 'Some files are only on this computer. Tell whoever runs the server.'] }),
  over_quota: problem<'count'>(null, ({ count }) => `The room that was set for this copy is too small for ${count === '1' ? '1 file' : `${count} files`}`),

  // A file that cannot be fetched.
  no_source: waiting('Waiting for a computer that is off or cannot be reached'),
  unreached: waiting<'user'>(({ user }) => `Waiting for ${user}’s computer, which cannot be reached`),
  all_unreached: waiting('Waiting for computers that cannot be reached', 'Syncing continues by itself when one of them is connected'),
  not_sent: waiting<'user'>(({ user }) => `Waiting for ${user}’s computer, which is not sending it now`, 'Its folder may be paused. mini-torrent keeps trying'),
  large_packets: titled('Large packets get lost on the way, as in some VPNs', 'Give the VPN a smaller MTU, at either end: 1280 passes everywhere'),
  limited: waiting('The download limit of this computer holds it back', 'It continues at that rate'),
  awaiting_turn: waiting('Waiting for other downloads on this computer', 'It continues by itself'),
  queued: waiting('Waiting for a computer that serves others first', 'It continues by itself'),
  connecting: waiting('Looking for members who have it', 'It continues by itself'),

  // A path.
  forbidden: problem<'user'>('reveal', ({ user }, select) => `Your copy differs from the group's version, and you may not change this file. Ask ${user} to change it, or the owner to allow edits${select(' (mt allow_edits)')}. Delete your copy to get the group's version back`),
  reader: problem('reveal', (_, select) => `You are a reader of this group, so your change stays on this computer. Move it out of the folder, or ask the owner to make you a member${select(' (mt change_role)')}`),
  archived: problem('reveal', (_, select) => `This group is archived, so your change stays on this computer. Move it out of the folder, or ask the owner to reopen the group${select(' (mt archive_group --off)')}`),
  locked: problem<'user'>(null, ({ user }) => `${user} has locked it, so your change stays on this computer. If ${user} publishes a new version, yours becomes a conflict copy`),
  unshared: problem('reveal', 'This conflict copy stays on this computer. Rename it to share it, or delete it'),
  corrupt: problem('reveal', 'Its content changed without a new modification time, so it may be corrupt. Save it again to publish it'),
  not_mounted: problem(null, (_, select) => select('The disk that was mounted here is missing or is another one. Mount it, or run the mt sync or mt keep command again to fetch its files', 'The disk that held it is missing or is another one. Connect that disk again')),
  special_in_the_way: problem<'rule'>('reveal', ({ rule }) => `The group has this path, and your entry here is ignored (${rule}). Move it away`),
  outside_symlink: problem(null, "The group's entry is a link that leaves the folder. Delete it on the computer that made it"),
  collision: problem(null, (_, select) => `The group has a file with the name of one of its ${select('directories', 'folders')}. Remove one of the two${select(' with mt remove_file')}`),
  ignored_in_the_way: problem('reveal', (_, select) => `The group has a file here, and your ${select('directory', 'folder')} still contains files that do not sync. Move them away`),
  extra_in_bundle: problem<'file'>('reveal', ({ file }) => `It was shared as one item, and cannot leave or be replaced while it contains ${file}, which does not sync. Move that away`),
  directory_in_group: problem('reveal', (_, select) => `The group has a ${select('directory', 'folder')} with this name. Rename your file`),
  name_taken: problem('reveal', (_, select) => `The group has a different file with this name. Rename yours${select(', or publish it with mt upload_file --replace')}`),
  replaced: problem(null, (_, select) => `Somebody else published a newer version${select('. To replace it with yours: mt upload_file --replace --force')}`),
  removed: problem(null, (_, select) => `It was removed from the group, or its sharing was stopped. It is shared again when it changes${select(', or with mt upload_file')}`),
  lost: problem(null, (_, select) => `No computer has its current version any more. Save a new version here, bring an earlier one back${select(' with mt restore_file')}, or remove it${select(' with mt remove_file')}`),
  missing_there: problem(null, () => 'Every computer that has its current version reports that its copy is missing, as when a disk is not connected. The file arrives once one of those copies is back'),
  failed_flush: problem(null, 'The disk failed to store it, so it is not published. Check the disk and the file, then save it again'),
  in_use: problem(null, 'A program has it open for writing. It stays on this computer until that program closes it'),
  unpurged: problem(null, 'It was purged, and its copy in the version archive is deleted as soon as it can be read and no program writes to it'),
  edited_at_keeper: problem('reveal', "Your copy differs from the group's version, and a keeper overwrites nothing. Move it away to get the group's version"),
  only_in_store: problem(null, 'The group does not have this version, which may be newer than a restored backup. Give the file to a member who publishes it, or move it out of the store'),
  lost_at_keeper: problem(null, (_, select) => `The group has lost this version, and this keeper's account may not publish it. It stays here. To rescue it, copy it into the folder of a member who may, or ask the owner to let this account edit${select(' (mt change_role, mt allow_edits)')}`),
  lost_in_archive: problem<'file'>(null, ({ file }) => `The group has lost a version of this path that this keeper has only in its version archive. To rescue it, move ${file} into a folder that syncs. To give it up, delete it`),
  corrupt_in_archive: problem<'file'>(null, ({ file }) => `An earlier version of it is corrupt on this disk, so a snapshot or the Trash may lack it. A keeper fetches it again once a computer that has it is online. Otherwise restore ${file} from a backup, or delete it`),
  below_deferred: problem(null, (_, select) => `The group has a file with the name of its ${select('directory', 'folder')}. It is published in a conflict copy once this keeper has room for that file`),
  changing: problem(null, 'It has kept changing for 30 s, and syncs when it stays unchanged for 2 s'),
  too_large: problem('reveal', (_, select) => `It is larger than 8 TiB, the limit for a file. Move it away, or ignore it${select(' with mt ignore')}`),
  unreadable: problem('reveal', (_, select) => `${select('The daemon', 'mini-torrent')} is not allowed to read it. Check its permissions`),
  disk_error: problem<'path' | 'code'>(null, ({ path, code }) => `The system reports an error for "${path}" (${code})`),
  macos_privacy: { ...problem(null, 'macOS refuses access to it. Allow mini-torrent (or node) in System Settings > Privacy & Security > Files & Folders. If only one file is refused, unlock that in Finder'), notice: ['macOS refuses access to the folder', 'Allow it in System Settings > Privacy & Security > Files & Folders.'] },
  bad_name: problem<'why'>('reveal', ({ why }) => `${why}. Rename it`),
  refused_name: problem('rename-at-gateway', 'This disk does not allow its name. Rename it on another computer'),
  windows_name: problem('rename-at-gateway', 'Windows does not allow its name. Rename it on another computer'),
  altered_name: problem('rename-at-gateway', 'This disk would refuse or alter its name, for example by dropping a final dot or changing its case. Rename it on another computer'),
  ignored_rename: problem('reveal', 'This disk ignored the rename to this name. Rename it by hand: first to a temporary name, then to this one'),
  not_utf8: problem('reveal', (_, select) => `Its name ${select('is not valid UTF-8', 'has characters that other computers cannot read')}. Rename it`),
  unicode_twin: problem('reveal', (_, select) => `Another name in its ${select('directory differs only in Unicode normalisation', 'folder looks exactly the same')}. Rename one of them`),
  case_twin: problem('rename-at-gateway', (_, select) => `This disk cannot tell its name from another one in the same ${select('directory', 'folder')}. Rename one of them on another computer`),
  database_in_use: problem(null, 'A program has this database open. It is updated when that program closes it'),
  database_transaction: problem(null, 'This database has an open transaction. It waits until that ends'),
  database_log: problem(null, 'This database has changes in its -wal file. It waits until the program that has it open closes it'),
  database_unclean: problem<'ending'>(null, ({ ending }) => `This database waits, because its ${ending} file shows that it is in use or was not closed. Close its program. After a crash, open the database once and read from it`),
  stray_sidecar: problem<'ending'>(null, ({ ending }) => `An earlier database has left its ${ending} file here, which would corrupt this one. Put that file beside its own database, or delete it`),
  document_open: problem<'file'>(null, ({ file }) => `The group has changed this document while it is open here. It is updated when you close it, and what you save becomes a conflict copy. If it is not open, delete ${file}`),
  last_copy: problem(null, 'It stays on this computer until another one has a copy'),
  other_marker: problem(null, (_, select) => `It stays on this computer, because another one may use the same folder. If none does, ${select('run mt sync or mt keep with the directory again', 'free its space again')}`),
  unconfirmed: problem(null, 'It stays on this computer until another one that syncs or keeps the group is online and confirms its copy'),
  snapshot: problem<'snapshot'>(null, ({ snapshot }, select) => `It stays on this computer, because the snapshot ${snapshot} has this version, and a copy in a synced folder may be edited. It leaves once a keeper${select(' (mt keep)')} confirms its copy, or the snapshot is removed`),
  whole_ignored: problem<'file'>(null, ({ file }) => `${WHOLE} its ${file} is ignored here and has changed or is missing. Put that file back as it was, or remove the rule`),
  whole_deselected: problem<'file'>(null, ({ file }, select) => `${WHOLE} its ${file} is not selected and has changed or is missing. Put that file back as it was, or select it${select(' with mt pin')}`),
  whole_unhashed: problem<'file'>(null, ({ file }) => `${WHOLE} its ${file} is ignored here, and the item changed before that file could be compared with the group's. Remove the rule`),
  whole_unreadable: problem<'file'>(null, ({ file }) => `${WHOLE} its ${file} cannot be read or keeps changing`),
  changed_meanwhile: problem(null, (_, select) => `It changed on the disk while it was being synced. ${select('The daemon', 'mini-torrent')} tries again`),
  unsyncable_bundle: problem<'rule'>(null, ({ rule }, select) => `This shared ${select('directory', 'folder')} contains ${rule}, which never syncs. ${select('Fetch it with mt download_file, and exclude it here with mt ignore', 'Download it, and ignore it here')}`),
  over_limit: problem(null, 'It would exceed a limit of the server. Whoever runs the server can raise that'),
  moved_away: problem<'group' | 'to'>(null, ({ group, to }, say) => `It was moved into the folder of ${to}, which may not publish it, so it is not deleted from ${group} yet. ${say(`Move it back, or fetch it again with mt sync ${group} --undo. To delete it for everybody: mt sync ${group} --confirm <path>`, 'Move it back, or confirm the deletion')}`),
  needs_confirmation: problem<'why'>(null, ({ why }) => `${why}. It stays on this computer until you decide`),

  // Why `mt free` leaves a file.
  free_paused: problem(null, (_, select) => `The folder is paused. It leaves ${select('after --resume', 'when you resume')}`),
  free_offline: problem(null, (_, select) => `${select('No tracker answers', 'The server does not answer')}, so no other copy can be confirmed. It leaves once one is`),
};
