// A state machine with people in it, for the tests: users, daemons and sessions by short names, commands through their
// encoded form, a clock that the test moves. Every command goes through encode and decode, as in the log.
import { createHash } from 'node:crypto';
import Database from 'better-sqlite3';
import * as assert from 'uvu/assert';
import { databaseOf } from '../../../cluster/persistence/state-file.ts';
import { apply } from '../../../cluster/state/apply.ts';
import { decodeCommand, encodeCommand } from '../../../cluster/state/log/commands.ts';
import type { Actor, Applied, Command, CommandType, Payloads, StateEvent } from '../../../cluster/state/log/types.ts';
import { type State, stateHash } from '../../../cluster/state/model/state.ts';
import { createState, loadState } from '../../../cluster/state/open.ts';
import { listFiles, type PageParams, type ServablePiecesOf } from '../../../cluster/state/queries/queries.ts';
import type { ErrorCode } from '../../../codec/errors.ts';
import { RULES_VERSION } from '../../../codec/versions.ts';
import { toRows } from '../../../codec/wire/columns.ts';

export const sha256 = (bytes: Uint8Array): Uint8Array => createHash('sha256').update(bytes).digest();

/** A made-up fingerprint or token that is the same for the same name. */
export const fingerprintOf = (name: string) => createHash('sha256').update(`daemon ${name}`).digest('hex');
export const tokenOf = (name: string) => createHash('sha256').update(`token ${name}`).digest('hex').slice(0, 32);
const bytesOf = (name: string, length: number) =>
  new Uint8Array(createHash('sha256').update(name).digest().subarray(0, length));

/** A page that has all. */
export const ALL: PageParams = { after: null, limit: 1000 };
export const START_MS = 1_700_000_000_000;
export const REMOTE = '127.0.0.1';

export function passwordOf(text: string): Payloads['create_user']['password'] {
  return { n: 16_384, r: 8, p: 1, salt: bytesOf(`salt ${text}`, 16), hash: bytesOf(`hash ${text}`, 32) };
}

/** What a file named by its content has. */
export function contentOf(content: string) {
  return {
    manifest_hash: bytesOf(`manifest ${content}`, 32),
    size: 1000 + content.length,
    sha1: bytesOf(`sha1 ${content}`, 20),
    piece_size: 65_536,
    piece_count: 1,
  };
}

export function hashHex(state: State): string {
  return Buffer.from(stateHash(state, sha256)).toString('hex');
}

const databases = new WeakMap<State, Database.Database>();

function inMemory(open: typeof createState, image?: Uint8Array): State {
  const db = new Database(image ? Buffer.from(image) : ':memory:');
  db.exec('PRAGMA page_size = 1024; BEGIN');
  const state = open(databaseOf(db));
  databases.set(state, db);
  return state;
}

export const emptyState = (): State => inMemory(createState);

/** The bytes of the state's database. */
export function snapshotOf(state: State): Uint8Array {
  state.save();
  return databases.get(state)!.exec('COMMIT; BEGIN').serialize();
}

export const restoreFrom = (image: Uint8Array): State => inMemory(loadState, image);

/** Frees the database, whose size the garbage collector does not see. */
export function closeState(state: State): void {
  databases.get(state)!.close();
}

type ClusterCommand =
  | 'expire'
  | 'set_limits'
  | 'set_gateway_url'
  | 'upgrade'
  | 'remove_user'
  | 'retire_key'
  | 'reset_password'
  | 'add_user'
  | 'set_operator'
  | 'set_guest'
  | 'suspend_user'
  | 'resume_user'
  | 'store_code'
  | 'admit_group'
  | 'retire_store'
  | 'issue_login_code'
  | 'reset_second_factor'
  | 'suspend_links'
  | 'grant_membership'
  | 'assign_display_name'
  | 'record_restore'
  | 'sso_set'
  | 'sso_off'
  | 'sso_group'
  | 'sso_value'
  | 'sso_exempt'
  | 'sso_lapse'
  | 'sso_lose_tokens'
  | 'sso_unconfirmed'
  | 'sso_outage'
  | 'remove_group';

/** What a secret is to the log. */
export const secretHashOf = (secret: string) => bytesOf(`secret ${secret}`, 32);

export class StateWorld {
  state = emptyState();
  index = 0;
  at = START_MS;
  /** Every entry so far, encoded. */
  readonly log: Uint8Array[] = [];
  readonly #seqs = new Map<string, number>();
  /** Session by daemon name. */
  readonly #sessions = new Map<string, string>();

  /** Applies a whole command as it would come from the log. */
  commit(command: Command): Applied {
    const bytes = encodeCommand(command);
    this.log.push(bytes);
    this.index++;
    return apply(this.state, this.index, decodeCommand(bytes));
  }

  /** Logs `expire` as the leader does, until no job is left. @returns what each of those commands did. */
  finishJobs(): Applied[] {
    const steps: Applied[] = [];
    while (this.state.jobs.size > 0) steps.push(this.runCluster('expire', { sessions: [] }));
    return steps;
  }

  /** Lets time pass in steps that the log's clock accepts. */
  passHours(hours: number): void {
    for (let hour = 0; hour < hours; hour++) {
      this.at += 3_600_000;
      this.runCluster('expire', { sessions: [] });
      this.finishJobs();
    }
    // Idle clients have ended, and register again.
    for (const daemon of this.#seqs.keys())
      if (!this.state.clients.has(tokenOf(`client ${daemon}`))) this.#seqs.delete(daemon);
  }

  /** Goes on with the state as it is stored. */
  restart(): void {
    const before = this.state;
    this.state = restoreFrom(snapshotOf(before));
    closeState(before);
  }

  /** Returns a world with the same clients and sessions, and an empty state that the caller replaces. */
  fork(): StateWorld {
    const other = new StateWorld();
    for (const [daemon, seq] of this.#seqs) other.#seqs.set(daemon, seq);
    for (const [daemon, session] of this.#sessions) other.#sessions.set(daemon, session);
    return other;
  }

  /** For hundreds of thousands of commands: neither encoded nor kept. */
  commitUnlogged(command: Command): Applied {
    this.index++;
    return apply(this.state, this.index, command);
  }

  /**
   * From a daemon with its current session, with the next sequence of its client; everything earlier is acknowledged.
   */
  run<T extends CommandType>(daemon: string, type: T, payload: Payloads[T]): Applied {
    if (!this.#seqs.has(daemon)) this.registerClient(daemon);
    return this.commit(this.next(daemon, type, payload));
  }

  /** The command that `run` would apply. */
  next<T extends CommandType>(daemon: string, type: T, payload: Payloads[T]): Command {
    const seq = (this.#seqs.get(daemon) ?? 0) + 1;
    this.#seqs.set(daemon, seq);
    return this.command(daemon, type, payload, seq, seq);
  }

  command<T extends CommandType>(daemon: string, type: T, payload: Payloads[T], seq: number, acked: number): Command {
    return {
      type,
      clientId: tokenOf(`client ${daemon}`),
      seq,
      acked,
      actor: this.actor(daemon),
      at: this.at,
      payload,
    } as Command;
  }

  registerClient(daemon: string): Applied {
    const actor = { fingerprint: fingerprintOf(daemon), session: null };
    const payload = { client_id: tokenOf(`client ${daemon}`) };
    return this.commit({ type: 'register_client', clientId: null, seq: 0, acked: 0, actor, at: this.at, payload });
  }

  /** From the cluster itself. */
  runCluster<T extends ClusterCommand>(type: T, payload: Payloads[T]): Applied {
    const actor: Actor = { fingerprint: null, session: null };
    return this.commit({ type, clientId: null, seq: 0, acked: 0, actor, at: this.at, payload } as Command);
  }

  actor(daemon: string): Actor {
    return { fingerprint: fingerprintOf(daemon), session: this.#sessions.get(daemon) ?? null };
  }

  /** The files that a daemon sees in a group, as rows. */
  files(daemon: string, group_id: string, page: PageParams = ALL, servablePiecesOf?: ServablePiecesOf) {
    const { columns, next } = listFiles(this.state, this.actor(daemon), { group_id, ...page }, servablePiecesOf);
    return { files: toRows(columns), next };
  }

  session(daemon: string): string {
    return this.#sessions.get(daemon)!;
  }

  /** Follows the newest rules from the start, or those that are named. */
  static ofToday(version = RULES_VERSION): StateWorld {
    const world = new StateWorld();
    world.runCluster('upgrade', { version });
    return world;
  }

  /** By whoever has the secret, with the right password or a new account. */
  join(user_id: string, daemon: string, invitation_id: string, secret: string): Applied {
    const session = tokenOf(`session ${daemon} ${this.index}`);
    const user = this.state.users.get(user_id);
    const applied = this.run(daemon, 'join', {
      invitation_id,
      secret_hash: secretHashOf(secret),
      user_id,
      password: user === undefined ? passwordOf(user_id) : null,
      password_version: user?.password.version ?? 0,
      session,
      address: { host: '127.0.0.1', port: 18_000 },
      remote: REMOTE,
    });
    if (applied.reply.ok) this.#sessions.set(daemon, session);
    return applied;
  }

  /** Makes a code for the store. @param beside a member's daemon on its computer. */
  storeCode(secret: string, beside?: string): Applied {
    const code = { invitation_id: tokenOf(secret).slice(0, 12), secret_hash: secretHashOf(secret), life_ms: 3_600_000 };
    return this.runCluster('store_code', { ...code, ...(beside && { beside: fingerprintOf(beside) }) });
  }

  storeLogin(daemon: string, secret: string): Applied {
    const session = tokenOf(`session ${daemon} ${this.index}`);
    const applied = this.run(daemon, 'store_login', {
      invitation_id: tokenOf(secret).slice(0, 12),
      secret_hash: secretHashOf(secret),
      session,
      address: { host: '127.0.0.1', port: 18_100 },
    });
    if (applied.reply.ok) this.#sessions.set(daemon, session);
    return applied;
  }

  createUser(user: string): Applied {
    return this.run(`maker of ${user}`, 'create_user', { user_id: user, password: passwordOf(user) });
  }

  /** With the right password. `port` is where the daemon listens. */
  login(user: string, daemon = user, port = 18_000): Applied {
    const session = tokenOf(`session ${daemon} ${this.index}`);
    const password_version = this.state.users.get(user)?.password.version ?? 0;
    const applied = this.run(daemon, 'login', {
      user_id: user,
      password_version,
      session,
      address: { host: '127.0.0.1', port },
      remote: REMOTE,
    });
    if (applied.reply.ok) this.#sessions.set(daemon, session);
    return applied;
  }

  /** Users who exist and are logged in, each on a daemon of the same name. */
  people(...users: string[]): this {
    for (const user of users) {
      ok(this.createUser(user));
      ok(this.login(user));
    }
    return this;
  }

  /** A group of the first, with the others as members in that order. */
  group(group_id: string, owner: string, ...members: string[]): this {
    ok(this.run(owner, 'create_group', { group_id }));
    for (const user_id of members) {
      ok(this.run(user_id, 'join_group', { group_id }));
      ok(this.run(owner, 'accept_request', { group_id, user_id }));
    }
    return this;
  }

  share(daemon: string, group_id: string, file_name: string, content = file_name): Applied {
    return this.run(daemon, 'share_file', { group_id, file_name, ...contentOf(content) });
  }

  /** @param replaces the content that the daemon had before; null: whatever is there. */
  replace(daemon: string, group_id: string, file_name: string, content: string, replaces: string | null): Applied {
    const hash = replaces === null ? null : contentOf(replaces).manifest_hash;
    return this.run(daemon, 'replace_file', { group_id, file_name, ...contentOf(content), replaces: hash });
  }

  beginDownload(daemon: string, group_id: string, file_name: string, content = file_name): Applied {
    const { manifest_hash } = contentOf(content);
    return this.run(daemon, 'begin_download', { group_id, file_name, manifest_hash });
  }

  recordShare(daemon: string, group_id: string, file_name: string, content = file_name): Applied {
    const { manifest_hash } = contentOf(content);
    return this.run(daemon, 'record_share', { group_id, file_name, manifest_hash });
  }
}

export function ok(applied: Applied): Applied {
  if (!applied.reply.ok) throw new Error(`refused: ${applied.reply.error.code} ${applied.reply.error.message}`);
  return applied;
}

export function refused(applied: Applied, code: ErrorCode): Applied {
  const got = applied.reply.ok ? 'ok' : applied.reply.error.code;
  assert.is(got, code);
  return applied;
}

/** The events as short words: type, then whom and what they are about. */
export function told(applied: Applied): string[] {
  return applied.events.map((event: StateEvent) => {
    const about = event as {
      user_id?: string;
      group_id?: string;
      file_name?: string;
      reason?: string;
      complete?: boolean;
    };
    const words = [event.type, about.group_id, about.file_name, about.user_id, about.reason].filter((word) => word);
    return words.join(' ');
  });
}
