// Known ways to lose or resurrect files. The simulator must catch each one when it is put into a copy of the sources.
import { huntAll, type Mutant } from '../harness/mutants.ts';

const FOLDER = 'daemon/folder';

const MUTANTS: readonly Mutant[] = [
  {
    name: 'a file is replaced without checking its stamp',
    file: `${FOLDER}/engine/apply/preconditions.ts`,
    find: "if (local!.kind === 'file') return hasStamp(local, stat);",
    replace: "if (local!.kind === 'file') return true;",
    also: {
      file: `${FOLDER}/engine/archive/archive.ts`,
      find: 'if (!local) this.#giveBack(file);',
      replace: 'if (!local) archived.delete(file);',
    },
  },
  {
    name: 'ctime is not compared',
    file: `${FOLDER}/ports/disk.ts`,
    find: 'a.ctime === b.ctime &&',
    replace: '',
  },
  {
    name: 'a conflict archives the local edit',
    file: `${FOLDER}/core/reconcile.ts`,
    find: "mayEdit ? 'conflict' : 'unshared'",
    replace: "mayEdit ? 'archive' : 'unshared'",
  },
  {
    name: 'a deletion wins over an edit',
    file: `${FOLDER}/core/reconcile.ts`,
    find: 'row.base !== null && !isRemoteChanged && row.base.remote.began === remote.began;',
    replace: 'row.base !== null || (isRemoteChanged && false);',
  },
  {
    name: 'a missing marker is not noticed',
    file: `${FOLDER}/engine/scan/marker.ts`,
    find: "return 'missing';",
    replace: "return 'same';",
    also: {
      file: `${FOLDER}/engine/scan/marker.ts`,
      find: 'await this.#write(generation + 1);',
      replace: 'await this.create(generation + 1);',
    },
  },
  {
    name: 'a restored backup is not noticed',
    file: `${FOLDER}/engine/scan/marker.ts`,
    find: "? 'same' : 'other'",
    replace: "? 'same' : 'same'",
  },
  {
    name: 'a safe first sync publishes old copies',
    file: `${FOLDER}/core/reconcile.ts`,
    find: 'if (isPast) return',
    replace: 'if (isPast && false) return',
  },
  {
    name: 'a file is published before it is durable',
    file: `${FOLDER}/engine/workspace.ts`,
    find: 'if (isFileContent) this.#unflushedFiles.add(diskPath);',
    replace: '',
  },
  {
    name: 'a download gets its name before it is durable',
    file: `${FOLDER}/engine/apply/fetcher.ts`,
    find: 'if (staged.size > 0)',
    replace: 'if (staged.size < 0)',
  },
  {
    name: 'the base is stored before the names are durable',
    file: `${FOLDER}/engine/workspace.ts`,
    find: 'await disk.flush(this.#unflushedFiles, this.#unflushedDirectories);',
    replace: 'await disk.flush(this.#unflushedFiles, []);',
  },
  {
    name: 'an unanswered commit counts as not applied',
    file: `${FOLDER}/engine/apply/committer.ts`,
    find: 'if (result.token === intent.next) this.#apply(intent.effects, result.revision);',
    replace: '',
  },
  {
    name: 'what a crashed run installed counts as an edit',
    file: `${FOLDER}/core/reconcile.ts`,
    find: 'if (local && installed) return',
    replace: 'if (local && installed && false) return',
  },
  {
    name: 'a write to an archived file stays hidden',
    file: `${FOLDER}/engine/archive/archive.ts`,
    find: 'if (!local) this.#giveBack(file);',
    replace: 'if (!local) archived.delete(file);',
  },
];

export function huntMutants(): Promise<boolean> {
  return huntAll(MUTANTS, {
    copied: [
      'package.json',
      'codec',
      'cluster/raft',
      'cluster/state',
      'cluster/store',
      'daemon',
      'test/folder-sim',
      'test/harness',
      'test/sim/prng.ts',
      'test/state',
    ],
    script: 'test/folder-sim/main.ts',
    args: ['--seeds', '3000', '--stop-at-first'],
  });
}
