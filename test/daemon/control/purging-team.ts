// The members and the helpers that the tests of a purge of earlier versions share.
import '../../harness/cheap-scrypt.cjs';
import { readdirSync, readFileSync, renameSync } from 'node:fs';
import { join, relative } from 'node:path';
import { suite, type Test } from 'uvu';
import { toMtError } from '../../../codec/errors.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import { speedUpSchedules } from '../../../daemon/base/system/ticks.ts';
import { mtHere } from '../../cli/run-mt.ts';
import { type LocalMember, LocalTeam } from '../local-team.ts';

speedUpSchedules(20);

export let team: LocalTeam;
export let ann: LocalMember;
export let bob: LocalMember;
export let cat: LocalMember;
export let group_id: string;

/** Returns a suite whose every test has a new group of Ann, Bob and Cat. */
export function suiteWithTeam(title: string): Test {
  const test = suite(title);
  test.before(async () => {
    team = await LocalTeam.start();
    ann = await team.member('ann');
    bob = await team.member('bob');
    cat = await team.member('cat');
  });
  test.before.each(async () => {
    await team.nextGroup();
    group_id = team.groupId;
    await ann.call('allow_edits', { group_id, everyone: true });
  });
  test.after.each(async () => {
    for (const member of [ann, bob]) await member.call('unsync', { group_id, yes: true }).catch(() => null);
  });
  test.after(() => team.close());

  return test;
}

export const purge = (path: string, more = {}) => ann.call('purge_versions', { group_id, path, yes: true, ...more });
export const mt = (...words: string[]) => mtHere(words, { socket: ann.daemon.socket });
export const refusalOf = (work: Promise<unknown>) => work.then(() => null, toMtError);
export const sync = (member: LocalMember) => member.call('sync', { group_id, path: member.path(), yes: true });
export const keep = (member: LocalMember, path: string) => member.call('keep', { group_id, path, yes: true });
export const revisionOf = async (path: string) =>
  (await ann.daemon.context.client.read('find_entry', { group_id, path, revision: null })).revision;
export const rewindTo = (revision: number) =>
  ann.call('rewind', { group_id, path: null, to: { revision }, by: null, until: null, dry_run: false });
export const settle = async (...members: LocalMember[]) => {
  for (const member of members) await member.call('wait_for_folder', { group_id });
};
export const versionsOf = async (path: string) =>
  (await ann.call('list_versions', { group_id, file_name: fileNameOfPath(path) })).versions.map(
    ({ version }) => version,
  );

/** Each text becomes a version that both folders have had. */
export async function save(path: string, ...texts: string[]): Promise<void> {
  for (const text of texts) {
    renameSync(ann.write('../saving', text), ann.path(path));
    await settle(ann, bob);
  }
}

/** Returns the files with this text in a member's directory, including its version archive and staging area. */
export function filesWith(member: LocalMember, text: string): string[] {
  return readdirSync(member.path(), { recursive: true, withFileTypes: true })
    .map((entry) => (entry.isFile() ? join(entry.parentPath, entry.name) : null))
    .filter((path) => path !== null && readFileSync(path, 'latin1') === text)
    .map((path) => relative(member.path(), path!));
}
