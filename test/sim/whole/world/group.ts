// The main group as its owner sees it through the control API.
import type { ControlApi } from '../../../../codec/control/control-api.ts';
import { nullOn } from '../../../../codec/errors.ts';
import { fileNameOfPath, pathOfFileName } from '../../../../codec/group-path.ts';
import type { Result } from '../../../../codec/wire/rpc.ts';
import type { Computer } from './computer.ts';
import type { Disks } from './disks.ts';

export const GROUP = 'lab';
/** A second group, without cat. */
export const OTHER_GROUP = 'side';
export const IN_GROUP = { group_id: GROUP } as const;

export type ListedFile = Result<ControlApi, 'list_files'>['files'][number];
export type Version = Result<ControlApi, 'list_versions'>['versions'][number];

type OnListing = (before: Group['files'], after: Group['files']) => void;

export function fileNamed(name: string): { group_id: string; file_name: string } {
  return { group_id: GROUP, file_name: fileNameOfPath(name) };
}

export class Group {
  /** The current files as of the last `read`, by path. */
  files: ReadonlyMap<string, ListedFile> = new Map();
  /** Every path that the group has had. */
  readonly names = new Set<string>();
  /** Includes the store while it keeps the group. */
  members: ReadonlySet<string> = new Set();
  /** The members who are in it only through the other group. */
  indirect: readonly string[] = [];
  /** The files of each snapshot; null if the group was changing while it was made. */
  readonly snapshots = new Map<string, ReadonlyMap<string, string> | null>();
  readonly #owner: Computer;
  readonly #disks: Disks;
  readonly #onListing: OnListing;

  constructor(owner: Computer, disks: Disks, onListing: OnListing) {
    this.#onListing = onListing;
    this.#owner = owner;
    this.#disks = disks;
  }

  async read(): Promise<void> {
    const { files } = await this.#owner.call('list_files', IN_GROUP);
    const before = this.files;
    this.files = new Map(files.map((file) => [pathOfFileName(file.file_name), file]));
    this.#onListing(before, this.files);
    for (const name of this.files.keys()) this.names.add(name);
  }

  async readMembers(): Promise<void> {
    const { members, stored } = await this.#owner.call('list_members', IN_GROUP);
    this.indirect = members.flatMap(({ user_id, via }) => (via ? user_id : []));
    this.members = new Set([
      ...members.map(({ user_id }) => user_id),
      ...(stored && stored !== 'off' ? ['store'] : []),
    ]);
  }

  async versionsOf(name: string): Promise<readonly Version[]> {
    const listed = await this.#owner.call('list_versions', fileNamed(name)).catch(nullOn('NO_SUCH_FILE'));
    return listed?.versions ?? [];
  }

  /** Returns the hash of each current file by its path, with the files inside items. */
  tree(): Map<string, string> {
    const tree = new Map<string, string>();
    for (const [name, { sha1 }] of this.files) {
      const item = this.#disks.items.get(sha1);
      if (!item) tree.set(name, sha1);
      for (const [path, hash] of item ?? []) tree.set(`${name}/${path}`, hash);
    }
    return tree;
  }

  /** Returns a text that changes with every new version, move and removal. */
  stamp(): string {
    return [...this.files]
      .map(([name, { version, sha1 }]) => `${name}@${version}=${this.#disks.nameOf(sha1)}`)
      .join(' ');
  }
}
