import * as v from 'valibot';
import { groupFields } from '../../codec/tracker/logged-commands.ts';
import { FOLLOW_ANSWER, GROUP_ANSWERS, UNFOLLOW_ANSWER } from './group-answers.ts';
import { computerFields, memberFields, resultOf } from './parts.ts';

/** The answers of the actions of `mt operator`. A listing joins its method's pages, and so lacks `next`. */
export const OPERATOR_ANSWERS = {
  'operator status': v.omit(resultOf('operator_status'), ['leader']),
  'operator people': v.omit(resultOf('operator_people'), ['next']),
  'operator groups': v.omit(resultOf('operator_groups'), ['next']),
  'operator usage': v.omit(resultOf('operator_usage'), ['next']),
  'operator access': v.omit(resultOf('operator_access'), ['next']),
  'operator computers': v.omit(resultOf('operator_computers'), ['next']),
  'operator links': v.omit(resultOf('operator_links'), ['next']),
  'operator audit': v.omit(resultOf('operator_audit'), ['next']),

  'operator suspend': resultOf('operator_suspend'),
  'operator resume': resultOf('operator_resume'),
  'operator remove': resultOf('operator_remove'),
  'operator guest': resultOf('operator_guest'),
  'operator reset_password': resultOf('operator_reset_password'),
  'operator reset_second_factor': resultOf('operator_reset_second_factor'),
  'operator login_code': resultOf('operator_login_code'),
  'operator add_member': {
    'With one name': resultOf('operator_add_member'),
    'With several names': v.strictObject({ ...groupFields, ...resultOf('operator_add_members').entries }),
    'With `--follow`': FOLLOW_ANSWER,
  },
  'operator store': resultOf('operator_store'),

  'operator invite': GROUP_ANSWERS.invite,
  'operator archive_group': GROUP_ANSWERS.archive_group,
  'operator remove_member': {
    'With a name': v.strictObject({ ...memberFields, ...resultOf('operator_remove_member').entries }),
    'With `--from`': UNFOLLOW_ANSWER,
  },
  'operator forget': v.strictObject({ ...computerFields, ...resultOf('operator_forget').entries }),
  'operator logo': v.strictObject({ has_logo: v.boolean() }),
  'operator revoke_link': v.strictObject({ link_id: v.string() }),
};
