// A group in a local team whose `set/` is published as single shares, and mirrored by `download_file set/ out -T`.
import { rmSync } from 'node:fs';
import type { ControlApi } from '../../../codec/control/control-api.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import type { Params, Result } from '../../../codec/wire/rpc.ts';
import { hashBytes } from '../../../daemon/storage/disk/hash-bytes.ts';
import { until } from '../../harness/until.ts';
import type { LocalMember, LocalTeam } from '../local-team.ts';

type Fetched = NonNullable<Result<ControlApi, 'download_subdirectory'>['fetched']>;

export class MirroredGroup {
  readonly #publisher: LocalMember;
  readonly #group: { readonly group_id: string };

  private constructor(publisher: LocalMember, groupId: string) {
    this.#publisher = publisher;
    this.#group = { group_id: groupId };
  }

  /** Begins the team's next group with these files. */
  static async start(team: LocalTeam, publisher: LocalMember, files: Record<string, string>): Promise<MirroredGroup> {
    await team.nextGroup();
    const group = new MirroredGroup(publisher, team.groupId);
    for (const [path, text] of Object.entries(files)) await group.publish(path, text);
    return group;
  }

  /** Returns where the publisher has the file that it has uploaded to this path. */
  sourceOf(path: string): string {
    return this.#publisher.path(fileNameOfPath(path));
  }

  async publish(path: string, text: string): Promise<void> {
    this.#publisher.write(fileNameOfPath(path), text);
    await this.upload(path);
  }

  async upload(path: string): Promise<void> {
    await this.#publisher.upload(fileNameOfPath(path), { replace: true });
  }

  async move(path: string, to: string): Promise<void> {
    await this.#publisher.daemon.context.client.command('edit_tree', { ...this.#group, path, to });
  }

  /** Removes a file from the group and from the publisher's disk. */
  async remove(path: string): Promise<void> {
    await this.#publisher.call('remove_file', { ...this.#group, file_name: fileNameOfPath(path) });
    rmSync(this.sourceOf(path));
  }

  async snapshot(name: string): Promise<void> {
    await this.#publisher.daemon.context.client.command('create_snapshot', { ...this.#group, name });
  }

  /** Waits until the trackers count this many copies of a content on other computers than the member's. */
  async untilCounted(member: LocalMember, text: string, count: number): Promise<void> {
    const params = { ...this.#group, hashes: [Buffer.from(hashBytes(Buffer.from(text)).hash, 'hex')] };
    await until(`${count} other copies are counted`, async () => {
      return (await member.daemon.context.client.read('locate_holders', params)).copies[0] === count;
    });
  }
}

/** Updates the member's `out`. */
export async function mirror(
  { groupId }: LocalTeam,
  member: LocalMember,
  options: Partial<Params<ControlApi, 'download_subdirectory'>> = {},
): Promise<Fetched> {
  const place = { group_id: groupId, path: 'set', destination: member.path('out'), no_target_directory: true };
  const request = { ...place, force: false, detach: false, peer: null, update: true, ...options };
  return (await member.call('download_subdirectory', request)).fetched!;
}

/** Shadows an object's method until the result is disposed of. */
export function replacing<T extends object>(target: T, method: keyof T, replacement: unknown): Disposable {
  Object.assign(target, { [method]: replacement });
  return { [Symbol.dispose]: () => void delete target[method] };
}
