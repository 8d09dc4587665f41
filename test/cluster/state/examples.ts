// One command of every type, in an order in which most of them succeed: for round trips and for the golden file.
import type { Command, CommandType, Payloads } from '../../../cluster/state/log/types.ts';
import { contentOf, fingerprintOf, passwordOf, START_MS, tokenOf } from './world.ts';

const CLIENT = tokenOf('client');
const SESSION = tokenOf('session');
const FINGERPRINT = fingerprintOf('daemon');
const ADDRESS = { host: '192.0.2.7', port: 18_000 };
const G = { group_id: 'group-1' };
const F = { ...G, file_name: 'Größe 1.bin' };
const INVITATION = '0123456789ab';
const content = contentOf('golden');
const { manifest_hash } = content;

const PAYLOADS: Payloads = {
  register_client: { client_id: CLIENT },
  create_user: { user_id: 'alice', password: passwordOf('golden') },
  login_failed: { user_id: 'alice', remote: '192.0.2.9' },
  login: { user_id: 'alice', password_version: 2, session: SESSION, address: ADDRESS, remote: '192.0.2.7' },
  resume: { address: { host: '2001:db8::1', port: 1 } },
  create_group: G,
  join_group: G,
  accept_request: { ...G, user_id: 'bob' },
  reject_request: { ...G, user_id: 'bob' },
  transfer_ownership: { ...G, user_id: 'bob' },
  remove_member: { ...G, user_id: 'bob' },
  share_file: { ...F, ...content },
  begin_download: { ...F, manifest_hash },
  record_share: { ...F, manifest_hash },
  stop_share: F,
  remove_file: F,
  change_publisher: { ...F, user_id: 'bob' },
  replace_file: { ...F, ...content, replaces: contentOf('before').manifest_hash },
  restore_file: { ...F, version: 1 },
  drop_copy: { ...F, manifest_hash },
  remove_version: { ...F, manifest_hash },
  keep_group: G,
  unkeep_group: G,
  give_up_copy: { ...F, manifest_hash, others: 2 },
  change_password: { password_version: 2, password: passwordOf('newer') },
  leave_group: G,
  expire: { sessions: [{ session: SESSION, epoch: 5 }] },
  set_limits: { groups_per_user: 10, files_per_user: 20 },
  upgrade: { version: 1 },
  revoke_session: { target: tokenOf('another session') },
  logout: {},
  invite: { invitation_id: INVITATION, secret_hash: manifest_hash, group_id: 'group-1', uses: 3, life_ms: 86_400_000 },
  join: {
    invitation_id: INVITATION,
    secret_hash: manifest_hash,
    user_id: 'carol',
    password: passwordOf('golden'),
    password_version: 0,
    session: tokenOf('a third session'),
    address: ADDRESS,
    remote: '192.0.2.7',
  },
  accept_invitation: { invitation_id: INVITATION, secret_hash: manifest_hash },
  revoke_invitation: { invitation_id: INVITATION },
  reset_password: { user_id: 'alice', password: passwordOf('newest') },
  remove_group: G,
  remove_user: { user_id: 'alice' },
  allow_edits: { ...G, everyone: true },
  change_role: { ...G, user_id: 'bob', role: 'reader' },
  lock: { ...G, path: 'a/Größe', life_ms: 1000, automatic: false },
  unlock: { ...G, path: 'a/Größe', force: true, automatic: false },
  create_snapshot: { ...G, name: 'v1' },
  remove_snapshot: { ...G, name: 'v1' },
  revert: { ...G, reverts: [{ path: 'a/b', expect: 0, revision: 4, from: { path: 'c', expect: 5 } }] },
  change_ignore_rules: { ...G, add: ['*.o', '!keep.o'], remove: ['build/'] },
  commit: {
    ...G,
    created_at: START_MS,
    folder: { id: tokenOf('folder'), mode: 'two-way', name: 'laptop', previous: 1, next: 2, applied: 3 },
    steps: [
      { op: 'put', path: 'a/Größe', expect: 0, mtime_ms: START_MS, executable: true, ...content },
      { op: 'touch', path: 'b', expect: 4, mtime_ms: START_MS, executable: false },
      { op: 'mkdir', path: 'c', expect: 0 },
      { op: 'link', path: 'd', expect: 0, target: 'a/Größe' },
      { op: 'move', path: 'e', expect: 5, to: 'f' },
      { op: 'remove', path: 'g', expect: 6 },
    ],
    hold: [manifest_hash],
    release: [contentOf('before').manifest_hash],
    evict: [{ hash: manifest_hash, others: 2 }],
  },
  make_admin: { ...G, user_id: 'bob' },
  remove_directory: { ...G, path: 'a' },
  purge: { ...G, path: 'a/Größe', from: null },
  name_computer: { name: 'laptop' },
  retire_computer: { ...G, user_id: 'bob', fingerprint: FINGERPRINT },
  set_gateway_url: { url: 'https://files.example.org' },
  allow_links: { ...G, allow: 'admins' },
  create_link: {
    ...{ ...G, path: 'a', mode: 'upload', life_ms: 86_400_000, files_max: 10, bytes_max: 1_000_000 },
    ...{ secret_hash: manifest_hash, fingerprint: fingerprintOf('link'), password: passwordOf('link') },
  },
  unlock_failed: { link_id: INVITATION, remote: '192.0.2.7', visitor: '198.51.100.1' },
  link_upload: { secret_hash: manifest_hash, name: 'Größe.txt', address: ADDRESS, ...content },
  revoke_link: { ...G, link_id: INVITATION },
  edit_tree: { ...G, path: 'a', to: 'b' },
  upload: {
    ...{ ...G, path: 'a/b', expect: 0, mtime_ms: START_MS, ...content },
    holder: { fingerprint: fingerprintOf('gateway'), address: ADDRESS },
  },
  resume_spools: { address: ADDRESS },
  release_spooled: {
    ...{ ...G, user_id: 'alice', release: [], hold: [], evict: [{ hash: manifest_hash, others: 1, by: [0] }] },
    proof: { asked_at: 7, confirmers: [FINGERPRINT] },
  },
  end_spool: { user_id: 'alice' },
  reports: {
    reports: [
      {
        ...{ client_id: CLIENT, seq: 2, acked: 1, fingerprint: FINGERPRINT, session: SESSION },
        commit: {
          ...{ ...G, created_at: START_MS, steps: [], hold: [manifest_hash], release: [], evict: [] },
          folder: { id: tokenOf('folder'), mode: 'two-way', name: 'laptop', previous: 1, next: 2, applied: 3 },
        },
      },
    ],
  },
  resume_link: { ...G, link_id: INVITATION, entry: 3 },
  suspend_links: {},
  create_app_password: {
    ...{ ...G, path: 'a', write: true, name: 'phone', life_ms: null },
    ...{ secret_hash: manifest_hash, fingerprint: fingerprintOf('app') },
  },
  app_edit: {
    secret_hash: manifest_hash,
    edit: { op: 'move', path: 'b', expect: manifest_hash, to: 'c', to_expect: 'nothing' },
  },
  app_upload: {
    ...{ secret_hash: manifest_hash, directory: 3, name: 'Größe.txt', expect: 'anything', mtime_ms: START_MS },
    ...{ holder: { fingerprint: fingerprintOf('gateway'), address: ADDRESS }, ...content },
  },
  retire_key: { fingerprint: 'ab'.repeat(32) },
  add_user: { user_id: 'zoe', password: passwordOf('first') },
  add_member: { ...G, user_id: 'bob', role: 'reader' },
  grant_membership: { ...G, user_id: 'bob', role: 'admin' },
  set_display_name: { of: { kind: 'user', id: 'alice' }, display_name: 'Alice Müller' },
  assign_display_name: { of: { kind: 'server' }, display_name: 'Müller & Söhne' },
  store_code: { invitation_id: INVITATION, secret_hash: manifest_hash, life_ms: 3_600_000, beside: FINGERPRINT },
  admit_group: G,
  store_group: { ...G, on: false, force: true },
  store_login: { invitation_id: INVITATION, secret_hash: manifest_hash, session: tokenOf('store'), address: ADDRESS },
  retire_store: { force: true },
  second_factor_on: {
    password_version: 2,
    secret: content.sha1,
    step: 56_666_666,
    recovery_hashes: Array.from({ length: 10 }, () => manifest_hash),
    code: { kind: 'app', version: 3, match: 56_666_666 },
  },
  second_factor_off: { password_version: 2, code: { kind: 'recovery', version: 3, match: null } },
  create_login_code: { id: INVITATION, secret_hash: manifest_hash },
  issue_login_code: { user_id: 'zoe', login_code: { id: '1123456789ab', secret_hash: manifest_hash } },
  reset_second_factor: { user_id: 'zoe', login_code: { id: '2123456789ab', secret_hash: manifest_hash } },
  set_operator: { user_id: 'alice', on: true },
  suspend_user: { user_id: 'zoe' },
  resume_user: { user_id: 'zoe' },
  operator_confirm: { code: { kind: 'app', version: 3, match: 56_666_667 } },
  operator_suspend: { user_id: 'zoe' },
  operator_forget: { user_id: 'zoe', fingerprint: FINGERPRINT, stolen: true },
  operator_revoke_link: { link_id: INVITATION },
  operator_remove_member: { ...G, user_id: 'zoe', yes: false },
  operator_add_member: { ...G, user_id: 'zoe', role: 'owner' },
  operator_invite: { ...G, invitation_id: INVITATION, secret_hash: manifest_hash, uses: 1, life_ms: 1_000 },
  operator_store: G,
  operator_resume: { user_id: 'zoe', login_code: { id: '3123456789ab', secret_hash: manifest_hash } },
  operator_reset_password: {
    user_id: 'zoe',
    password: passwordOf('drawn'),
    is_drawn: true,
    login_code: { id: '4123456789ab', secret_hash: manifest_hash },
  },
  operator_reset_second_factor: { user_id: 'zoe', login_code: { id: '5123456789ab', secret_hash: manifest_hash } },
  operator_remove: { user_id: 'zoe', successor: 'alice', yes: true },
  report_downloads: {
    downloads: [
      {
        credential: { kind: 'link', link_id: '0123456789ab' },
        group_id: 'lab',
        path: 'a',
        address: '192.0.2.1',
        count: 1,
      },
    ],
  },
  extend_link: { ...G, link_id: INVITATION, life_ms: 1_000 },
};

const CLUSTER: readonly CommandType[] = [
  'reports',
  'store_code',
  'admit_group',
  'retire_store',
  'expire',
  'set_limits',
  'set_gateway_url',
  'suspend_links',
  'retire_key',
  'upgrade',
  'reset_password',
  'add_user',
  'set_operator',
  'suspend_user',
  'resume_user',
  'issue_login_code',
  'reset_second_factor',
  'grant_membership',
  'assign_display_name',
  'remove_group',
  'remove_user',
];
const WITHOUT_SESSION: readonly CommandType[] = [
  'report_downloads',
  'register_client',
  'create_user',
  'login',
  'login_failed',
  'join',
  'store_login',
];

export const EXAMPLES = Object.fromEntries(
  Object.entries(PAYLOADS).map(([name, payload], i) => {
    const type = name as CommandType;
    const cluster = CLUSTER.includes(type);
    const clientless = cluster || type === 'register_client';
    const command = {
      type,
      clientId: clientless ? null : CLIENT,
      seq: clientless ? 0 : i,
      acked: clientless ? 0 : Math.max(0, i - 2),
      actor: {
        fingerprint: cluster ? null : FINGERPRINT,
        session: cluster || WITHOUT_SESSION.includes(type) ? null : SESSION,
      },
      at: START_MS + i * 1000,
      payload,
    };
    return [type, command as Command];
  }),
) as { readonly [T in CommandType]: Extract<Command, { readonly type: T }> };
