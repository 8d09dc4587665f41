// The dumb model: the same rules in the plainest form, with lists that are searched from end to end. It shares no code
// with cluster/state, and knows neither indexes, hashes nor snapshots: what both agree on is likely what was meant.
import type { ErrorCode } from '../../../codec/errors.ts';
import { ModelFiles } from './model-files.ts';

/** How long an invitation works here; time passes by whole hours. */
export const INVITATION_HOURS = 2;

export type Outcome = ErrorCode | 'ok';

interface ModelGroup {
  id: string;
  owner: string;
  everyoneEdits: boolean;
  /** In joining order. */
  members: string[];
  /** Of the members who are admins or readers. */
  roles: Map<string, 'admin' | 'reader'>;
  requests: string[];
  files: ModelFiles;
  /** Who came and went, and who owned it then. */
  past: string[];
}
interface ModelInvitation {
  id: string;
  secret: string;
  maker: string;
  /** Null: into the network only. */
  group: string | null;
  uses: number;
  until: number;
  /** Who was removed, or given a role, since it was made. */
  excluded: string[];
  usedBy: string[];
}
interface ModelSession {
  user: string;
  daemon: string;
  online: boolean;
}

/** One step by a daemon; fields that a type does not need are ignored. */
export interface Step {
  readonly type: StepType;
  readonly daemon: string;
  readonly user: string;
  readonly group: string;
  readonly file: string;
  readonly content: string;
  readonly invitation: string;
  readonly secret: string;
  readonly uses: number;
}
export const STEP_TYPES = [
  'create_user',
  'login',
  'logout',
  'resume',
  'expire',
  'create_group',
  'join_group',
  'leave_group',
  'accept_request',
  'reject_request',
  'remove_member',
  'transfer_ownership',
  'allow_edits',
  'make_admin',
  'change_role',
  'share_file',
  'begin_download',
  'record_share',
  'stop_share',
  'remove_file',
  'remove_version',
  'replace_file',
  'restore_file',
  'keep_group',
  'unkeep_group',
  'give_up_copy',
  'wait',
  'invite',
  'invite_in',
  'revoke_invitation',
  'accept_invitation',
  'join',
] as const;
export const OPERATOR_STEP_TYPES = ['remove_user', 'reset_password', 'remove_group'] as const;
type StepType = (typeof STEP_TYPES | typeof OPERATOR_STEP_TYPES)[number];

const IN_GROUP = /_(in|group|request|member|ownership|edits|admin|role|file|version)$/;
const SINCE: Partial<Record<StepType, number>> = { change_role: 3, make_admin: 4 };
const manages = (group: ModelGroup, user: string) => group.owner === user || group.roles.get(user) === 'admin';
/** What a reader may do in the group, besides sharing the content that it lists. */
const FOR_READERS =
  /^(create_group|join_group|leave_group|begin_download|record_share|stop_share|give_up_copy|(un)?keep_group)$/;

export class Model {
  readonly #rules: number;

  constructor(rules: number) {
    this.#rules = rules;
  }

  users: string[] = [];
  sessions: ModelSession[] = [];
  groups: ModelGroup[] = [];
  invitations: ModelInvitation[] = [];
  hour = 0;

  run(step: Step): Outcome {
    const { type, daemon } = step;
    if (type === 'create_user') return this.#createUser(step.user);
    if (type === 'login') return this.#login(step.user, daemon);
    if (type === 'join') return this.#join(step);
    if (type === 'remove_user' || type === 'reset_password' || type === 'remove_group') return this.#operate(step);
    if (type === 'wait') {
      this.hour++;
      return 'ok';
    }
    const session = this.sessions.find((one) => one.daemon === daemon);
    if (type === 'expire') {
      if (session) session.online = false;
      return 'ok';
    }
    if (session && this.#isRefusedToReader(step, session.user)) return 'FORBIDDEN';
    if (this.#rules < (SINCE[type] ?? 0)) return 'PROTOCOL_VERSION';
    if (!session) return 'NOT_LOGGED_IN';
    if (type === 'logout') {
      this.sessions = this.sessions.filter((one) => one !== session);
      return 'ok';
    }
    if (type === 'resume') {
      session.online = true;
      return 'ok';
    }
    if (/invit/.test(type)) return this.#invite(step, session.user);
    return this.#inGroups(step, session.user);
  }

  /** A reader's last copy leaves a listed file without copies, which only locks.test.ts knows. */
  knows({ type, daemon, group }: Step): boolean {
    const user = this.sessions.find((one) => one.daemon === daemon)?.user ?? '';
    return type !== 'stop_share' || this.groups.find(({ id }) => id === group)?.roles.get(user) !== 'reader';
  }

  #isRefusedToReader({ type, group: id, file, content }: Step, me: string): boolean {
    const group = this.groups.find((one) => one.id === id);
    if (group?.roles.get(me) !== 'reader' || FOR_READERS.test(type) || !IN_GROUP.test(type)) return false;
    const listed = group.files.listed.find(({ name }) => name === file)?.versions.at(-1)?.content;
    return !(/^(share|replace)_file$/.test(type) && listed === content);
  }

  #invite({ type, group, invitation: id, secret, uses }: Step, me: string): Outcome {
    const known = this.invitations.find((one) => one.id === id);
    if (type === 'accept_invitation') return this.#enter(known, secret, me);
    if (type === 'revoke_invitation') {
      const into = this.groups.find((one) => one.id === known?.group);
      if (into ? !manages(into, me) : known?.maker !== me) return 'INVALID_INVITATION';
      this.invitations = this.invitations.filter((one) => one !== known);
      return 'ok';
    }
    const named = this.groups.find((one) => one.id === group);
    if (type === 'invite_in' && named === undefined) return 'NO_SUCH_GROUP';
    if (type === 'invite_in' && !manages(named!, me)) return 'NOT_OWNER';
    if (known) return 'PROTOCOL';
    const into = type === 'invite_in' ? group : null;
    this.invitations.push({
      id,
      secret,
      maker: me,
      group: into,
      uses,
      until: this.hour + INVITATION_HOURS,
      excluded: [],
      usedBy: [],
    });
    return 'ok';
  }

  /** Counts a use for who was not in. */
  #enter(invitation: ModelInvitation | undefined, secret: string, user: string): Outcome {
    if (invitation?.secret !== secret) return 'INVALID_INVITATION';
    const group = this.groups.find((one) => one.id === invitation.group);
    const isIn = group ? group.members.includes(user) : this.users.includes(user);
    if (isIn || !invitation.excluded.includes(user)) invitation.usedBy.push(user);
    if (isIn) return 'ok';
    if (invitation.uses === 0 || this.hour >= invitation.until) return 'INVALID_INVITATION';
    if (invitation.excluded.includes(user)) return 'INVALID_INVITATION';
    invitation.uses--;
    if (group) {
      group.requests = group.requests.filter((one) => one !== user);
      group.members.push(user);
      group.past.push(`joined ${user}`);
    }
    return 'ok';
  }

  #join({ user, daemon, invitation: id, secret }: Step): Outcome {
    const invitation = this.invitations.find((one) => one.id === id);
    const outcome = this.#enter(invitation, secret, user);
    if (outcome !== 'ok') return outcome;
    if (!this.users.includes(user)) this.users.push(user);
    return this.#login(user, daemon);
  }

  #operate({ type, user, group: id }: Step): Outcome {
    if (type === 'remove_group') {
      if (!this.groups.some((one) => one.id === id)) return 'NO_SUCH_GROUP';
      this.groups = this.groups.filter((one) => one.id !== id);
      this.invitations = this.invitations.filter((one) => one.group !== id);
      return 'ok';
    }
    if (!this.users.includes(user)) return 'NO_SUCH_MEMBER';
    this.sessions = this.sessions.filter((one) => one.user !== user);
    if (type === 'reset_password') return 'ok';
    this.users = this.users.filter((one) => one !== user);
    this.#revokeUsed(user, null);
    this.invitations = this.invitations.filter((one) => one.maker !== user);
    for (const group of [...this.groups]) {
      group.requests = group.requests.filter((one) => one !== user);
      if (this.#rules >= 8 && group.members.includes(user))
        for (const one of this.invitations) if (one.group === group.id) one.excluded.push(user);
      if (group.members.includes(user)) this.#depart(group, user);
      group.files.pass(user, group.owner);
    }
    return 'ok';
  }

  #createUser(user: string): Outcome {
    if (this.users.includes(user)) return 'USER_EXISTS';
    this.users.push(user);
    return 'ok';
  }

  #login(user: string, daemon: string): Outcome {
    if (!this.users.includes(user)) return 'BAD_CREDENTIALS';
    this.sessions = this.sessions.filter((one) => one.daemon !== daemon);
    this.sessions.push({ user, daemon, online: true });
    return 'ok';
  }

  #inGroups(step: Step, me: string): Outcome {
    const group = this.groups.find((one) => one.id === step.group);
    if (step.type === 'create_group') {
      if (group) return 'GROUP_EXISTS';
      const isOnline = (of: { user: string; daemon: string }) =>
        this.sessions.some(({ user, daemon, online }) => online && user === of.user && daemon === of.daemon);
      const files = new ModelFiles(isOnline, this.#rules);
      const empty = { members: [me], roles: new Map(), requests: [], files, past: [] };
      this.groups.push({ id: step.group, owner: me, everyoneEdits: false, ...empty });
      return 'ok';
    }
    if (!group) return 'NO_SUCH_GROUP';
    switch (step.type) {
      case 'join_group':
        if (group.members.includes(me)) return 'ALREADY_MEMBER';
        if (group.requests.includes(me)) return 'ALREADY_REQUESTED';
        group.requests.push(me);
        return 'ok';
      case 'leave_group':
        if (group.requests.includes(me)) group.requests = group.requests.filter((user) => user !== me);
        else if (group.members.includes(me)) this.#depart(group, me);
        else return 'NOT_MEMBER';
        return 'ok';
      case 'accept_request':
      case 'reject_request':
      case 'remove_member':
      case 'make_admin':
      case 'change_role':
        return manages(group, me) ? this.#decide(step, group, me) : 'NOT_OWNER';
      case 'transfer_ownership':
        return group.owner === me ? this.#decide(step, group, me) : 'NOT_OWNER';
      case 'allow_edits':
        if (!manages(group, me)) return 'NOT_OWNER';
        group.everyoneEdits = step.uses === 1;
        return 'ok';
      default:
        if (!group.members.includes(me)) return 'NOT_MEMBER';
        return group.files.run(step, me, manages(group, me) || group.everyoneEdits);
    }
  }

  #decide({ type, user, uses }: Step, group: ModelGroup, me: string): Outcome {
    if (type === 'accept_request' || type === 'reject_request') {
      if (!group.requests.includes(user)) return 'NO_SUCH_REQUEST';
      group.requests = group.requests.filter((one) => one !== user);
      if (type === 'accept_request') {
        group.members.push(user);
        group.past.push(`joined ${user}`);
      }
      return 'ok';
    }
    if (!group.members.includes(user)) return 'NO_SUCH_MEMBER';
    if (me !== group.owner && me !== user && manages(group, user)) return 'NOT_OWNER';
    if (user === group.owner) return 'INVALID_ARGUMENT';
    if (type === 'transfer_ownership') {
      this.#endInvitations(group, me);
      this.#own(group, user);
      return 'ok';
    }
    for (const one of this.#rules < 4 ? [] : this.invitations) if (one.group === group.id) one.excluded.push(user);
    if (type === 'remove_member') this.#revokeUsed(user, group);
    if (type === 'remove_member') this.#depart(group, user);
    else if (type === 'make_admin') group.roles.set(user, 'admin');
    else {
      this.#endInvitations(group, user);
      if (uses === 1) group.roles.set(user, 'reader');
      else group.roles.delete(user);
    }
    return 'ok';
  }

  #revokeUsed(user: string, group: ModelGroup | null): void {
    if (this.#rules < 8) return;
    const isRevoked = (one: ModelInvitation): boolean =>
      one.usedBy.includes(user) && one.uses > 0 && this.hour < one.until && (group === null || one.group === group.id);
    this.invitations = this.invitations.filter((one) => !isRevoked(one));
  }

  #endInvitations(group: ModelGroup, maker: string): void {
    this.invitations = this.invitations.filter((one) => one.group !== group.id || one.maker !== maker);
  }

  #depart(group: ModelGroup, user: string): void {
    this.#endInvitations(group, user);
    group.members = group.members.filter((one) => one !== user);
    group.roles.delete(user);
    group.files.depart(user);
    group.past.push(`left ${user}`);
    if (group.members.length === 0) this.groups = this.groups.filter((one) => one !== group);
    else if (group.owner === user)
      this.#own(group, group.members.find((one) => group.roles.get(one) !== 'reader') ?? group.members[0]!);
  }

  #own(group: ModelGroup, user: string): void {
    group.owner = user;
    group.roles.delete(user);
    group.past.push(`owner_changed ${user}`);
  }
}
