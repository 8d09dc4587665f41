// The control API for a group's change feed, as programs read it. Part of control-api.ts.
import * as v from 'valibot';
import { countSchema, idSchema } from '../ids.ts';
import { groupFields } from '../tracker/logged-commands.ts';
import { read } from './control-method.ts';

/** The present state of a path. Fields that do not apply to its kind are 0, false or null. */
const changeRowSchema = v.strictObject({
  path: v.string(),
  kind: v.picklist(['file', 'directory', 'link', 'bundle', 'removed']),
  id: countSchema,
  version: countSchema,
  size: countSchema,
  executable: v.boolean(),
  target: v.nullable(v.string()),
  locked_by: v.nullable(idSchema),
});
export type ChangeRow = v.InferOutput<typeof changeRowSchema>;

/** The rows that bring a reader to `cursor`. With `reset`, the reader first forgets its tree. */
export const changesSchema = v.strictObject({
  cursor: v.string(),
  reset: v.boolean(),
  changes: v.array(changeRowSchema),
});
export type Changes = v.InferOutput<typeof changesSchema>;

const changesPageSchema = v.strictObject({ ...changesSchema.entries, more: v.boolean() });
export type ChangesPage = v.InferOutput<typeof changesPageSchema>;

export const changesApi = {
  /** Returns one page of the changes after a cursor. With `wait`, it responds only once there is something new. */
  changes: read(
    { ...groupFields, after: v.optional(v.nullable(v.string())), wait: v.optional(v.boolean()) },
    changesPageSchema,
  ),
} as const;
