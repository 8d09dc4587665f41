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
    find: 'row.base !== null && !isRemoteChanged && isBaseOf(row.base, remote);',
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
  {
    name: 'a listed holder counts as proof',
    file: `${FOLDER}/engine/holdings.ts`,
    find: 'return copies.map(\n      ({ hash, path }) => !evicting',
    replace: 'return copies.map(\n      ({ hash, path }) => true || !evicting',
  },
  {
    name: 'a file is evicted under its writer',
    file: `${FOLDER}/engine/archive/evictor.ts`,
    find: "if (obstacle) this.#keep(row, 'IN_USE', obstacle);",
    replace: '',
    also: { file: `${FOLDER}/core/retention.ts`, find: " || file.handle === 'write'", replace: '' },
  },
  {
    name: 'a version that the trackers have forgotten is deleted',
    file: `${FOLDER}/core/retention.ts`,
    find: 'if (isOld && !file.isKeptVersion)',
    replace: 'if (retiredAtMs === 0 || (isOld && !file.isKeptVersion))',
  },
  {
    name: 'a hard link of a visible file is archived',
    file: `${FOLDER}/engine/archive/archive.ts`,
    find: "return stat?.kind === 'file' && stat.linkCount > 1;",
    replace: 'return stat === undefined;',
  },
  {
    name: 'an unreadable or changing file counts as gone',
    file: `${FOLDER}/core/copies.ts`,
    find: " || local?.kind === 'problem'",
    replace: '',
    also: { file: `${FOLDER}/core/copies.ts`, find: " || local?.kind === 'unsettled'", replace: '' },
  },
  {
    name: 'a rename to a refused name is a deletion',
    file: `${FOLDER}/engine/batch.ts`,
    find: 'this.#strays.has(row.base!.local)',
    replace: 'false',
  },
  {
    name: 'a member who returns escapes the guard',
    file: `${FOLDER}/engine/guard.ts`,
    find: 'if (queued.size === 0) return true;',
    replace: 'return true;',
    also: { file: `${FOLDER}/core/guard.ts`, find: "if (step.op === 'ask') return 'unsettled';", replace: '' },
  },
  {
    name: 'the others do not see a pause',
    file: `${FOLDER}/engine/own-state.ts`,
    find: "if (record.isPaused) return 'paused';",
    replace: "if (record.isPaused && !trees) return 'paused';",
    also: {
      file: `${FOLDER}/engine/status.ts`,
      find: "if (own === 'paused' || own === 'held') return own;",
      replace: "if (record.isPaused) return 'paused';\nif (own === 'held') return own;",
    },
  },
  {
    name: 'a tracker that went back in time is not noticed',
    file: `${FOLDER}/engine/feed.ts`,
    find: 'page.forked === true || page.revision < since || hasLostCommits === true',
    replace: 'false',
  },
  {
    name: 'an ignored file loses its base',
    file: `${FOLDER}/engine/batch.ts`,
    find: 'row.base && (row.local || row.remote) ? unconfirmed(row.base) : null',
    replace: 'null',
  },
  {
    name: 'the files of a bundle have no base',
    file: `${FOLDER}/engine/scan/bundles.ts`,
    find: 'if (row.base || policy.ignoredBy',
    replace: 'if (row || policy.ignoredBy',
  },
  {
    name: 'a lost version is waited for',
    file: `${FOLDER}/engine/apply/lost-versions.ts`,
    find: 'if (lost[index]) losses.push',
    replace: 'if (lost[index] && false) losses.push',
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
    args: ['--seeds', '5000', '--stop-at-first'],
  });
}
