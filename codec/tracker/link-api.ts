// Links for people without an account: what the trackers, the daemon and `mt link` say about one. link-secret.ts has its secret.
import * as v from 'valibot';
import { pathTextSchema } from '../entry-order.ts';
import { countSchema, idSchema, passwordSchema } from '../ids.ts';
import { LINK_LIFE_MS_MAX, LINK_UPLOAD_FILES_MAX } from '../limits.ts';

export const LINK_ID_LENGTH = 12;
export const linkIdSchema = v.pipe(v.string(), v.regex(/^[0-9a-f]{12}$/));

/** `fixed`: as it was when the link was made. `newest`: as it is when opened. `upload`: visitors add files, and see none. */
export const linkModeSchema = v.picklist(['fixed', 'newest', 'upload']);
export type LinkMode = v.InferOutput<typeof linkModeSchema>;

/** Who may make links in a group. `admins` includes the owner, and readers never may. */
export const linkMakersSchema = v.picklist(['members', 'admins', 'nobody']);
export type LinkMakers = v.InferOutput<typeof linkMakersSchema>;

/** An origin, without a closing slash. */
export const gatewayUrlSchema = v.pipe(v.string(), v.maxLength(300), v.regex(/^https?:\/\/[\w.:[\]-]+$/));

/** What the maker chooses, besides the password. The limits count for an upload link only. */
export const newLinkEntries = {
  group_id: idSchema,
  /** '' is the whole group. */
  path: pathTextSchema,
  mode: linkModeSchema,
  life_ms: v.pipe(countSchema, v.minValue(1), v.maxValue(LINK_LIFE_MS_MAX)),
  files_max: v.pipe(countSchema, v.maxValue(LINK_UPLOAD_FILES_MAX)),
  bytes_max: countSchema,
};
export const linkPasswordSchema = v.nullable(passwordSchema);

export const linkRowSchema = v.strictObject({
  link_id: linkIdSchema,
  path: pathTextSchema,
  /** Its maker. */
  user_id: idSchema,
  expires_at: countSchema,
  upload: v.boolean(),
  newest: v.boolean(),
  has_password: v.boolean(),
  /** Of an upload link: what has arrived, and its limits. */
  received: v.nullable(
    v.strictObject({ files: countSchema, bytes: countSchema, files_max: countSchema, bytes_max: countSchema }),
  ),
});
export type LinkRow = v.InferOutput<typeof linkRowSchema>;

export const linkListEntries = {
  links: v.array(linkRowSchema),
  allow: linkMakersSchema,
  /** Whether the caller may make links. */
  may_link: v.boolean(),
  /** Null: no gateway is recorded, so no link can be made. */
  gateway_url: v.nullable(gatewayUrlSchema),
};

/** The name of a gateway's spool among its user's computers. */
export const SPOOL_NAME = 'Uploads at the gateway';
