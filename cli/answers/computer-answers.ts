import * as v from 'valibot';
import { folderRowSchema } from '../../codec/control/folder-api.ts';
import { errorWireSchema } from '../../codec/errors.ts';
import { rowsOf } from '../../codec/ids.ts';
import { groupFields } from '../../codec/tracker/logged-commands.ts';
import { serverFields } from '../server/status-schemas.ts';
import { countOrNull, resultOf, textOrNull, texts } from './parts.ts';

const folderStatusSchema = folderRowSchema.entries.status;

export const driveSchema = v.strictObject({
  path: v.string(),
  state: v.picklist(['mounted', 'starting', 'failed', 'stopped']),
  error: v.optional(errorWireSchema),
});
/** The drive of `mt mount --all --at-login`. */
export type DriveStatus = v.InferOutput<typeof driveSchema>;

/** The answers of the commands that check and run this computer. */
export const COMPUTER_ANSWERS = {
  status: v.strictObject({
    ...resultOf('status').entries,
    gateway_url: v.optional(textOrNull),
    folders: v.optional(v.array(folderRowSchema)),
    drive: v.nullable(driveSchema),
    large_deletions: v.optional(resultOf('list_large_deletions').entries.deletions),
    suspended_links: v.optional(resultOf('list_suspended_links').entries.links),
    sign_on: v.optional(resultOf('sign_on_notice').entries.notice.wrapped),
    server_warnings: v.optional(serverFields.warnings),
  }),
  doctor: v.strictObject({
    checks: rowsOf({
      check: v.string(),
      level: v.picklist(['good', 'warning', 'broken']),
      ok: v.boolean(),
      detail: v.string(),
      advice: textOrNull,
      code: textOrNull,
      folder_status: v.optional(folderStatusSchema),
    }),
  }),

  'daemon start': v.strictObject({
    pid: countOrNull,
    socket: textOrNull,
    page: v.optional(v.string()),
    at_login: v.optional(v.boolean()),
  }),
  'daemon status': v.strictObject({
    ...v.pick(resultOf('status'), ['pid', 'version', 'uptime_ms', 'socket', 'data_dir']).entries,
    at_login: v.boolean(),
  }),
  'daemon stop': v.strictObject({ stopped: countOrNull, at_login: v.optional(v.boolean()) }),

  'desktop status': v.strictObject({
    state: v.picklist(['stopped', 'logged_out', 'no_folder', ...folderStatusSchema.options]),
    text: v.string(),
    icon: v.picklist(['shown', 'unavailable', 'off']),
    folders: v.array(v.pick(folderRowSchema, ['group_id', 'path', 'status'])),
    update: v.nullable(v.strictObject({ version: v.string(), url: v.string() })),
  }),
  'desktop install': v.strictObject({ path: v.string(), version: v.string(), replaced: textOrNull }),
  'desktop uninstall': v.strictObject({ removed: texts, kept: texts, ...resultOf('list_unpublished').entries }),
  'desktop show': v.strictObject({ ...groupFields, path: v.string() }),

  limits: resultOf('limits'),
  proxy: resultOf('show_proxy'),
  scrub: { 'Without a file': resultOf('scrub_status'), 'With a file': resultOf('scrub') },
  tracker_status: resultOf('tracker_status'),
  shell: 'It prints the answer of each command that it runs.',
  completion: 'It prints its script.',
};
