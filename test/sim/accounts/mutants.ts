// Known ways around a second factor or a removal, by the promise that each breaks. The histories must catch every one.
import { huntAll, type Mutant } from '../../harness/mutants.ts';

const PROOFS = 'cluster/state/rules/accounts/factor-checks.ts';
const ACCOUNTS = 'cluster/state/rules/accounts/accounts.ts';
const APP = 'cluster/state/rules/accounts/second-factor.ts';
const ACCESS = 'cluster/state/access/second-factor.ts';
const APP_READS = 'cluster/state/queries/app-queries.ts';
const OPERATORS = 'cluster/state/rules/cluster/admin.ts';
const SIGN_ON = 'cluster/state/rules/accounts/sign-on.ts';
const LAPSES = 'cluster/state/rules/accounts/lapses.ts';
const INQUIRY = 'cluster/node/sign-on/inquiry.ts';
const FOLLOWING = 'cluster/state/rules/groups/following.ts';
const DEPARTMENTS = 'cluster/state/access/departments.ts';
const CHECKS = 'cluster/node/sign-on/checks.ts';
const KEEPER = 'cluster/node/sign-on/token-keeper.ts';
const PROVIDER = 'cluster/state/rules/cluster/provider.ts';

// biome-ignore format: one row for each bug
const BUGS: readonly (readonly [name: string, file: string, find: string, replace: string])[] = [
  // A session needs a proof.
  ['an invitation is a proof', 'cluster/state/rules/accounts/invitations.ts', "isNew ? 'new' : 'password'", "'new'"],
  ["a known computer's key proves a browser", PROOFS, '!browser && isKnownDevice', 'isKnownDevice'],
  ["another account's login code is a proof", ACCESS, 'if (code.terms.user.id !== userId)', 'if (false)'],
  ["a login code outlives its maker's session", ACCESS, "terms.session === '' ||", 'true ||'],
  ['a login code outlives the password', ACCESS, 'terms.user.password.version <= terms.index', 'true'],
  ["a drive's password change makes a login code", ACCOUNTS, "gateway?.kind === 'browser'", 'gateway !== null'],
  ["any browser's password change makes a login code", ACCOUNTS, 'isSecondFactorRequired(tx.state, user) || proof.isByClusterKey', 'true'],
  ['a login code outlives a restore', 'cluster/state/rules/gateway/links.ts', 'tx.state.factors.allCodes()', '[]'],
  ["an earlier app's verdict counts", PROOFS, 'code?.version !== app.version || code.match', 'code === undefined || code.match'],
  ['a code of two steps ago counts', 'codec/auth/one-time-code.ts', '[-1, 0, 1]', '[-2, -1, 0, 1]'],
  // A login is one entry.
  ['a browser has its session before its proof', ACCOUNTS, '  const spendProof =', '  if (browser) logInBrowser(tx, user, payload, browser);\n  const spendProof ='],
  // The right password logs in, until it expires.
  ['password: an overtaken join is a wrong password', 'cluster/state/rules/accounts/invitations.ts', 'state.version >= RULES_SINCE.concurrentJoins', 'false'],
  ["password: an overtaken join's refusal is stored", 'cluster/state/apply.ts', ' && !isOvertakenJoin(command, reply)', ''],
  ['password: a new hash is a new version', ACCOUNTS, 'storedPassword(rehash, user.password.version)', 'storedPassword(rehash, state.index)'],
  ['password: a generated one never expires', 'cluster/state/model/state.ts', 'this.version >= RULES_SINCE.passwordExpiry', 'false'],
  ['password: a restart forgets the expiry', 'cluster/state/stored-records.ts', 'if (endsAt > 0) user.passwordExpiry', 'if (false) user.passwordExpiry'],
  // Each code works once.
  ["an app's code works twice", PROOFS, 'match > app.lastStep', 'match >= app.lastStep'],
  ['a recovery code works at two trackers', PROOFS, 'Boolean(app.recoveryHashes[match])', 'true'],
  ['a login code works twice', PROOFS, 'state.factors.spendCode(loginCode);', ''],
  // Ten wrong codes block the app.
  ['the right code passes a block', PROOFS, ' && !isAuthenticatorBlocked(app) :', ' :'],
  ['a recovery code lifts a block', PROOFS, 'if (!isAuthenticatorBlocked(app)) app.wrongCount = 0', 'app.wrongCount = 0'],
  // WebDAV refuses the account's own password.
  ['WebDAV takes a code', PROOFS, "browser?.kind === 'webdav' &&", 'false &&'],
  // Changing the app needs the app.
  ['a second `on` needs no code', APP, 'if (replaced) requireCode', 'if (false) requireCode'],
  ['`off` needs no code', APP, '    requireCode(tx, app, code)(tx.session());\n', ''],
  ['a reset of the password removes the app', OPERATORS, 'RULES_SINCE.secondFactor) forgetLoggedOutComputers(tx.state, user);', 'RULES_SINCE.secondFactor) forgetLoggedOutComputers(tx.state, user);\n    tx.state.factors.removeAuthenticatorOf(user);'],
  ['a reset of the password keeps known computers', OPERATORS, 'tx.state.version >= RULES_SINCE.secondFactor', 'false'],
  // What ends when protection starts.
  ['the policy ends nothing', 'cluster/state/rules/cluster/cluster.ts', 'if (more.requires_second_factor)', 'if (false)'],
  ['the app keeps other browsers', APP, 'browser !== own ||', ''],
  ['the app keeps logged-out computers', APP, '    forgetLoggedOutComputers(state, user, { keepsReturning: true });\n', ''],
  // Secrets reach no event.
  ['an event has the secret', APP, "change: 'on' }", "change: 'on', secret }"],
  // A guest stays within its groups.
  ['guests: a guest may send any command', 'cluster/state/access/access.ts', '  requireGuestRights(tx, command);', ''],
  ['guests: a guest lists every group', 'cluster/state/queries/queries.ts', 'groups = user.isGuest', 'groups = false'],
  ['guests: a guest inherits', 'cluster/state/access/next-owner.ts', 'if (member.user.isGuest) continue;', ''],
  ['guests: a guest is a successor', 'cluster/state/queries/offboarding.ts', "requireNonGuest(successor, 'a successor');", ''],
  ['guests: a guest confirms a copy', 'cluster/state/tree/confirmers.ts', 'if (daemon.user.isGuest) return false;', ''],
  ["guests: a guest's copy counts", 'cluster/state/queries/counted-copies.ts', 'isGuestComputer(daemon)', 'false'],
  ['guests: a new guest keeps its links', OPERATORS, "endLink(tx, link, 'forfeited');", ';'],
  ['guests: a removal strands guests unasked', OPERATORS, 'successor === undefined && !yes', 'false'],
  // A project has the people of its departments, and nobody else through them.
  ['following: a leaver stays', FOLLOWING, '    removeMember(tx, member, { via });', ''],
  ['following: an excluded person returns', FOLLOWING, ' && !state.followings.isExcluded(group, user)', ''],
  ['following: a department that ends keeps its last member', FOLLOWING, 'correctMembership(tx, own, user, event.group_id);', ';'],
  ['following: whoever is added by name is direct', FOLLOWING, '  makeIndirect(state, member);\n}', '}'],
  ['following: a role that was set by hand changes', FOLLOWING, '!member.hasOwnRole && ', ''],
  ['following: a reader returns as a member', FOLLOWING, 'isReaderByHand(member) &&', 'false &&'],
  ["following: an excepted person's invitation stays open", 'cluster/state/queries/following-plans.ts', 'excluded.has(userId) || ', ''],
  ["following: a preview omits the successor's projects", 'cluster/state/queries/offboarding.ts', 'successor && group.owner === user &&', 'false &&'],
  ['following: a guest has a department', DEPARTMENTS, '  if (user.isGuest) return [];', ''],
  ["following: a department's reader writes", DEPARTMENTS, ' && !source?.members.get(id)?.isReader', ''],
  ['following: removing a department removes its people', OPERATORS, '{ stay: true }', '{ stay: false }'],
  ['following: a new account inherits an exclusion', OPERATORS, '  state.followings.removeUser(user);', ''],
  ['following: a copy ends an exclusion', 'cluster/state/rules/groups/additions.ts', 'group && state.followings.isExcluded(group, user)', 'false'],
  ['following: the last one with a value is removed', 'cluster/state/rules/cluster/provider-values.ts', "status === 'gone' && isLast()", 'false'],
  ['following: a restart makes everybody direct', 'cluster/state/stored-records.ts', 'oneOf(TIES, tie)', "'direct'"],
  // Only a password with the right reads a snapshot.
  ['jobs: every app password reads snapshots', APP_READS, 'if (!readsSnapshots)', 'if (false)'],
  ['jobs: a download continues in a new snapshot of that name', APP_READS, 'wanted.revision ?? revision', 'revision'],
  ['jobs: a snapshot shows the newest files', APP_READS, "mode: 'fixed'", "mode: 'newest'"],
  ['jobs: the password may write', 'cluster/state/rules/gateway/app-passwords.ts', "isWritable || path !== ''", "path !== ''"],
  ['jobs: a restart loses the right', 'cluster/state/model/app-passwords.ts', '[isAddOnly, readsSnapshots]', '[isAddOnly]'],
  ['jobs: a reset of the second factor leaves the app passwords', OPERATORS, '  revokeAppPasswordsOfLostPhone(tx, user);', ''],
  // Somebody who was shut out stays out.
  ['staff: a suspension leaves the used invitation open', 'cluster/state/rules/cluster/suspensions.ts', 'revokeRedeemed(tx, user, state.invitations.values());', ''],
  ['staff: a theft leaves the used invitation open', 'cluster/state/rules/groups/theft.ts', 'revokeRedeemed(tx, user, state.invitations.values());', ''],
  ["staff: an account's removal leaves the used invitation open", OPERATORS, 'revokeRedeemed(tx, user, state.invitations.values());', ''],
  ["staff: a member's removal leaves the used invitation open", 'cluster/state/rules/groups/groups.ts', 'invitationsInto(tx.state, member.group)', '[]'],
  ['staff: a demotion leaves the used invitation open', 'cluster/state/rules/groups/roles.ts', '  revokeRedeemedByReader(tx, member);', ''],
  ['staff: a returning reader keeps the used invitation', 'cluster/state/rules/groups/additions.ts', '  revokeRedeemedByReader(tx, member);', ''],
  ['staff: a removed account returns by another invitation', OPERATORS, 'state.version >= RULES_SINCE.redemptions', 'false'],
  ['staff: an invitation from before the upgrade stays open', 'cluster/state/old-rules/rules-8.ts', 'new Set(possibleUsersOf(state, invitation))', '[]'],
  ['staff: an invited person has let herself in', 'cluster/state/rules/cluster/audit.ts', 'inviter ?? ', ''],
  // A lapsed or suspended account has no access, and every other account keeps it.
  ['sign-on: a lapse leaves the sessions', LAPSES, "  endSessions(tx, user, 'spool');", ''],
  ['sign-on: a lapsed account logs in', ACCOUNTS, 'if (user.isLapsed &&', 'if (false &&'],
  ['sign-on: a sign-on passes a suspension', ACCOUNTS, 'if (isSuspended(state, user))', "if (admission !== 'sign_on' && isSuspended(state, user))"],
  ["sign-on: an operator's code suffices", ACCOUNTS, '?.terms.isSufficient === true', ' !== undefined'],
  ['sign-on: a proof works twice', SIGN_ON, 'verdict.redeemed_at <= last', 'verdict.redeemed_at < last'],
  ['sign-on: a proof works again after a reset', SIGN_ON, '?? provider.spentThrough', '?? 0'],
  ['sign-on: any known computer returns', SIGN_ON, '!daemon?.device?.mayReturn', '!daemon?.device'],
  ['sign-on: a computer that was retired before the lapse returns', LAPSES, 'isRetiredFrom(group, daemon)', 'false'],
  ['sign-on: a computer that was retired during the lapse returns', 'cluster/state/rules/groups/computers.ts', 'device.mayReturn || ', ''],
  ["sign-on: a lapsed account's link works", 'cluster/state/queries/link-queries.ts', ' && !link.terms.maker.isLapsed', ''],
  ["sign-on: a lapsed account's app password works", APP_READS, 'app.terms.user.isLapsed', 'false'],
  ["sign-on: a lapsed account's invitation works", 'cluster/state/rules/accounts/invitations.ts', '!invitation.maker.isLapsed', 'true'],
  ["sign-on: an earlier token's refusal lapses", PROVIDER, '?.token?.id === token_id', '?.token'],
  ['sign-on: no deadline passes', 'cluster/state/rules/cluster/cluster.ts', '    lapseOverdue(tx);', ''],
  ['sign-on: an outage uses up the deadline', SIGN_ON, '{ outage: null, uncountedMs }', '{ outage: null }'],
  ['sign-on: a restore keeps the tokens', 'cluster/state/rules/cluster/audit.ts', '    loseTokens(state);', ''],
  ['sign-on: a reset leaves the lapse', OPERATORS, '  endLapse(tx, user);', ''],
  ['sign-on: a restart forgets the lapse', 'cluster/state/stored-records.ts', "if (why !== '')", 'if (false)'],
  // A lapse needs a witness.
  ['checks: a fresh sign-on is a witness', INQUIRY, ' && token.issuedAt <= refusal.confirmedAt', ''],
  ['checks: one refusal before the witness suffices', INQUIRY, 'yield witnessed.map(({ id }) => id)', 'witnessed'],
  ['checks: the last kept token lapses at once', INQUIRY, 'first.has(refusal.id) && ', ''],
  ['checks: a token without a witness is kept', INQUIRY, 'alone.add(refusal.id)', '{}'],
  ['checks: a lapsing token is a possible witness', INQUIRY, '!alone.has(token.id) && ', ''],
  ['checks: the oldest of all refused tokens lapses', INQUIRY, 'tokens.length > 1 && ', 'false && '],
  ['checks: each kept token uses all the others', INQUIRY, '!isRepeated || ', 'true || '],
  ['checks: a new witness waits for the next round', CHECKS, ' || hasNewWitness(refusal, witnesses)', ''],
  ["checks: a stopped tracker's token is a possible witness", CHECKS, 'number === tracker));', 'true));'],
  ['checks: a failure without a success beside it counts', CHECKS, ' && workedAtMs > held.failingSinceMs!', ''],
  ['checks: all tokens are due together', KEEPER, '(this.#phaseMs + PHASE_STEP_MS)', '0'],
  ['checks: a success is not recorded', KEEPER, 'if (error === null) store', 'if (false) store'],
  ['checks: the week starts again', LAPSES, 'standing.isChecked ? deadlineClockOf', 'true ? deadlineClockOf'],
];

/** @param only a part of the names. @returns whether every one was caught. */
export function huntMutants(only: string): Promise<boolean> {
  const mutants = BUGS.filter(([name]) => name.includes(only)).map(
    ([name, file, find, replace]): Mutant => ({ name, file, find, replace }),
  );
  return huntAll(mutants, {
    copied: [
      'package.json',
      'codec',
      'cluster',
      'test/sim/accounts',
      'test/sim/cluster/prng.ts',
      'test/cluster/state/world.ts',
      'test/cluster/state/operator.ts',
      'test/cluster/state/folder.ts',
      'test/cluster/state/sign-on-firm.ts',
    ],
    script: 'test/sim/accounts/main.ts',
    args: ['--seeds', '300'],
  });
}
