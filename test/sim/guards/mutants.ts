// Broken guards of login, upload and download. If you move or rewrite a guard, adapt its mutant, and check it with
// `npm run sim -- guard-mutants --only NAME`.
import type { Mutant } from '../../harness/mutants.ts';

interface GuardMutant extends Mutant {
  /** The everyday test that must fail: its file, which must import the sources, and a part of its title. */
  readonly test: readonly [file: string, title: string];
}

const TRACKER = 'cluster/node/server/access';
const COPY_RULES = 'cluster/state/rules/files/copy-reports';
const REPORTS = 'daemon/transfers/shares/reports/reporter';
const TRANSFERS = 'daemon/transfers/guards';
const DATA_PLANE = 'daemon/data-plane-guards';
const ADMISSION = 'daemon/network/peer/auth/admission';
const BATCHES = 'daemon/transfers/fetch/batch/batch-guards';
const LAST_COPIES = 'daemon/tree-downloads/last-copies';
const PRIVACY = 'daemon/folder/service/privacy';
const NEEDED = 'daemon/control/files/needed-contents';
const DRIVE = 'cli/drive/file-system';
const LOGINS = 'cluster/node/server/logins';
const BUCKET = 'sim/bucket/seeds';

export const MUTANTS: readonly GuardMutant[] = [
  // Data directories.
  {
    name: "a free lock overrides another computer's claim",
    file: 'codec/system/process/directory-claim.ts',
    find: "isSameComputer(found, own) ? 'ended' : 'unknown'",
    replace: "'ended'",
    test: ['codec/system/process/directory-claim', 'does not admit a second computer'],
  },
  // Privacy of a directory.
  {
    name: 'privacy: a new installation disregards the record',
    file: 'daemon/folder/engine/private/recorder.ts',
    find: 'if (isForeign && isActive) this.#mark(found, groupId);',
    replace: '',
    test: [PRIVACY, 'wait after a reinstall'],
  },
  {
    name: "privacy: another group's record is disregarded",
    file: 'daemon/folder/engine/private/recorder.ts',
    find: 'isStarting ? groupsIn(disk) : ',
    replace: '',
    test: [PRIVACY, 'another group syncs or watches'],
  },
  {
    name: 'privacy: a resumed account publishes its changes',
    file: 'daemon/folder/engine/round/feed.ts',
    find: '    noteResumption(workspace, page);\n',
    replace: '',
    test: [PRIVACY, 'after a suspension'],
  },
  {
    name: 'privacy: two groups share a directory',
    file: 'daemon/folder/service/pairing.ts',
    find: 'if (root === wanted.path) return publishers;',
    replace: 'if (root === wanted.path) return [];',
    test: [PRIVACY, 'only as two watches'],
  },
  {
    name: "privacy: a group publishes a part of another's folder",
    file: 'daemon/folder/service/pairing.ts',
    find: 'takesFiles(wanted) ? publishers : []',
    replace: 'false ? publishers : []',
    test: [PRIVACY, "inside another's folder"],
  },
  {
    name: "privacy: another daemon's marker is disregarded",
    file: 'daemon/folder/service/pairing.ts',
    find: 'if (!before) requireNoForeignFolder(',
    replace: 'if (false) requireNoForeignFolder(',
    test: [PRIVACY, 'until its marker is deleted'],
  },
  {
    name: 'privacy: a logout fails a command with INTERNAL',
    file: 'daemon/folder/service/folders.ts',
    find: 'this.#closing !== before && ',
    replace: 'false && ',
    test: [PRIVACY, 'a logout interrupts'],
  },
  // Snapshots and restores.
  {
    name: "a snapshot's file is not copied",
    file: 'daemon/control/base/secure-snapshot.ts',
    find: 'await copier?.keep(hashesOf(single))',
    replace: 'new Set(hashesOf(single))',
    test: [NEEDED, 'after an edit in place'],
  },
  {
    name: "a snapshot's second holder need not confirm",
    file: 'daemon/transfers/proof/find-copies.ts',
    find: '? 1 : 2',
    replace: '? 0 : 2',
    test: [NEEDED, 'no second computer confirms'],
  },
  {
    name: "a snapshot's unsecured file is no failure",
    file: 'daemon/control/files/rewind.ts',
    find: 'if (!yes) requireSecured',
    replace: 'if (yes === false) requireSecured',
    test: [NEEDED, 'has no room for'],
  },
  {
    name: 'a restore trusts the listed holders',
    file: 'daemon/folder/rewind/trackers.ts',
    find: 'missing.has(hash) ? {',
    replace: 'missing.has("") ? {',
    test: [NEEDED, 'only holder is offline'],
  },
  {
    name: 'stop_share ignores snapshots',
    file: 'daemon/control/files/files.ts',
    find: 'if (!params.yes) await',
    replace: 'if (params.yes === false) await',
    test: [NEEDED, 'stop_share needs yes'],
  },
  // A folder's copies.
  {
    name: 'an unreadable file counts as gone',
    file: 'daemon/folder/core/copies.ts',
    find: " || local?.kind === 'problem'",
    replace: '',
    test: ['sim/folder/unhashed-copies', 'unreadable last copy'],
  },
  {
    name: 'a changing file counts as gone',
    file: 'daemon/folder/core/copies.ts',
    find: "local?.kind === 'unsettled' ||",
    replace: '',
    test: ['sim/folder/unhashed-copies', 'a program is writing'],
  },
  // A store's bucket.
  {
    name: 'an unanswered DELETE is repeated',
    file: 'daemon/bucket/objects/s3-client.ts',
    find: "(request.method === 'DELETE' && error.isUnanswered)",
    replace: 'false',
    test: ['daemon/bucket/objects/s3-client', 'an unanswered DELETE'],
  },
  {
    name: 'any 404 means that an object is missing',
    file: 'daemon/bucket/objects/s3-responses.ts',
    find: "status === 404 && code === 'NoSuchKey'",
    replace: 'status === 404',
    test: ['daemon/bucket/objects/s3-client', 'only NoSuchKey'],
  },
  {
    name: "a content's last object does not wait for the others",
    file: 'daemon/bucket/objects/bucket.ts',
    find: 'isFinal ? puts : []',
    replace: '[]',
    test: ['daemon/bucket/objects/format', 'the last object is not sent'],
  },
  {
    name: 'proof accepts a short object',
    file: 'daemon/bucket/objects/bucket.ts',
    find: 'sealed.length !== 1',
    replace: 'false',
    test: ['daemon/bucket/objects/format', 'proof fails'],
  },
  // The drive.
  {
    name: "the drive shows a member's .git",
    file: 'daemon/control/files/drive.ts',
    find: ' || fixedRuleOf(row.path) !== null',
    replace: '',
    test: [DRIVE, 'false snapshot directory'],
  },
  {
    name: "the drive keeps a purged file's pages",
    file: 'daemon/transfers/reader/daemon-reader.ts',
    find: 'this.#outdate((watched) => watched === groupId);',
    replace: '',
    test: [DRIVE, 'ends handles and listings'],
  },
  {
    name: "the drive's handle reads its batch after the feed has ended",
    file: 'cli/drive/open-file.ts',
    find: 'this.#whole?.epoch !== epoch',
    replace: '!this.#whole',
    test: [DRIVE, 'ends handles and listings'],
  },
  {
    name: 'the drive gives two versions one inode',
    file: 'cli/drive/file-system.ts',
    // biome-ignore lint/suspicious/noTemplateCurlyInString: source text
    find: '${entry.hash} ${entry.offset} ${entry.size} ${entry.changed_at} ',
    replace: '',
    test: [DRIVE, 'an inode number'],
  },
  {
    name: "the drive lists only a directory's first page",
    file: 'daemon/control/files/drive.ts',
    find: 'entryOf(node, revision))), next }',
    replace: 'entryOf(node, revision))), next: null }',
    test: [DRIVE, 'several pages'],
  },
  {
    name: 'the drive fetches for an indexer',
    file: 'daemon/transfers/reader/slice-loader.ts',
    find: 'if (isLocalOnly) throw',
    replace: 'if (false) throw',
    test: [DRIVE, 'an indexer'],
  },
  // The store in a bucket.
  {
    name: 'keeper: a content is claimed before the bucket has acknowledged it',
    file: 'daemon/bucket/keeper/uploads.ts',
    find: 'await objects.put(content, { ...upload, read, isRepair }, signal);',
    replace: 'objects.put(content, { ...upload, read, isRepair }, signal).catch(() => {});',
    test: [BUCKET, 'is claimed only'],
  },
  {
    name: "keeper: the index stands in for the bucket's proof",
    file: 'daemon/bucket/keeper/group-keeper.ts',
    find: 'await objects.confirm(content, signal);',
    replace: '',
    test: [BUCKET, 'has lost is not confirmed'],
  },
  {
    name: 'keeper: an outage of the bucket marks contents away',
    file: 'daemon/bucket/keeper/review.ts',
    find: '!isLoss(error) || signal.aborted',
    replace: 'signal.aborted',
    test: [BUCKET, 'an outage releases nothing'],
  },
  {
    name: 'keeper: an unlisted content expires',
    file: 'daemon/bucket/plan/verdict.ts',
    find: '(retiredAtMs ?? Number.POSITIVE_INFINITY)',
    replace: '(retiredAtMs ?? 0)',
    test: [BUCKET, 'that a restore has lost never expire'],
  },
  {
    name: 'keeper: a restore leaves the times of retirement in the index',
    file: 'daemon/bucket/keeper/feed.ts',
    find: 'group.contents.forgetStandings();',
    replace: '',
    test: [BUCKET, 'that a restore has lost never expire'],
  },
  {
    name: 'keeper: a name is written while its DELETE may still arrive',
    file: 'daemon/bucket/keeper/destroyer.ts',
    find: 'if (content.isUnsettled) contents',
    replace: 'if (false) contents',
    test: [BUCKET, 'unanswered DELETE'],
  },
  {
    name: 'keeper: a refused eviction deletes from the bucket',
    file: 'daemon/bucket/keeper/reporter.ts',
    find: '!result.kept.includes(index)',
    replace: 'index >= 0',
    test: [BUCKET, 'during its eviction'],
  },
  {
    name: "keeper: a copy of the store's disk owns the bucket too",
    file: 'daemon/bucket/keeper/ownership.ts',
    find: 'tokens.includes(owner.token)',
    replace: 'tokens.length > 0',
    test: [BUCKET, 'copy of its disk'],
  },
  {
    name: 'keeper: a store confirms at once after it has taken the bucket',
    file: 'daemon/bucket/keeper/ownership.ts',
    find: '      this.#beginWait();\n',
    replace: '',
    test: [BUCKET, 'has taken the bucket'],
  },
  {
    name: 'keeper: an upload begins before its row is on the disk',
    file: 'daemon/bucket/keeper/uploads.ts',
    find: 'index.durably(',
    replace: 'index.transaction(',
    test: [BUCKET, 'power cut'],
  },
  // Accounts and sessions.
  {
    name: 'any password logs in',
    file: 'cluster/node/server/passwords.ts',
    find: '!timingSafeEqual(hash, stored.hash)',
    replace: 'false',
    test: [TRACKER, 'only the current password'],
  },
  {
    name: 'create_user accepts a taken name',
    file: 'cluster/state/rules/accounts/accounts.ts',
    find: 'tx.state.users.has(user_id)',
    replace: 'false',
    test: [TRACKER, 'only the current password'],
  },
  {
    name: 'wrong passwords are not counted',
    file: 'cluster/state/rules/accounts/accounts.ts',
    find: 'countFailure(tx.state, attempt);',
    replace: '',
    test: [LOGINS, 'their guesses are throttled'],
  },
  {
    name: 'a session works under any key',
    file: 'cluster/state/access/guards.ts',
    find: 'session?.daemon.fingerprint === actor.fingerprint',
    replace: 'session',
    test: [TRACKER, 'a session under another'],
  },
  {
    name: 'logout keeps the session',
    file: 'cluster/state/rules/accounts/accounts.ts',
    find: "endSession(tx, tx.session(), 'logout');",
    replace: '',
    test: [TRACKER, 'a session after its logout'],
  },

  // Groups and tickets.
  {
    name: 'any member manages the group',
    file: 'cluster/state/access/guards.ts',
    find: 'if (isGroupManager(group, user)) return;',
    replace: 'return;',
    test: [TRACKER, 'a member cannot manage'],
  },
  {
    name: "a non-member gets a file's ticket",
    file: 'cluster/state/queries/locating.ts',
    find: 'requireMember(group, daemon);',
    replace: '',
    test: [TRACKER, 'every method about a group refuses'],
  },
  {
    name: "a non-member gets a batch's ticket",
    file: 'cluster/node/server/locate-batch.ts',
    find: 'requireMember(group, daemon);',
    replace: '',
    test: [TRACKER, 'every method about a group refuses'],
  },
  {
    name: 'the table of rights forbids nothing',
    file: 'cluster/state/access/rights.ts',
    find: 'cell !== no',
    replace: 'true',
    test: [TRACKER, 'a reader may send only'],
  },

  // Uploading.
  {
    name: 'a file that changed during hashing is published',
    file: 'daemon/transfers/shares/upload.ts',
    find: 'await source.requireUnchanged();',
    replace: '',
    test: [TRANSFERS, 'changes while it is hashed'],
  },
  {
    name: 'a backup with the cluster key is published',
    file: 'daemon/transfers/shares/upload-source.ts',
    find: 'isKeyBackup(head.buffer)',
    replace: 'false',
    test: [TRANSFERS, 'a backup with the key'],
  },
  {
    name: 'an upload passes to the next user who logs in',
    file: 'daemon/transfers/shares/upload.ts',
    find: 'this.#shares.session?.userId !== userId',
    replace: 'false',
    test: [TRANSFERS, 'a user who logs in on another'],
  },
  {
    name: 'an upload replaces a version that its user has not seen',
    file: 'daemon/transfers/shares/upload.ts',
    find: "mode === 'force' ? null",
    replace: 'true ? null',
    test: [TRANSFERS, 'the uploader has not seen'],
  },

  // Serving.
  {
    name: "a ticket's signature is ignored",
    file: 'codec/auth/ticket.ts',
    find: 'verify(null, signed, key, signature)',
    replace: 'true',
    test: [ADMISSION, 'only the right ticket'],
  },
  {
    name: 'an expired ticket is admitted',
    file: 'codec/auth/ticket.ts',
    find: 'nowMs > grant.expires_at',
    replace: 'false',
    test: [ADMISSION, 'only the right ticket'],
  },
  {
    name: 'a stolen ticket is admitted',
    file: 'daemon/network/peer/auth/ticket-check.ts',
    find: 'ticket.fingerprint !== fingerprint',
    replace: 'false',
    test: [ADMISSION, 'only the right ticket'],
  },
  {
    name: "a batch's ticket opens any content",
    file: 'daemon/network/peer/auth/ticket-check.ts',
    find: 'sameBytes(ticket.contents, contentsDigest(expected.hashes))',
    replace: 'true',
    test: [BATCHES, 'a batch is sent only'],
  },
  {
    name: 'a connection outlives its ticket',
    file: 'daemon/network/peer/auth/ticket-check.ts',
    find: 'this.#identity.nowMs() > ticket.expiresAtMs',
    replace: 'false',
    test: [DATA_PLANE, 'an expired ticket'],
  },
  {
    name: 'a removed member stays connected',
    file: 'daemon/network/peer/serve/peer-server.ts',
    find: 'if (isMeant(connection, groupId))',
    replace: 'if (false)',
    test: [TRANSFERS, 'remove_member'],
  },
  {
    name: 'a changed file is served',
    file: 'daemon/storage/disk/piece-file.ts',
    find: 'sameFile(identityOf(stat), expected)',
    replace: 'true',
    test: [TRANSFERS, 'a shared file that was edited'],
  },
  {
    name: 'a changed small file is served',
    file: 'daemon/network/peer/serve/batch-reader.ts',
    find: '!sameFile(identityOf(stats), expected)',
    replace: 'false',
    test: [DATA_PLANE, 'a batch sends no byte'],
  },
  {
    name: 'a seeder dials back for anybody',
    file: 'daemon/network/peer/nat/reversal-responder.ts',
    find: 'check(call);',
    replace: '',
    test: [DATA_PLANE, 'dials back only'],
  },

  // Downloading.
  {
    name: "a manifest's hash is ignored",
    file: 'daemon/transfers/fetch/locating.ts',
    find: 'Buffer.compare(manifestHash(manifest), located.file.manifest_hash)',
    replace: '0',
    test: [DATA_PLANE, 'a manifest that does not match'],
  },
  {
    name: "a piece's hash is ignored",
    file: 'daemon/storage/disk/piece-jobs.ts',
    find: '!hasSha256(bytes, job.sha256)',
    replace: 'false',
    test: [DATA_PLANE, 'a corrupt piece of'],
  },
  {
    name: "a small file's hash is ignored",
    file: 'daemon/transfers/fetch/batch/round.ts',
    find: 'hashed?.hash !== wanted.item.hash',
    replace: 'false',
    test: [DATA_PLANE, 'a corrupt small file'],
  },
  {
    name: "a local copy's hash is ignored",
    file: 'daemon/transfers/fetch/batch/fetcher.ts',
    find: 'hashed?.hash !== item.hash',
    replace: 'false',
    test: [DATA_PLANE, 'a corrupt small file'],
  },
  {
    name: 'the whole-file SHA-1 is ignored',
    file: 'daemon/transfers/download/finish.ts',
    find: 'Buffer.compare(digest, manifest.sha1)',
    replace: '0',
    test: [DATA_PLANE, 'whose SHA-1 does not'],
  },
  {
    name: 'a file that appears during a download is overwritten',
    file: 'daemon/storage/disk/into-place.ts',
    find: 'if (force)',
    replace: 'if (true)',
    test: [TRANSFERS, 'a file that appears at the destination'],
  },
  {
    name: 'an update overwrites an edit that kept size and mtime',
    file: 'daemon/transfers/download/old-content.ts',
    find: '!sha256.digest().equals(pieceSha256(manifest, piece))',
    replace: 'false',
    test: [TRANSFERS, 'an edit that kept size and mtime'],
  },
  {
    name: 'an update overwrites an edit that is made while it finishes',
    file: 'daemon/transfers/download/finish.ts',
    find: 'old.ctimeNs !== ctimeNs',
    replace: 'false',
    test: [TRANSFERS, 'an edit of the old version'],
  },
  {
    name: 'an update does not check its destination again',
    file: 'daemon/transfers/download/finish.ts',
    find: 'const last = await checkEarlier();',
    replace: 'const last = found;',
    test: [DATA_PLANE, 'before any of its checks'],
  },
  {
    name: 'an update without force replaces an edited directory',
    file: 'daemon/transfers/download/replace.ts',
    find: "earlier === 'edited' && force",
    replace: "earlier === 'edited'",
    test: [TRANSFERS, 'while its update waits'],
  },
  {
    name: 'a read accepts a large piece without its hash',
    file: 'daemon/transfers/reader/slices.ts',
    find: 'hash.digest().equals(expected)',
    replace: 'true',
    test: ['daemon/transfers/reader/slices', 'a piece with a wrong slice'],
  },
  {
    name: "an update deletes a directory's added file",
    file: 'daemon/transfers/download/newer-version.ts',
    find: '!share.tree || ',
    replace: 'true || ',
    test: [TRANSFERS, 'a directory with an added file'],
  },
  {
    name: "an update resets the file's mode",
    file: 'daemon/transfers/download/finish.ts',
    find: 'await setFinalPermissions(state.record, open.file.fd);',
    replace: '',
    test: [TRANSFERS, 'an update keeps the mode'],
  },
  {
    name: "a paused download drops its daemon's complete copy",
    file: 'daemon/transfers/fetch/retract.ts',
    find: 'ports.shares.isSharedAgain({ file, manifestHash })',
    replace: 'false',
    test: [TRANSFERS, 'pausing a download keeps the only holder'],
  },
  {
    name: "a cancelled download withdraws its daemon's earlier versions",
    file: 'daemon/transfers/shares/registry.ts',
    find: "this.#enqueue('drop_copy', file, manifestHash)",
    replace: "this.#enqueue('stop_share', file, null)",
    test: [TRANSFERS, 'of the newest version withdraws no copy'],
  },
  {
    name: 'an overwritten version still counts as a copy',
    file: 'daemon/transfers/shares/registry.ts',
    find: 'this.reports.mark(others)',
    replace: '[]',
    test: [TRANSFERS, 'overwrites is no longer counted'],
  },
  {
    name: 'the trackers guess which version a reporting daemon has overwritten',
    file: 'cluster/state/tree/versions.ts',
    find: 'if (daemon.reportsCopies) return;',
    replace: '',
    test: [COPY_RULES, 'no rule guesses'],
  },
  {
    name: 'a removed file is forgotten while its last copy is away',
    file: 'cluster/state/model/sharers.ts',
    find: 'this.completeCount > 0 || this.#items.some(isHolder)',
    replace: 'this.completeCount > 0',
    test: [COPY_RULES, 'keeps a removed file known'],
  },
  {
    name: 'a copy in a deleted directory counts',
    file: 'daemon/transfers/shares/reports/decide.ts',
    find: "? 'away' : 'release'",
    replace: "? 'none' : 'release'",
    test: [REPORTS, 'in a deleted directory'],
  },
  {
    name: 'a missing share counts again after a logout',
    file: 'daemon/transfers/shares/reports/reporter.ts',
    find: 'isRecent && !this.#isLeaving',
    replace: 'isRecent',
    test: [REPORTS, 'also after a logout'],
  },
  {
    name: 'a copy that stop_share has withdrawn is announced again',
    file: 'daemon/transfers/shares/registry.ts',
    find: 'this.reports.withdraw(this.versions.named(file));',
    replace: '',
    test: [REPORTS, 'stop_share has withdrawn'],
  },
  {
    name: 'a content is released while a folder may have it',
    file: 'daemon/transfers/shares/reports/decide.ts',
    find: "if (inFolders === 'unknown') return 'postpone';",
    replace: '',
    test: [REPORTS, 'until every folder is reconciled'],
  },

  // Deletions by downloads.
  {
    name: 'a mirror acts on an expired proof',
    file: 'daemon/tree-downloads/install/last-copies.ts',
    find: 'refused.has(index) || isExpired',
    replace: 'refused.has(index)',
    test: [LAST_COPIES, 'proof has expired'],
  },
  {
    name: 'a mirror ignores a refused eviction',
    file: 'daemon/tree-downloads/install/last-copies.ts',
    find: 'refused.has(index) || isExpired',
    replace: 'isExpired',
    test: [LAST_COPIES, 'only one deletes'],
  },
  {
    name: 'the log accepts an eviction without proof',
    file: 'cluster/state/tree/holding.ts',
    find: 'if (named.size < requiredCount) return false;',
    replace: '',
    test: [LAST_COPIES, 'restored just before'],
  },
  {
    name: "a download's eviction leaves its confirmations valid",
    file: 'cluster/state/rules/files/download-evictions.ts',
    find: 'daemon.evictedAt = tx.index;',
    replace: '',
    test: [LAST_COPIES, 'only one deletes'],
  },
  {
    name: 'a download confirms a copy that it is deleting',
    file: 'daemon/storage/local-content/copies.ts',
    find: 'this.#withheld.add(eviction);',
    replace: '',
    test: [LAST_COPIES, 'between its eviction and its deletion'],
  },
  {
    name: 'a single share is confirmed by its size and time',
    file: 'daemon/transfers/download/verify-shares.ts',
    find: 'await hasRecordedContent(file)',
    replace: 'true',
    test: [LAST_COPIES, 'other bytes under the same size'],
  },
  {
    name: 'a single share is confirmed from its record',
    file: 'daemon/transfers/download/verify-shares.ts',
    find: 'await this.#isSound(copy).catch(() => false)',
    replace: 'copy',
    test: [LAST_COPIES, 'counted copy is gone'],
  },
  {
    name: 'a daemon confirms the very file that another deletes',
    file: 'daemon/storage/local-content/copies.ts',
    find: '!shared.has(hash) && ',
    replace: '',
    test: [LAST_COPIES, 'from the same directory'],
  },
  {
    name: 'a single share confirms for a folder',
    file: 'daemon/storage/local-content/copies.ts',
    find: 'claim.isForDownload && ',
    replace: '',
    test: [LAST_COPIES, 'nothing for a folder'],
  },
  {
    name: 'a mirror relies on trackers that order no evictions',
    file: 'daemon/tree-downloads/install/last-copies.ts',
    find: 'by.length > 0 ? index : []',
    replace: '[]',
    test: [LAST_COPIES, 'order no evictions'],
  },
];
