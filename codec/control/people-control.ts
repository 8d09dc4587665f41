// The control API for reading the user's groups, colleagues and display names. Part of control-api.ts.
import * as v from 'valibot';
import { colleagueSchema, displayNameFields, nameSubjectSchema, ownGroupSchema } from '../tracker/people-api.ts';
import { read } from './control-method.ts';

/** The control methods that read the user's groups, colleagues and display names. */
export const peopleControl = {
  list_own_groups: read({}, v.strictObject({ groups: v.array(ownGroupSchema) })),
  /** Lists the user and the members of the user's groups: the first 1,000 by id. */
  list_colleagues: read({}, v.strictObject({ colleagues: v.array(colleagueSchema) })),
  /** Returns a display name. Reading the server's name needs no login. */
  find_display_name: read({ of: nameSubjectSchema }, v.strictObject(displayNameFields)),
};
