// What the status says about a path that does not sync. Each message follows the path, as in `plan.txt: <message>`.

import { SERVER_FULL } from '../../../codec/text/server-full.ts';

export const NO_SPACE = 'The disk is full, apart from a reserve for other programs';

export const MESSAGES = {
  forbidden: (publisher: string): string =>
    `Your copy differs from the group's version, and you may not change this file. Ask ${publisher} to change it, or the owner to allow edits (mt allow_edits). Delete your copy to get the group's version back`,
  reader:
    'You are a reader of this group, so your change stays on this computer. Move it out of the folder, or ask the owner to make you a member (mt change_role)',
  locked: (holder: string): string =>
    `${holder} has locked it, so your change stays on this computer. If ${holder} publishes a new version, yours becomes a conflict copy`,
  unshared: 'This conflict copy stays on this computer. Rename it to share it, or delete it',
  corrupt: 'Its content changed without a new modification time, so it may be corrupt. Save it again to publish it',
  notMounted:
    'The disk that was mounted here is missing or is another one. Mount it, or run the mt sync or mt keep command again to fetch its files',
  specialInTheWay: (what: string): string =>
    `The group has this path, and your entry here is ignored (${what}). Move it away`,
  outsideSymlinkRule: 'links that leave the folder',
  dataRule: "the daemon's data directory",
  keyBackupRule: 'backups with the cluster key',
  specialRule: 'sockets and devices',
  outsideSymlink: "The group's entry is a link that leaves the folder. Delete it on the computer that made it",
  collision: 'The group has a file with the name of one of its directories. Remove one of the two with mt remove_file',
  ignoredInTheWay:
    'The group has a file here, and your directory still contains files that do not sync. Move them away',
  extraInBundle: (file: string): string =>
    `It was shared as one item, and cannot leave or be replaced while it contains ${file}, which does not sync. Move that away`,
  directoryInGroup: 'The group has a directory with this name. Rename your file',
  nameTaken: 'The group has a different file with this name. Rename yours, or publish it with mt upload_file --replace',
  replaced: 'Somebody else published a newer version. To replace it with yours: mt upload_file --replace --force',
  removed:
    'It was removed from the group, or its sharing was stopped. It is shared again when it changes, or with mt upload_file',
  lost: 'No computer has its current version any more. Save a new version here, bring an earlier one back with mt restore_file, or remove it with mt remove_file',
  missingThere:
    'Every computer that has its current version reports that its copy is missing. Bring one back, or remove the file with mt remove_file',
  failedFlush: 'The disk failed to store it, so it is not published. Check the disk and the file, then save it again',
  inUse: 'A program has it open for writing. It stays on this computer until that program closes it',
  unpurged:
    'It was purged, and its copy in the archive is deleted as soon as it can be read and no program writes to it',
  otherFolderRule: 'another synced folder (if it no longer is one, delete its .mt-kept)',
  stoppedRule: 'mt stop_share',
  editedAtKeeper:
    "Your copy differs from the group's version, and a keeper overwrites nothing. Move it away to get the group's version",
  lostAtKeeper:
    "The group has lost this version, and this keeper's account may not publish it. It stays here. To rescue it, copy it into the folder of a member who may, or ask the owner to let this account edit (mt change_role, mt allow_edits)",
  lostInArchive: (file: string): string =>
    `The group has lost a version of this path that this keeper has only in its archive. To rescue it, move ${file} into a folder that syncs. To give it up, delete it`,
  belowDeferred:
    'The group has a file with the name of its directory. It is published in a conflict copy once this keeper has room for that file',
  keeperRule: 'a keeper publishes nothing',
  changing: 'It has kept changing for 30 s, and syncs when it stays unchanged for 2 s',
  serverFull: (groupId: string): string =>
    `${SERVER_FULL}. Free some space, or keep only the files with the fewest copies here: mt keep ${groupId} <directory> --room SIZE`,
  noSpace: (groupId: string): string =>
    `${NO_SPACE}. Free some space, or leave a directory out: mt free ${groupId} <path>`,
  tooLarge: 'It is larger than 8 TiB, the limit for a file. Move it away, or ignore it with mt ignore',
  alteredName:
    'This disk would refuse or alter its name, for example by dropping a final dot or changing its case. Rename it on another computer',
  ignoredRename: 'This disk ignored the rename to this name. Rename it by hand, by way of a third name',
  notUtf8: 'Its name is not valid UTF-8. Rename it',
  unicodeTwin: 'Another name in its directory differs only in Unicode normalisation. Rename one of them',
  caseTwin:
    'This disk cannot tell its name from another one in the same directory. Rename one of them on another computer',
  databaseInUse: 'A program has this database open. It is updated when that program closes it',
  databaseTransaction: 'This database has an open transaction. It waits until that ends',
  databaseLog: 'This database has changes in its -wal file. It waits until the program that has it open closes it',
  databaseUnclean: (ending: string): string =>
    `This database waits, because its ${ending} file shows that it is in use or was not closed. Close its program. After a crash, open the database once and read from it`,
  straySidecar: (ending: string): string =>
    `An earlier database has left its ${ending} file here, which would corrupt this one. Put that file beside its own database, or delete it`,
  documentOpen: (lockFile: string): string =>
    `The group has changed this document while it is open here. It is updated when you close it, and what you save becomes a conflict copy. If it is not open, delete ${lockFile}`,
  uncovered: (rule: string): string => `It was ignored by ${rule}, which no longer covers it`,
  unappliedRule: 'a .gitignore that could not be applied whole',
  onceUnapplied: 'It may be meant to be ignored, because a .gitignore above it could not be applied whole',
  unapplied: ({ flaw }: { readonly flaw: string }): string =>
    `The group does not have it, and it may be meant to be ignored: ${flaw}. Outside a git working tree, it is judged again when you save that file as readable UTF-8 text`,
  purged: 'Its content was purged from the group',
  inPurgedBundle: 'It may be an old copy, because it was found in a directory with the name of a purged item or file',
  waitsForConfirm: (groupId: string): string =>
    `To publish it: mt sync ${groupId} --confirm. To keep it here, add a rule with mt ignore --local`,
  waitsInWatch: 'To publish it, name it with mt upload_file. To keep it here, add a rule with mt ignore --local',
} as const;

/** Why a file that is to leave this computer stays. */
export const STAYS = {
  last_copy: 'It stays on this computer until another one has a copy',
  unconfirmed:
    'It stays on this computer until another one that syncs or keeps the group is online and confirms its copy',
  snapshot: (name: string): string =>
    `It stays on this computer, because the snapshot ${name} has this version, and a copy in a synced folder may be edited. It leaves once a keeper (mt keep) confirms its copy, or the snapshot is removed`,
  older_daemon:
    'It stays on this computer, because the others that have it run an older release, which cannot confirm a copy. Upgrade one of them',
  older_trackers:
    'It stays on this computer, because the trackers run an older release, with which no copy can be confirmed. Upgrade them',
} as const;

const WHOLE = 'It stays one item in the group, and your changes in it stay here, because';

/** Why a changed bundle is not unpacked. @param file its path within the bundle. */
export const STAYS_WHOLE = {
  ignored: (file: string): string =>
    `${WHOLE} its ${file} is ignored here and has changed or is missing. Put that file back as it was, or remove the rule`,
  deselected: (file: string): string =>
    `${WHOLE} its ${file} is not selected and has changed or is missing. Put that file back as it was, or select it with mt pin`,
  unhashed: (file: string): string =>
    `${WHOLE} its ${file} is ignored here, and the item changed before that file could be compared with the group's. Remove the rule`,
  unreadable: (file: string): string => `${WHOLE} its ${file} cannot be read or keeps changing`,
} as const;
