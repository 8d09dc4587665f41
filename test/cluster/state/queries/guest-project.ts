import { TestFolder } from '../folder.ts';
import { fingerprintOf, ok, StateWorld, secretHashOf } from '../world.ts';

const G = { group_id: 'g' };

export class Project {
  readonly world: StateWorld;
  readonly ann: TestFolder;

  constructor(rules?: number) {
    this.world = StateWorld.ofToday(rules).people('ann').group('g', 'ann');
    this.ann = new TestFolder(this.world, 'ann');
  }

  get revision(): number {
    return this.world.state.groups.get('g')!.tree!.revision;
  }

  admitGuest(user_id: string): void {
    ok(this.world.run('ann', 'allow_edits', { ...G, everyone: true }));
    ok(this.world.people(user_id).runCluster('set_guest', { user_id, on: true }));
    ok(this.world.runCluster('grant_membership', { ...G, user_id, role: 'member' }));

    ok(this.world.runCluster('set_gateway_url', { url: 'https://files.example.org' }));
    const key = { secret_hash: secretHashOf(user_id), fingerprint: fingerprintOf(`job of ${user_id}`) };
    const terms = { path: '', write: false, snapshots: true, name: 'job', life_ms: null } as const;
    ok(this.world.run(user_id, 'create_app_password', { ...G, ...key, ...terms }));
  }

  remove(path: string): void {
    if (this.ann.at(path)!.kind !== 'directory') this.ann.commit([this.ann.remove(path)]);
    while (this.ann.at(path)) ok(this.world.run('ann', 'remove_directory', { ...G, path }));
  }

  purge(path: string): void {
    this.remove(path);
    let from: string | null = null;
    do {
      const { reply } = ok(this.world.run('ann', 'purge', { ...G, path, from }));
      from = (reply as { result: { next: string | null } }).result.next;
    } while (from !== null);
  }
}
