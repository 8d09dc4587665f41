// Ignored content, and another group's, reaches nobody.
import { pathOfFileName } from '../../../../codec/group-path.ts';
import type { Computer } from '../world/computer.ts';
import { type DiskFile, isWithin } from '../world/disks.ts';
import { GROUP, OTHER_GROUP } from '../world/group.ts';
import type { World } from '../world/world.ts';

export class Leaks {
  /** Who has the rule that ignores `*.key` in the main group. */
  readonly ignoring = new Set<string>();
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  /** Lets a group have the files at or below a path. */
  expose(computer: Computer, path: string, group: string): void {
    for (const file of this.#world.disks.below(computer.name, path)) {
      const content = this.#world.disks.contents.get(file.hash);
      if (content && !content.isPrivate) content.groups.add(group);
    }
    this.admitMembers();
  }

  /** Exposes the files at or below a path to the folders that they are in. */
  exposeToFolders(computer: Computer, path: string): void {
    for (const folder of computer.folders) {
      if (isWithin(path, folder.path)) this.expose(computer, path, folder.group);
      else if (isWithin(folder.path, path)) this.expose(computer, folder.path, folder.group);
    }
  }

  /** Lets the present members, and one who is about to join, read what their groups have. */
  admitMembers(joining?: string): void {
    for (const { groups, readers } of this.#world.disks.contents.values()) {
      if (groups.has(GROUP)) for (const member of this.#world.group.members) readers.add(member);
      if (groups.has(GROUP) && joining) readers.add(joining);
      if (groups.has(OTHER_GROUP)) readers.add('ann').add('bob');
    }
  }

  checkFile({ who, path, hash }: DiskFile): void {
    const { disks } = this.#world;
    const content = disks.contents.get(hash);
    if (!content || content.readers.has(who)) return;
    this.#world.report(
      'leaked',
      `${disks.nameOf(hash)} is at ${who}/${path}. Only ${[...content.readers]} may have it`,
    );
  }

  checkListing(group: string, files: Iterable<readonly [path: string, hash: string]>): void {
    const { disks } = this.#world;
    for (const [path, hash] of files) {
      const content = disks.contents.get(hash);
      if (!content) continue;
      content.isPublished = true;
      if (!content.groups.has(group)) this.#world.report('leaked', `${group} lists ${disks.nameOf(hash)} as ${path}`);
    }
  }

  async checkOtherGroup(): Promise<void> {
    const { files } = await this.#world.eve.call('list_files', { group_id: OTHER_GROUP });
    this.checkListing(
      OTHER_GROUP,
      files.map(({ file_name, sha1 }) => [pathOfFileName(file_name), sha1]),
    );
  }
}
