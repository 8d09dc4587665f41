// What one group must look like from outside, written a second time and plainly: the sequential specification that
// histories are checked against. Knows nothing of the real state machine.
import type { Model } from './linearizability.ts';

export type GroupInput =
  | {
      readonly op: 'create' | 'join' | 'leave' | 'look';
      readonly group: string;
      readonly user: string;
    }
  | { readonly op: 'accept' | 'reject'; readonly group: string; readonly user: string; readonly whom: string };

/** What the simulator's clients do besides, with the one invitation and the one file that a group has at a time. */
export type SimInput =
  | GroupInput
  | { readonly op: 'invite' | 'enter' | 'revoke'; readonly group: string; readonly user: string }
  /**
   * Publishes the group's plan anew. `seen`: the content that the user last published there; null: whatever is there.
   */
  | {
      readonly op: 'replace';
      readonly group: string;
      readonly user: string;
      readonly content: string;
      readonly seen: string | null;
    }
  | { readonly op: 'keep' | 'unkeep'; readonly group: string; readonly user: string }
  /** How many have left, as the group's history says; an operator removes the group. */
  | { readonly op: 'recall' | 'end'; readonly group: string; readonly user: string }
  /** One more has a version of the plan; or one less, as long as one other has it. */
  | { readonly op: 'fetch' | 'give_up'; readonly group: string; readonly user: string; readonly content: string };

interface Version {
  /** No two are alike. */
  readonly content: string;
  readonly publisher: string;
  /** Who has all of it, by name. */
  readonly holders: readonly string[];
  /** Of a plan that left the group before the present one took its name. */
  readonly isInherited?: true;
}

/** `ok`, an error code, or for `look` what the caller sees: "owner/members/standing". */
export type GroupOutput = string;

interface Group {
  readonly owner: string;
  /** In joining order. */
  readonly members: readonly string[];
  readonly requests: readonly string[];
  /** How many it may still bring in; null: there is none. Only the owner has one. */
  readonly invitation: number | null;
  readonly keepers: readonly string[];
  /** Versions of the plan, oldest first; none: the group lists no plan. */
  readonly plan: readonly Version[];
  /** Those of plans that left the group: they can be had while somebody has one of them. */
  readonly gone: readonly Version[];
  /** How many have left it so far. */
  readonly left: number;
}
/** Of each invitation: few, so that several are often after the last use. */
export const INVITATION_USES = 2;

const NOTHING = { requests: [], invitation: null, keepers: [], plan: [], gone: [], left: 0 } as const;

const OF_NO_GROUP: Readonly<Record<string, string>> = {
  look: 'none',
  enter: 'INVALID_INVITATION',
  revoke: 'INVALID_INVITATION',
};

function answer(group: Group | null, input: SimInput): { readonly next: Group | null; readonly output: GroupOutput } {
  const same = (output: string) => ({ next: group, output });
  const { user } = input;
  if (input.op === 'create') {
    return group ? same('GROUP_EXISTS') : { next: { ...NOTHING, owner: user, members: [user] }, output: 'ok' };
  }
  if (!group) return same(OF_NO_GROUP[input.op] ?? 'NO_SUCH_GROUP');
  const isMember = group.members.includes(user);
  const hasAsked = group.requests.includes(user);
  switch (input.op) {
    case 'look': {
      const standing = group.owner === user ? 'owner' : isMember ? 'member' : hasAsked ? 'requested' : 'none';
      return same(`${group.owner}/${group.members.length}/${standing}`);
    }
    case 'join':
      if (isMember) return same('ALREADY_MEMBER');
      if (hasAsked) return same('ALREADY_REQUESTED');
      return { next: { ...group, requests: [...group.requests, user] }, output: 'ok' };
    case 'leave':
      if (isMember) return { next: without(group, user), output: 'ok' };
      if (hasAsked) return { next: { ...group, requests: group.requests.filter((u) => u !== user) }, output: 'ok' };
      return same('NOT_MEMBER');
    case 'invite':
      if (group.owner !== user) return same('NOT_OWNER');
      if (group.invitation !== null) return same('PROTOCOL');
      return { next: { ...group, invitation: INVITATION_USES }, output: 'ok' };
    case 'enter': {
      if (group.invitation === null) return same('INVALID_INVITATION');
      if (isMember) return same('ok');
      if (group.invitation === 0) return same('INVALID_INVITATION');
      const requests = group.requests.filter((u) => u !== user);
      const next = { ...group, requests, members: [...group.members, user], invitation: group.invitation - 1 };
      return { next, output: 'ok' };
    }
    case 'revoke':
      if (group.owner !== user || group.invitation === null) return same('INVALID_INVITATION');
      return { next: { ...group, invitation: null }, output: 'ok' };
    case 'replace': {
      if (!isMember) return same('NOT_MEMBER');
      const newest = group.plan.at(-1);
      const publisher = newest?.publisher ?? user;
      if (publisher !== user && group.owner !== user) return same('FORBIDDEN');
      if (newest && input.seen !== null && input.seen !== newest.content) return same('VERSION_CONFLICT');
      const inherited = group.gone.map((one) => ({ ...one, isInherited: true as const }));
      const earlier = newest ? latestDropped(group.plan, user) : inherited;
      const plan = [...earlier, { content: input.content, publisher, holders: [user] }];
      return { next: { ...group, plan, gone: [] }, output: 'ok' };
    }
    case 'recall':
      return same(isMember ? `${group.left}` : 'NOT_MEMBER');
    case 'end':
      return { next: null, output: 'ok' };
    case 'keep':
    case 'unkeep': {
      if (!isMember) return same('NOT_MEMBER');
      const others = group.keepers.filter((one) => one !== user);
      return { next: { ...group, keepers: input.op === 'keep' ? [...others, user].sort() : others }, output: 'ok' };
    }
    case 'fetch':
      return isMember ? fetched(group, input) : same('NOT_MEMBER');
    case 'give_up': {
      if (!isMember) return same('NOT_MEMBER');
      const isMeant = ({ content, holders }: Version) => content === input.content && holders.includes(user);
      const meant = [...group.plan, ...group.gone].find(isMeant);
      if (meant?.holders.length === 1) return same('FORBIDDEN');
      const drop = (versions: readonly Version[]) => versions.map((one) => (one === meant ? dropped(one, user) : one));
      return { next: { ...group, plan: drop(group.plan), gone: drop(group.gone) }, output: 'ok' };
    }
    case 'accept':
    case 'reject': {
      if (group.owner !== user) return same(isMember ? 'NOT_OWNER' : 'NOT_MEMBER');
      if (!group.requests.includes(input.whom)) return same('NO_SUCH_REQUEST');
      const requests = group.requests.filter((u) => u !== input.whom);
      const members = input.op === 'accept' ? [...group.members, input.whom] : group.members;
      return { next: { ...group, members, requests }, output: 'ok' };
    }
  }
}

function without(group: Group, user: string): Group | null {
  const members = group.members.filter((u) => u !== user);
  if (members.length === 0) return null;
  const drop = (versions: readonly Version[]) => versions.map((one) => dropped(one, user));
  const plan = fallenBack(drop(group.plan));
  const gone = ofSomebody(drop(group.gone));
  // The plan leaves the group when nobody has any of its own versions.
  const isGone = plan.at(-1)?.holders.length === 0;
  const plans = isGone ? { plan: [], gone: ofSomebody([...gone, ...plan]) } : { plan, gone };
  const keepers = group.keepers.filter((keeper) => keeper !== user);
  const next = { ...group, ...plans, members, keepers, left: group.left + 1 };
  return group.owner === user ? { ...next, owner: members[0]!, invitation: null } : next;
}

/** If nobody has the newest version, the latest that somebody has becomes the newest. */
function fallenBack(plan: readonly Version[]): readonly Version[] {
  const held = plan.findLast(({ holders, isInherited }) => holders.length > 0 && !isInherited);
  return held ? [...plan.filter((one) => one !== held), held] : plan;
}

/**
 * For whoever fetches the newest, it takes the place of the latest that was there; what is gone is for the owner, who
 * published it, and keepers.
 */
function fetched(group: Group, { user, content }: { user: string; content: string }) {
  const { plan, gone, owner, keepers } = group;
  const take = (versions: readonly Version[]) =>
    versions.map((one) =>
      one.content === content ? { ...one, holders: [...dropped(one, user).holders, user].sort() } : one,
    );
  if (plan.some((one) => one.content === content)) {
    const newest = plan.at(-1)!;
    const isUpdate = newest.content === content && !newest.holders.includes(user);
    return { next: { ...group, plan: take(isUpdate ? latestDropped(plan, user) : plan) }, output: 'ok' };
  }
  const meant = gone.find((one) => one.content === content);
  const mayHave = owner === user || meant?.publisher === user || keepers.includes(user);
  if (!meant || !mayHave || meant.holders.includes(user)) return { next: group, output: 'NO_SUCH_FILE' };
  return { next: { ...group, gone: take(gone) }, output: 'ok' };
}

/** A newer version took the place of the latest that this user had. */
function latestDropped(versions: readonly Version[], user: string): readonly Version[] {
  const latest = versions.findLast(({ holders, isInherited }) => holders.includes(user) && !isInherited);
  return versions.map((one) => (one === latest ? dropped(one, user) : one));
}

function dropped(version: Version, user: string): Version {
  return { ...version, holders: version.holders.filter((holder) => holder !== user) };
}

/** What nobody has any version of is forgotten. */
function ofSomebody(versions: readonly Version[]): readonly Version[] {
  return versions.some(({ holders }) => holders.length > 0) ? versions : [];
}

function isKeptByOther({ plan, gone, keepers }: Group, { user, content }: { user: string; content: string }): boolean {
  const holders = [...plan, ...gone].flatMap((version) => (version.content === content ? version.holders : []));
  return holders.some((holder) => holder !== user && keepers.includes(holder));
}

/** Codes that say the same to a user: which of two truths is told first is not ours to fix here. */
const SAME: Readonly<Record<string, string>> = { NOT_OWNER: 'NOT_ALLOWED', NOT_MEMBER: 'NOT_ALLOWED' };
const plain = (output: string) => SAME[output] ?? output;

/** Boxed, because the checker's null means "does not fit". */
interface Box {
  readonly group: Group | null;
}

export const groupsModel: Model<Box, SimInput, GroupOutput> = {
  initial: { group: null },
  step: ({ group }, input, output) => {
    // The rules are upgraded during a run, and since rules 5 only a keeper's copy counts.
    if (output === 'FORBIDDEN' && group && input.op === 'give_up' && !isKeptByOther(group, input)) return { group };
    const { next, output: expected } = answer(group, input);
    return output === undefined || plain(output) === plain(expected) ? { group: next } : null;
  },
  hash: ({ group }) => JSON.stringify(group),
  key: (input) => input.group,
};
