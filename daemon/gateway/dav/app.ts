// One request's use of an app password: how addresses map to its directory, and its calls to the trackers, which
// confine it to that.
import { LRUCache } from 'lru-cache';
import { hashLinkSecret } from '../../../codec/auth/link-secret.ts';
import { decodeManifest, manifestHash } from '../../../codec/content/manifest.ts';
import { MtError } from '../../../codec/errors.ts';
import { isBelow, join, leafName } from '../../../codec/group-path.ts';
import { getOrInsert } from '../../../codec/maps.ts';
import type { AppEdit, AppLookupResult, AppStat, AppView, PathPrecondition } from '../../../codec/tracker/app-rpc.ts';
import type { LinkPass } from '../../../codec/tracker/gateway-rpc.ts';
import type { RequestId } from '../../../codec/tracker/tracker-rpc.ts';
import { hexOf } from '../../base/system/hex.ts';
import { ignoredPathError, ignoreRulesOf } from '../../control/base/group-lookups.ts';
import type { GitignoreLookup } from '../../folder/rules/gitignore.ts';
import type { IgnoreRules } from '../../folder/rules/ignore.ts';
import type { Sqlite } from '../../storage/database/database.ts';
import type { GroupTree } from '../../transfers/reader/group-tree.ts';
import type { PathPort, ReadAccess } from '../../transfers/reader/ports.ts';
import type { RouteContext } from '../http/context.ts';
import { TIMEOUTS } from '../http/limits.ts';
import { gitignoresAbove } from '../http/member-uploads.ts';
import { Aliases } from './aliases.ts';
import { DavRefusal } from './refusals.ts';

/** Compiled ignore rules, by their patterns. Each request still gets the patterns from the trackers. */
const compiledRules = new LRUCache<string, IgnoreRules>({ max: 16 });

/** What the trackers found at a path of the group when they checked the request's password. */
export interface FirstLookup extends AppLookupResult {
  readonly path: string;
}

/** Where and how a file is published. `directory` is an entry id, so the file follows a rename. */
export interface Publication {
  readonly directory: number;
  readonly name: string;
  readonly expect: PathPrecondition;
  readonly mtime_ms: number;
}

interface AppDeps extends Pick<AppAccess, 'context' | 'secret' | 'view' | 'signal' | 'isRclone'> {
  readonly db: Sqlite;
  readonly access: ReadAccess;
  readonly firstLookup: FirstLookup | null;
}

/** The access of one request through an app password. Paths are relative to the password's directory, which is ''. */
export class AppAccess {
  readonly context: RouteContext;
  readonly view: AppView;
  /** Identifies the password. It is not secret. */
  readonly owner: string;
  /** Aborted when the client disconnects, or the password expires or is revoked. */
  readonly signal: AbortSignal;
  /**
   * The group paths at which clients find the password's directory. After a rename, the address that a phone has stored
   * keeps working.
   */
  readonly roots: readonly string[];
  readonly aliases: Aliases;
  /**
   * The client is rclone. It takes an acknowledged file for a delivered one, and `rclone move` then deletes the source.
   * So its uploads are published or refused, and never staged.
   */
  readonly isRclone: boolean;
  readonly secret: LinkPass['secret'];
  readonly #access: ReadAccess;
  #rules: IgnoreRules | undefined;
  /** It stands in only for the request's first call to the trackers. Any later call needs a newer state. */
  #firstLookup: FirstLookup | null;

  constructor({ context, db, secret, view, access, signal, isRclone, firstLookup }: AppDeps) {
    this.context = context;
    this.view = view;
    this.owner = hexOf(hashLinkSecret(secret));
    this.aliases = new Aliases(db, this.owner);
    this.signal = signal;
    this.isRclone = isRclone;
    this.roots = view.former_path === null ? [view.path] : [view.path, view.former_path];
    this.secret = secret;
    this.#firstLookup = firstLookup;
    const findEntry: PathPort['findEntry'] = async (at, wait) => {
      const found = this.#takeFirstLookup(at.path)?.found;
      return found && at.revision === null ? found : await access.paths.findEntry(at, wait);
    };
    this.#access = { ...access, paths: { ...access.paths, findEntry } };
  }

  /** The fingerprint of the key that is derived from the password. */
  get fingerprint(): string {
    return this.#access.fetching.ports.identity.fingerprint;
  }

  /** The URL path of the password's group. */
  get base(): string {
    return `/dav/${this.view.group_id}`;
  }

  get rules(): IgnoreRules {
    const { team, rules } = this.view;
    const compile = () => ignoreRulesOf({ team, rules });
    this.#rules ??= getOrInsert<string, IgnoreRules>(compiledRules, JSON.stringify([team, rules]), compile);
    return this.#rules;
  }

  /** Makes a group path relative to the password's directory. @returns null if the path is outside that directory. */
  pathOf(groupPath: string): string | null {
    const root = this.roots.find((candidate) => candidate === groupPath || isBelow(groupPath, candidate));
    return root === undefined ? null : groupPath.slice(root === '' ? 0 : root.length + 1);
  }

  groupPathOf(path: string): string {
    return path === '' ? this.view.path : join(this.view.path, path);
  }

  /** Returns the tree of the password's directory. @param revision null reads the newest revision at each call. */
  tree(revision: number | null = null): GroupTree {
    const { group_id: groupId, path: root } = this.view;
    return this.context.downloads.treeOf({ access: this.#access, groupId, revision, root });
  }

  /** Returns the tree of the password's directory, pinned to the current revision. */
  async frozenTree(): Promise<GroupTree> {
    const top = { groupId: this.view.group_id, path: this.view.path, revision: null };
    return this.tree((await this.#access.paths.findEntry(top, this.#wait)).revision);
  }

  async stat(path: string): Promise<AppStat> {
    const stat = this.#takeFirstLookup(this.groupPathOf(path))?.stat;
    return stat ?? (await this.context.client.read('app_stat', { secret: this.secret, path }, this.#wait));
  }

  async edit(edit: AppEdit): Promise<void> {
    const { client } = this.context;
    this.#firstLookup = null;
    while (!(await client.command('app_edit', { secret: this.secret, edit })).done) this.signal.throwIfAborted();
  }

  async publish(publication: Publication, manifest: Uint8Array<ArrayBuffer>, request?: RequestId): Promise<void> {
    const { client, peers, log } = this.context;
    const holder = { fingerprint: client.identity.fingerprint, address: peers.addresses.main };
    const { name: stored } = await client.command(
      'app_upload',
      { secret: this.secret, ...publication, holder, manifest },
      request && { request },
    );
    if (stored !== undefined)
      this.aliases.record(publication.directory, {
        asked: publication.name,
        stored,
        hash: hexOf(manifestHash(manifest)),
      });
    const { user_id: user, group_id: group } = this.view;
    log.info({ user, group, size: decodeManifest(manifest).size }, 'an app uploaded a file');
  }

  /** Refuses an ignored path, which members' folders would never fetch. @throws MtError */
  async requireNotIgnored(path: string, isDirectory: boolean): Promise<void> {
    const rule = await this.ignoredBy(path, isDirectory);
    if (rule !== null) throw this.ignoredError(path, rule);
  }

  ignoredError(path: string, rule: string): MtError {
    return new MtError('FORBIDDEN', ignoredPathError(this.groupPathOf(path), rule).message, 'Choose another name.');
  }

  /**
   * Returns the rule that ignores a path, or null. The .gitignore files above the password's directory cannot be read.
   */
  async ignoredBy(path: string, isDirectory: boolean): Promise<string | null> {
    return this.rules.ignoredBy(this.groupPathOf(path), isDirectory, await this.#gitignoresAbove(path));
  }

  /** Returns the rule of the group or of a .gitignore that matches a file, even if a default rule matches it first. */
  async customRuleOf(path: string): Promise<string | null> {
    const matches = this.rules.matchesAt(this.groupPathOf(path), false, await this.#gitignoresAbove(path));
    return matches.find(({ source }) => source !== 'built-in')?.rule ?? null;
  }

  async #gitignoresAbove(path: string): Promise<GitignoreLookup | undefined> {
    if (!this.rules.usesGitignore) return undefined;
    const group = this.context.downloads.treeOf({ access: this.#access, groupId: this.view.group_id, revision: null });
    const gitignores = await gitignoresAbove(group, this.groupPathOf(path), this.signal);
    return (directory) => gitignores.get(directory);
  }

  #takeFirstLookup(groupPath: string): FirstLookup | null {
    const lookup = this.#firstLookup;
    this.#firstLookup = null;
    return lookup?.path === groupPath ? lookup : null;
  }

  get #wait() {
    return { signal: this.signal, timeoutMs: TIMEOUTS.trackersMs };
  }
}

/** Returns the entry id of a new name's parent directory. @throws DavRefusal if the parent does not exist. */
export function requireParent({ path, directory }: Pick<AppStat, 'directory'> & { readonly path: string }): number {
  if (directory !== null) return directory;
  throw new DavRefusal(409, `There is no directory that can take "${leafName(path)}"`, 'Make it first.');
}
