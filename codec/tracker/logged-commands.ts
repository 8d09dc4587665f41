// The commands that enter the trackers' log unchanged. Each is declared once, here, and this table generates:
//
// - the tracker's method, with a request id so that a retry is applied once (tracker-rpc.ts,
//   cluster/node/server/commands.ts);
// - the payload of the log entry (cluster/state/log/payloads.ts);
// - for commands that users run with `mt`, the daemon's method and its forwarding (control-api.ts,
//   daemon/control/base/commands.ts).
//
// Each command's handler has the same name, in cluster/state/. CONTRIBUTING.md, "Add a command", has the steps.

import * as v from 'valibot';
import { invitationIdSchema } from '../auth/invitation.ts';
import { groupPathSchema } from '../group-path.ts';
import {
  addressSchema,
  countSchema,
  fileNameSchema,
  fingerprintSchema,
  idSchema,
  isValidFileName,
  sha256Schema,
  tokenSchema,
} from '../ids.ts';
import { INVITATION_TTL_MS_MAX, INVITATION_USES_MAX } from '../limits.ts';
import { RULES_SINCE } from '../versions.ts';
import type { Schema } from '../wire/rpc-types.ts';
import { archivingEntries, archivingReportSchema } from './archiving-api.ts';
import { copiesSchema, reportEntries, reportResultSchema } from './copy-reports.ts';
import { entryEditsSchema } from './entry-edits.ts';
import { hashedCodeSchema } from './factor-rpc.ts';
import {
  followEntries,
  followResultEntries,
  managedField,
  unfollowEntries,
  unfollowResultEntries,
} from './following-api.ts';
import { lastCopiesSchema } from './last-copies.ts';
import { linkIdSchema, linkMakersSchema, logoSchema, newLinkEntries, suspendedLinksSchema } from './link-api.ts';
import { lockRowSchema, lockTtlSchema, pathFields, roleSchema, unlockedSchema } from './lock-api.ts';
import { additionsEntries, additionsSchema, namedAdditionsEntries, userIdsSchema } from './members-api.ts';
import {
  addedOneSchema,
  addingEntries,
  displayNameSchema,
  furtherGroupsSchema,
  invitationEffectsSchema,
  namingEntries,
} from './people-api.ts';
import { purgeEntries, purgeResultSchema } from './purge-rpc.ts';
import { revertEntries, revertResultSchema } from './rewind-rpc.ts';
import { since } from './since.ts';
import { groupStoreStatusSchema, leftoverEntries, storeCopiesEntries } from './store-api.ts';
import { downloadEvictionEntries, ignoreChangeEntries } from './tree-rpc.ts';
import { versionPurgeEntries } from './version-purge-rpc.ts';

export const groupFields = { group_id: idSchema };
export const memberFields = { group_id: idSchema, user_id: idSchema };
export const fileFields = {
  group_id: idSchema,
  file_name: since(RULES_SINCE.trees, fileNameSchema, (name) => !isValidFileName(name)),
};
const contentFields = { ...fileFields, manifest_hash: sha256Schema };

/** A release's version, such as 0.7.0 or 0.8.0-rc.1. */
const releaseSchema = v.pipe(v.string(), v.regex(/^\d[\w.+-]{0,31}$/));

const lastCopies = { last_copies: since(RULES_SINCE.confirmers, v.optional(lastCopiesSchema)) };

/** Since rules 6: the removed member's account is in no group now. */
const lastGroup = { was_last_group: v.optional(v.boolean()) };
/**
 * Since rules 7: the person's other groups that the caller manages, where nothing has changed. Absent if there are
 * none.
 */
export const stillIn = { still_in: v.optional(v.array(idSchema)) };
/** The result fields of `remove_member`. `ended_links` exists since rules 7, and is absent if there were none. */
export const removedEntries = {
  ...lastGroup,
  ...stillIn,
  ...managedField,
  ended_links: v.optional(countSchema),
  revoked_invitations: invitationEffectsSchema.entries.revoked_invitations,
};

/** The result fields of `remove_members`. */
export const removalsEntries = { removed: v.array(v.strictObject({ user_id: idSchema, ...removedEntries })) };

/** The empty result. */
export const emptySchema = v.strictObject({});

/**
 * The result of retiring a computer. `ended_app_passwords` counts those created on it, and is absent if there were
 * none.
 */
const retiredSchema = v.strictObject({
  suspended_links: suspendedLinksSchema,
  ended_app_passwords: v.optional(countSchema),
  ...stillIn,
});

/** What the report of a theft has ended, besides what every retirement ends. */
export const theftEntries = { ended_browsers: countSchema, ended_invitations: countSchema };
const theftSchema = v.strictObject({ ...retiredSchema.entries, ...theftEntries });

interface LoggedCommand<E extends v.ObjectEntries = v.ObjectEntries, R extends Schema = Schema> {
  readonly payload: v.StrictObjectSchema<E, undefined>;
  readonly result: R;
  /** The rules version (RULES_VERSION) that introduced it. */
  readonly since: number;
}

/**
 * Declares a logged command.
 * @param entries its fields. Released fields never change, since old logs are replayed. An optional field may be added
 * with `since`.
 */
function command<const E extends v.ObjectEntries, R extends Schema = typeof emptySchema>(
  entries: E,
  { result, since: rules = 1 }: { result?: R; since?: number } = {},
): LoggedCommand<E, R> {
  const payload = v.strictObject(entries);
  return { payload: rules > 1 ? since(rules, payload) : payload, result: (result ?? emptySchema) as R, since: rules };
}

const invitationEntries = {
  invitation_id: invitationIdSchema,
  secret_hash: sha256Schema,
  /** Null if the invitation only grants an account. */
  group_id: v.nullable(idSchema),
  uses: v.pipe(countSchema, v.minValue(1), v.maxValue(INVITATION_USES_MAX)),
  life_ms: v.pipe(countSchema, v.minValue(1), v.maxValue(INVITATION_TTL_MS_MAX)),
  /** The invitation grants the reader role. */
  reader: since(RULES_SINCE.trees, v.optional(v.literal(true))),
  further_groups: since(RULES_SINCE.displayNames, v.optional(furtherGroupsSchema)),
};
/** `followed_by`: the first groups that follow the invitation's groups. Absent if there are none. */
const invitedSchema = v.strictObject({ expires_at: countSchema, followed_by: v.optional(v.array(idSchema)) });
/** A guest's invitation is a command of its own, since a program that ignored a field would grant a full account. */
const guestInvitation = command(
  { ...invitationEntries, ...groupFields },
  { since: RULES_SINCE.guests, result: invitedSchema },
);

const ofFollowing = { since: RULES_SINCE.following };
/** Makes a group follow another, or changes the role that the following gives. */
const following = command(followEntries, { ...ofFollowing, result: v.strictObject(followResultEntries) });
const unfollowing = command(
  { ...unfollowEntries, ...lastCopies },
  { ...ofFollowing, result: v.strictObject(unfollowResultEntries) },
);
/** Makes somebody a direct member for good, whom no department removes. `role` is for a newcomer. */
const keeping = command(addingEntries, {
  ...ofFollowing,
  result: v.strictObject({ ...addedOneSchema.entries, role: addingEntries.role }),
});

/** The commands that users issue with `mt`. */
export const userCommands = {
  remove_snapshot: command({ ...groupFields, name: idSchema }, { since: RULES_SINCE.rewind }),
  /**
   * `team`: a group for a shared folder, in which every member may edit. `store`: its creator declines the store.
   * `from`: it starts with that group's people, as after `add_members`.
   */
  create_group: command(
    {
      ...groupFields,
      team: since(RULES_SINCE.trees, v.optional(v.boolean())),
      display_name: since(RULES_SINCE.displayNames, v.optional(displayNameSchema)),
      store: since(RULES_SINCE.store, v.optional(v.literal(false))),
      from: since(RULES_SINCE.severalMembers, v.optional(idSchema)),
    },
    { result: v.strictObject({ people: v.optional(additionsSchema) }) },
  ),
  /**
   * Sets whether the store keeps the group; for the owner only. Turning it off needs `force` while the store has the
   * only copy of a current file.
   */
  store_group: command(
    { ...groupFields, on: v.boolean(), force: v.optional(v.boolean()) },
    { since: RULES_SINCE.store, result: v.strictObject({ stored: groupStoreStatusSchema, ...storeCopiesEntries }) },
  ),
  /** Makes a group read-only, or reopens it; for the owner and admins. */
  archive_group: command(archivingEntries, { since: RULES_SINCE.archiving, result: archivingReportSchema }),
  join_group: command(groupFields),
  /** Makes an existing account a member at once. */
  add_member: command(addingEntries, { since: RULES_SINCE.displayNames, result: addedOneSchema }),
  /** Adds several accounts, or none if one of them is refused. */
  add_members: command(additionsEntries, { since: RULES_SINCE.severalMembers, result: additionsSchema }),
  keep_member: keeping,
  /** Sets the display name of the user, or of a group that the user manages. */
  set_display_name: command(namingEntries, { since: RULES_SINCE.displayNames }),
  accept_request: command(memberFields),
  reject_request: command(memberFields),
  transfer_ownership: command(memberFields),
  /**
   * Sets whether every member may replace, restore and remove the group's files, or only their publisher and the owner.
   */
  allow_edits: command({ ...groupFields, everyone: v.boolean() }, { since: RULES_SINCE.editRights }),
  change_role: command({ ...memberFields, role: roleSchema }, { since: RULES_SINCE.trees }),
  /**
   * Makes a member an admin. It is separate from `change_role`, whose released payload has no such role.
   */
  make_admin: command(memberFields, { since: RULES_SINCE.admins }),
  remove_file: command(fileFields),
  /** Makes a member the file's publisher, who may replace, restore and remove it. */
  change_publisher: command({ ...fileFields, user_id: idSchema }, { since: RULES_SINCE.editRights }),
  revoke_link: command({ ...groupFields, link_id: linkIdSchema }, { since: RULES_SINCE.gateway }),
  /** Resumes a suspended link. `entry` is the id of what the user saw at its path; 0 for the root. */
  resume_link: command({ ...groupFields, link_id: linkIdSchema, entry: countSchema }, { since: RULES_SINCE.liveLinks }),
  /** Postpones a link's expiry. `life_ms` counts from now, as for a new link. */
  extend_link: command(
    { ...groupFields, link_id: linkIdSchema, life_ms: newLinkEntries.life_ms },
    { since: RULES_SINCE.linkExtension, result: v.strictObject({ expires_at: countSchema }) },
  ),
  /** Sets whether a link shows names that begin with a dot. */
  set_link_hidden: command(
    { ...groupFields, link_id: linkIdSchema, hidden: v.boolean() },
    { since: RULES_SINCE.linkScreening },
  ),
  allow_links: command({ ...groupFields, allow: linkMakersSchema }, { since: RULES_SINCE.gateway }),
  revoke_invitation: command({ invitation_id: invitationIdSchema }, { since: RULES_SINCE.invitations }),
  /** With `version` null, it restores the last version of a removed file, and the previous version of any other. */
  restore_file: command(
    { ...fileFields, version: v.nullable(countSchema) },
    { result: v.strictObject({ version: countSchema }), since: RULES_SINCE.fileVersions },
  ),
};

/** The commands that a daemon issues itself, or whose parameters it computes. */
const daemonCommands = {
  leave_group: command({
    ...groupFields,
    ...lastCopies,
    /** The caller knows that some of `last_copies` are in following groups, and accepts their loss too. */
    with_followers: since(RULES_SINCE.following, v.optional(v.literal(true))),
  }),
  remove_member: command({ ...memberFields, ...lastCopies }, { result: v.strictObject(removedEntries) }),
  /** Removes several members, or none if one of them is refused. `last_copies` is what they have between them. */
  remove_members: command(
    { ...groupFields, user_ids: userIdsSchema, ...lastCopies },
    { since: RULES_SINCE.severalMembers, result: v.strictObject(removalsEntries) },
  ),
  follow_group: following,
  unfollow_group: unfollowing,
  create_snapshot: command({ ...groupFields, name: idSchema }, { since: RULES_SINCE.rewind }),
  /** For a browser, which has no folder. With `to` null it makes a directory; otherwise it moves an entry. */
  edit_tree: command(
    { ...groupFields, path: groupPathSchema, to: v.nullable(groupPathSchema) },
    { since: RULES_SINCE.gateway },
  ),
  /**
   * Applies the first `count` edits, and perhaps a part of the next. It fails only if the first edit is refused. Repeat
   * it with the others, and the same `action`, by which History shows them as one line.
   */
  edit_entries: command(
    { ...groupFields, edits: entryEditsSchema, action: v.optional(countSchema) },
    { since: RULES_SINCE.entryEdits, result: v.strictObject({ count: countSchema }) },
  ),
  /** Removes some of a directory's entries, and with the last one the directory. Repeat it until it is `done`. */
  remove_directory: command(pathFields, {
    since: RULES_SINCE.boundedWork,
    result: v.strictObject({ files: countSchema, done: v.boolean() }),
  }),
  purge: command(purgeEntries, { since: RULES_SINCE.admins, result: purgeResultSchema }),
  /** Purges the earlier versions of a file that stays. The sender has had fresh proof of the current one. */
  purge_versions: command(versionPurgeEntries, { since: RULES_SINCE.versionPurges }),
  /**
   * Has the store delete the copies of the group that it has left; for the owner. `proven_at` is the log index after
   * which the sender has had fresh proof of every current file and snapshot.
   */
  delete_leftover: command(
    { ...groupFields, proven_at: since(RULES_SINCE.provenLeftovers, v.optional(countSchema)) },
    { since: RULES_SINCE.completePurges },
  ),
  /** From the store. `own` may be true for a group that it still stores. */
  report_leftover: command(leftoverEntries, { since: RULES_SINCE.completePurges }),
  /** One batch of a rewind. */
  revert: command(revertEntries, { since: RULES_SINCE.rewind, result: revertResultSchema }),
  /**
   * Marks the daemon online after a restart, an expired lease or an address change. The result is the presence epoch
   * for heartbeats.
   */
  resume: command({ address: addressSchema }, { result: v.strictObject({ user_id: idSchema, epoch: countSchema }) }),
  /** `replaced`: a new login in the same browser has taken the session's place. */
  logout: command({ replaced: since(RULES_SINCE.auditedSignOns, v.optional(v.literal(true))) }),
  /** Revokes one of the user's sessions. Since rules 4 it also retires the computer. */
  revoke_session: command({ target: tokenSchema }, { result: retiredSchema }),
  /**
   * Retires a computer from a group. With a null `group_id`, retires one of the user's own from every group, and logs
   * it out.
   */
  retire_computer: command(
    { group_id: v.nullable(idSchema), user_id: idSchema, fingerprint: fingerprintSchema },
    { since: RULES_SINCE.admins, result: retiredSchema },
  ),
  /**
   * Retires one of the user's own computers, and ends what a thief could use. It is a command of its own, because a
   * program that ignored a field would report success.
   */
  retire_stolen_computer: command(
    { fingerprint: fingerprintSchema },
    { since: RULES_SINCE.ownTheft, result: theftSchema },
  ),
  /** Ends what a thief could use on a computer that is already logged out, and whose record may be gone. */
  report_theft: command({}, { since: RULES_SINCE.lateTheft, result: theftSchema }),
  name_computer: command(
    { name: v.pipe(v.string(), v.maxLength(64)), version: since(RULES_SINCE.operators, v.optional(releaseSchema)) },
    { since: RULES_SINCE.admins },
  ),
  /** Creates an invitation. The daemon generates the secret, so that no tracker sees it before it is used. */
  invite: command(invitationEntries, { since: RULES_SINCE.invitations, result: invitedSchema }),
  invite_guest: guestInvitation,
  /** Creates a login code for the caller's account. The daemon generates the secret, as for an invitation. */
  create_login_code: command(hashedCodeSchema.entries, {
    since: RULES_SINCE.secondFactor,
    result: v.strictObject({ expires_at: countSchema }),
  }),
  /** Makes this daemon a partial source while it downloads. */
  begin_download: command(contentFields),
  /** Makes this daemon a seeder after a complete download. */
  record_share: command(contentFields),
  /** As `record_share` for each file. `refused` has the indexes of those for which it would fail. */
  record_shares: command(
    { ...groupFields, files: copiesSchema },
    { since: RULES_SINCE.bulkShares, result: v.strictObject({ refused: v.array(countSchema) }) },
  ),
  /** Replaces `record_share`, `record_shares` and `drop_copy` for complete copies. See copy-reports.ts. */
  report_copies: command(reportEntries, { since: RULES_SINCE.copyReports, result: reportResultSchema }),
  /** Removes this daemon's share of a file, with its earlier versions. */
  stop_share: command(fileFields),
  /** Removes this daemon's share of one content of a file, and keeps its other versions. */
  drop_copy: command(contentFields, { since: RULES_SINCE.fileVersions }),
  /** Orders the deletion of downloaded files (proof.ts). `kept` has the indexes in `evict` that were refused. */
  evict_downloads: command(downloadEvictionEntries, {
    since: RULES_SINCE.downloadEvictions,
    result: v.strictObject({ kept: v.array(countSchema) }),
  }),
  /** Removes and then appends ignore rules; for the owner or an admin. An existing pattern moves to the end. */
  change_ignore_rules: command(ignoreChangeEntries, { since: RULES_SINCE.ignoreRules }),
  /** Takes or renews a file's lock. */
  lock: command(
    { ...pathFields, life_ms: lockTtlSchema, automatic: v.boolean() },
    { result: lockRowSchema, since: RULES_SINCE.locks },
  ),
  unlock: command(
    { ...pathFields, force: v.boolean(), automatic: v.boolean() },
    { result: unlockedSchema, since: RULES_SINCE.locks },
  ),
};

export const grantedRoleSchema = v.picklist(['reader', 'member', 'admin', 'owner']);
const ofUser = { user_id: idSchema };
const ofOperator = { since: RULES_SINCE.operators };

/**
 * The commands of an operator's session (operator-rpc.ts). `yes` confirms that a group may be deleted or files lost.
 */
const operatorCommands = {
  operator_suspend: command(ofUser, ofOperator),
  operator_forget: command({ ...ofUser, fingerprint: fingerprintSchema, stolen: v.boolean() }, ofOperator),
  operator_logo: command({ logo: logoSchema }, { since: RULES_SINCE.logo }),
  operator_revoke_link: command({ link_id: linkIdSchema }, ofOperator),
  operator_remove_member: command({ ...memberFields, yes: v.boolean() }, ofOperator),
  /** With `role` null it adds a member, and refuses one who is in the group already. */
  operator_add_member: command(
    { ...memberFields, role: v.nullable(grantedRoleSchema) },
    { ...ofOperator, result: addedOneSchema },
  ),
  operator_add_members: command(namedAdditionsEntries, { since: RULES_SINCE.severalMembers, result: additionsSchema }),
  operator_follow_group: following,
  operator_unfollow_group: unfollowing,
  operator_keep_member: keeping,
  operator_invite: command(invitationEntries, { ...ofOperator, result: invitedSchema }),
  operator_invite_guest: guestInvitation,
  operator_guest: command({ ...ofUser, on: v.boolean() }, { since: RULES_SINCE.guests }),
  operator_store: command(groupFields, { ...ofOperator, result: v.strictObject({ stored: groupStoreStatusSchema }) }),
  operator_archive_group: command(archivingEntries, { since: RULES_SINCE.archiving, result: archivingReportSchema }),
  /** `has_code`: the account needs the login code, which was therefore recorded. */
  operator_resume: command(
    { ...ofUser, login_code: hashedCodeSchema },
    { ...ofOperator, result: v.strictObject({ has_code: v.boolean() }) },
  ),
  operator_remove: command({ ...ofUser, successor: v.nullable(idSchema), yes: v.boolean() }, ofOperator),
  operator_login_code: command({ ...ofUser, login_code: hashedCodeSchema }, { since: RULES_SINCE.operatorLoginCodes }),
  operator_reset_second_factor: command({ ...ofUser, login_code: hashedCodeSchema }, ofOperator),
};

/** The declarations of the commands that enter the trackers' log exactly as the client sent them. */
export const loggedCommands = { ...userCommands, ...daemonCommands, ...operatorCommands };

/** The commands that only stored logs have. Trackers replay them, and accept no request for them. */
export const formerCommands = {
  /** As remove_file, but only while this is the newest version, so that a later one is not removed. */
  remove_version: command(contentFields, { since: RULES_SINCE.fileVersions }),
  /** Makes this daemon a keeper of the group, until it unregisters or its user leaves the group. */
  keep_group: command(groupFields, { since: RULES_SINCE.keepers }),
  unkeep_group: command(groupFields, { since: RULES_SINCE.keepers }),
  /**
   * As drop_copy, but only while at least `others` other daemons have a complete copy. Of two concurrent requests, one
   * is refused. Since rules 5, only daemons that sync or keep the group count.
   */
  give_up_copy: command({ ...contentFields, others: countSchema }, { since: RULES_SINCE.keepers }),
};

type Commands = Readonly<Record<string, LoggedCommand>>;
type EntriesOf<C> = C extends LoggedCommand<infer E> ? E : never;

/** Derives an RPC method from each of these commands. `header` has the fields that precede the command's own. */
export function methodsOf<C extends Commands, H extends v.ObjectEntries>(commands: C, header: H) {
  const methods = Object.entries(commands).map(([name, { payload, result }]) => [
    name,
    { params: v.strictObject({ ...header, ...payload.entries }), result },
  ]);
  return Object.fromEntries(methods) as {
    readonly [N in keyof C]: {
      readonly params: v.StrictObjectSchema<H & EntriesOf<C[N]>, undefined>;
      readonly result: C[N]['result'];
    };
  };
}

/** Maps a table of command declarations to their payload schemas. */
export function payloadsOf<C extends Commands>(commands: C) {
  const payloads = Object.entries(commands).map(([name, { payload }]) => [name, payload]);
  return Object.fromEntries(payloads) as { readonly [N in keyof C]: C[N]['payload'] };
}
