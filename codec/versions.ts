// The versions of the log rules and of the protocol, and the version that introduced each feature.
// A released number never changes.
//
//   release   protocol   log rules   peerd.sqlite
//   0.1.0     1          1           3
//   0.2.0     1 to 3     2           13
//   0.3.0     1 to 4     3           15
//   0.4.0     1 to 5     4           15
//   0.5.0     1 to 6     5           15
//   0.6.0     1 to 7     6           15
//   0.7.0     1 to 8     7           15
//   0.8.0     1 to 9     8           15
//   0.9.0     1 to 10    9           16
//   0.10.0    1 to 11    10          17
//   0.11.0    1 to 12    11          18
//   0.12.0    12 to 13   12          18
//
// Each folder's database has a version of its own: 5 in release 0.7.0, 6 in 0.8.0, 7 in 0.9.0, and 8 since.
// A store's bucket has format 1, and its index version 1, both since 0.11.0.
// A segment of the log archive has version 1, since 0.12.0.

/**
 * The newest log rules that this program knows. A cluster follows rules N once every member knows them
 * (cluster/node/membership/upgrade.ts), so that no tracker meets an entry that it cannot apply. The first change after
 * a release raises the number, and later changes share it.
 */
export const RULES_VERSION = 13;
/** The log rules that every tracker of PROTOCOL_VERSION_MIN knows. No request is served under earlier ones. */
export const RULES_VERSION_MIN = 11;

/** The first log rules with each feature. */
export const RULES_SINCE = {
  /** Versions of a file. */
  fileVersions: 2,
  /** Invitations, and registration only by invitation. */
  invitations: 2,
  /** `keep_group` and `give_up_copy`. */
  keepers: 2,
  /** `allow_edits` and `change_publisher`. */
  editRights: 2,
  /** The cluster admin resets passwords, and removes accounts and groups. */
  clusterAdmin: 2,
  /** The limits on a user's metadata and on the number of accounts. */
  quotas: 2,
  /** Failed logins are counted separately for each computer that has logged in before. */
  knownDevices: 2,
  /** `State.elapsed` runs apart from the wall clock. */
  logClock: 2,
  /** When a user was last online. */
  seenAt: 2,
  /** Groups as trees, team groups and roles. */
  trees: 3,
  /** Snapshots of a tree, and `revert`. */
  rewind: 3,
  locks: 3,
  ignoreRules: 3,
  /** History by age, directory moves in one row, and work in bounded steps. */
  boundedWork: 4,
  /** Admins, removals that hold against earlier invitations, retired computers and purges. */
  admins: 4,
  /** Fresh proof, folder states and cursors. */
  freshProof: 4,
  /** Links, spools and logins through a gateway. */
  gateway: 4,
  /** A step's `parent`. */
  stepParent: 4,
  /** Modification times before 1970. */
  negativeMtimes: 4,
  /** `expire` carries the time of each daemon's last heartbeat. */
  lastSeen: 5,
  /** Only a receiving folder confirms a copy, and the history names the files that are lost with a member. */
  confirmers: 5,
  /** Many folders' reports in one entry, and holdings as jobs. */
  batchedReports: 5,
  /** A purge also stores the rows ANY_CONTENT. */
  purgeAnyContent: 5,
  /** A folder must have seen the latest purge to publish a purged content. */
  seenPurge: 5,
  /** `Entry.fallbackTo`. */
  fallbackTo: 5,
  appPasswords: 5,
  /** The log records a gateway's key. */
  gatewayKeys: 5,
  /** An upload follows a directory's move, keeps a visitor's date, and avoids a name that differs only in case. */
  uploadNames: 5,
  /** Live links and their suspension. */
  liveLinks: 5,
  /** A step's `publisher`, `former`, `edited`, `fallback` and `contents`. */
  stepPublisher: 5,
  /** `retire_key`. */
  retiredKeys: 5,
  /**
   * Dated invitations, accounts added with the cluster key, and removals that report whether the group was the last.
   */
  closedRegistration: 6,
  /** `fallBackFromWithdrawn`. */
  withdrawalFallback: 6,
  /** App passwords that only add files, and the record of which password wrote a version. */
  appWriters: 6,
  /** A password reset also revokes invitations and suspends links, and a generated password is recorded as such. */
  passwordResets: 7,
  audit: 7,
  /** Authenticator apps, recovery codes and login codes. */
  secondFactor: 7,
  /** The operator's role and suspended accounts. */
  operators: 7,
  /** Display names, adding a member directly, and invitations to several groups. */
  displayNames: 7,
  store: 7,
  /** `extend_link`. */
  linkExtension: 7,
  /** Who has used an invitation is recorded and audited, and that person's suspension or removal revokes it. */
  redemptions: 8,
  /** The copies of a retired computer are remembered, and count when its user leaves the group. */
  retiredHolders: 8,
  /** A `join` that finds its new account already created is not stored as a reply, so the tracker can repeat it. */
  concurrentJoins: 8,
  /** Passwords are hashed with scrypt's p = 3, and a login replaces an older hash. */
  rehashing: 8,
  /** A generated password expires. */
  passwordExpiry: 8,
  /** A browser can request a short session. */
  shortSessions: 8,
  /** `operator_login_code`. */
  operatorLoginCodes: 8,
  /** `record_restore`. */
  auditedRestores: 8,
  /** A folder whose record is gone, as after its user's removal, must read the feed before it changes the tree. */
  forgottenFolders: 8,
  /** `archive_group`. */
  archiving: 8,
  /** `record_shares`. */
  bulkShares: 8,
  /** Old versions outlast the replacement of the store's computer, and many of them are swept less often. */
  longUndo: 8,
  /** At a member's limit of keepers, the one that has been offline longest is dropped. */
  droppedKeepers: 8,
  /** Accounts that see only their own groups. */
  guests: 8,
  /** Thinning spreads the versions beyond 30 days over their whole period. */
  spreadVersions: 9,
  /** `retire_stolen_computer`. */
  ownTheft: 9,
  /** App passwords that read snapshots, and the snapshot's name in a reported download. */
  snapshotPasswords: 9,
  /** `report_theft`. */
  lateTheft: 10,
  /** The `directory` of `link_upload`. */
  visitorDirectories: 10,
  /** A restore keeps the cause of a link's suspension, and its own retirements leave `recovered`. */
  suspensionCauses: 10,
  /** `evict_downloads`. */
  downloadEvictions: 11,
  /** `report_copies`, and away copies. */
  copyReports: 11,
  /** A folder reports `write_back` and `full`. */
  diskReports: 11,
  /** A link's `title` and `note`. */
  linkTexts: 11,
  /** The `visitor_name` of `link_upload`. */
  visitorNames: 11,
  /** `operator_logo`. */
  logo: 11,
  /** A link's `hidden`, `set_link_hidden`, and a commit's `merged`. */
  linkScreening: 12,
  /** An expired link keeps its record for a time, and can be extended. */
  expiredLinks: 12,
  /** A link to a file's newest version follows its moves, also without `live`. */
  followedFiles: 12,
  /** `name_visitor`, and the reply to `link_upload`. */
  lateVisitorNames: 12,
  /** The `viewed` of a reported download. */
  reportedViews: 12,
  /** The `items` of `purge`, `delete_leftover` and `report_leftover`. */
  completePurges: 12,
  /** A demotion revokes the invitations above the new role that the member has used. */
  demotions: 12,
  /** The reset of a lost authenticator revokes the account's app passwords. */
  lostPhones: 12,
  /** A cluster that has no gateway yet trusts only the gateways that it records. */
  recordedGateways: 12,
  /** A guest restores nothing that was retired before they joined. */
  guestHistory: 12,
  /** A snapshot voids the confirmations that editable folders gave before it. */
  snapshotProofs: 12,
  /** An account records the end of its suspension, so that its folders publish nothing from that time. */
  resumptions: 12,
  /** A receiving folder's commit ends the records of its daemon's other receiving folders of the group. */
  soleReceiver: 12,
  /** An upload through the gateway may be dated before 1970. */
  negativeUploadMtimes: 12,
  /** `edit_entries`. */
  entryEdits: 12,
  /** The `copy` of `app_edit`. */
  appCopies: 12,
  /** A removed account stays the author of its files, and no reader inherits a group. */
  leavers: 12,
  /** One command adds or removes several members. */
  severalMembers: 12,
  /** Single sign-on. */
  signOn: 12,
  /** A sign-on records how the provider names the person. */
  signOnIdentities: 13,
  /** The audit trail tells a replaced login from a logout, and a login code alone from one with a password. */
  auditedSignOns: 13,
  /** Adding everybody from a group leaves out suspended and lapsed accounts. */
  inactiveOmitted: 13,
  /** A watch reports whether it has local rules or waiting files. */
  watchRules: 13,
  /** A restored entry gets its id back. */
  restoredIds: 13,
  /** `edit_entries` records deleted empty directories, and moves nothing into a missing directory. */
  exactEntryEdits: 13,
  /** The history records a deleted symlink, and an empty directory that a folder has deleted. */
  contentlessEvents: 13,
  /** The provider's further claims, scopes, authentication method, authority and proxy. */
  providerDetails: 13,
  /** `sso_unconfirmed`. */
  unconfirmedTokens: 13,
  /** A link that follows its entry to a new hidden name is suspended. */
  hiddenMoves: 13,
  /** `delete_leftover` needs `proven_at`. */
  provenLeftovers: 13,
  /** `purge_versions`. */
  versionPurges: 13,
  /** An eviction without proof is refused for a content that was retired after the commit's cursor. */
  unseenRetirements: 13,
  /** A group follows another group, or a value at the sign-on provider. */
  following: 13,
} as const;

/**
 * The protocol versions that trackers and peers admit (codec/wire/hello.ts). Programs ignore unknown error codes,
 * fields and values (codec/wire/lenient.ts). A change that needs more than that raises the minimum.
 */
export const PROTOCOL_VERSION_MIN = 12;
export const PROTOCOL_VERSION_MAX = 14;
