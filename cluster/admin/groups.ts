// mt-trackerd groups: lists all groups, or removes one. It needs the cluster key.
import { requireId } from '../../codec/ids.ts';
import { parseOptions, usage } from '../process/arguments.ts';
import { ADMIN_MS, CLUSTER_OPTIONS, CLUSTER_USAGE, listAll, withCluster } from './connect.ts';
import { inColumns } from './in-columns.ts';
import type { Subcommand } from './subcommand.ts';

export const groups: Subcommand = {
  usage: `list | remove GROUP   ${CLUSTER_USAGE}`,
  summary: 'show all groups, or end one for all of its members',
  async run(argv, env) {
    const { values, positionals } = parseOptions(argv, CLUSTER_OPTIONS);
    const [verb, name, ...more] = positionals;
    const json = values.json === true;
    const options = { timeoutMs: ADMIN_MS };
    if (more.length === 0 && verb === 'list' && name === undefined) {
      const rows = await withCluster(values, env, (cluster) =>
        listAll((page) => cluster.call('groups', page, options).then(({ groups: all, next }) => ({ rows: all, next }))),
      );
      const lines = rows.map(({ group_id, owner, members, files }) => [group_id, owner, `${members}`, `${files}`]);
      const text = json ? JSON.stringify({ groups: rows }) : inColumns(['group', 'owner', 'members', 'files'], lines);
      return void process.stdout.write(`${text}\n`);
    }
    if (more.length > 0 || verb !== 'remove' || name === undefined) {
      throw usage('Say what to do: groups list, or groups remove GROUP');
    }
    const group_id = requireId('group', name);
    await withCluster(values, env, (cluster) => cluster.call('remove_group', { group_id }, options));
    process.stdout.write(
      json ? `${JSON.stringify({ group_id })}\n` : `Removed ${group_id}. Files on people's disks stay.\n`,
    );
  },
};
