// The control methods that other people's programs may rely on. `mini-torrent/client`, its declarations, the reference
// and the released surface all come from this list. Once released, a method or a field never leaves it.
import * as v from 'valibot';
import type { Api } from '../wire/rpc.ts';
import { controlApi as api, downloadRowSchema } from './control-api.ts';
import { treeProgressSchema } from './tree-progress.ts';

/** The public methods, in the reference's order. Parameters that only serve `mt` are left out with their events. */
export const publicApi = {
  status: api.status,
  create_user: api.create_user,
  login: api.login,
  logout: api.logout,
  whoami: api.whoami,

  create_group: api.create_group,
  list_groups: api.list_groups,
  join_group: api.join_group,
  leave_group: api.leave_group,
  list_requests: api.list_requests,
  accept_request: api.accept_request,
  reject_request: api.reject_request,
  list_members: api.list_members,

  upload_file: api.upload_file,
  list_files: { params: v.omit(api.list_files.params, ['in_pages', 'brief']), result: api.list_files.result },
  download_file: {
    params: v.omit(api.download_file.params, ['warns_early', 'is_named']),
    event: downloadRowSchema,
    result: api.download_file.result,
  },
  download_directory: api.download_directory,
  show_downloads: api.show_downloads,
  cancel_download: api.cancel_download,
  stop_share: api.stop_share,
  remove_file: api.remove_file,
  preview_purge_versions: api.preview_purge_versions,
  purge_versions: api.purge_versions,

  sync: api.sync,
  unsync: api.unsync,
  wait_for_folder: api.wait_for_folder,
  changes: api.changes,

  snapshot: api.snapshot,
  list_snapshots: api.list_snapshots,
  download_snapshot: {
    params: v.omit(api.download_snapshot.params, ['warns_early']),
    event: treeProgressSchema,
    result: api.download_snapshot.result,
  },
  remove_snapshot: api.remove_snapshot,

  create_link: api.create_link,
  list_links: api.list_links,
  revoke_link: api.revoke_link,
} as const satisfies Api;

export type PublicMethod = keyof typeof publicApi;
