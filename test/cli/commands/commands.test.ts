// Every command: the request that reaches the daemon, the answer in both forms, stdout and stderr apart.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { VERSION } from '../../../cli/client/version.ts';
import { COMMAND_NAMES } from '../../../cli/help/command-table.ts';
import { ControlServer } from '../control-server.ts';
import { mt, mtHere } from '../run-mt.ts';

const SHA1 = 'da39a3ee5e6b4b0d3255bfef95601890afd80709';
const SESSION = '0123456789abcdef0123456789abcdef';
const lab = { group_id: 'lab' };
const labBob = { group_id: 'lab', user_id: 'bob' };
const labFile = { group_id: 'lab', file_name: 'a b.txt' };

const withGroupPath = (row: { file_name: string }) => ({ ...row, group_path: row.file_name });

const groups = [{ group_id: 'lab', owner: 'alice', members: 2, standing: 'member' as const, display_name: 'The Lab' }];
const members = [{ user_id: 'alice', owner: true, online: false, display_name: 'Alice' }];
const desk = {
  computer_id: 'ba9876543210',
  user_id: 'alice',
  name: 'desk',
  online: true,
  last_seen: 1_700_000_000_000,
  status: 'up_to_date',
  logged_in: true,
  this_computer: true,
  kind: 'computer',
  version: VERSION,
} as const;
const computers = [desk, { ...desk, computer_id: '0123456789ab', name: 'laptop', online: false, this_computer: false }];
const invitations = [
  {
    invitation_id: '0123456789ab',
    group_id: 'lab',
    group_ids: ['lab'],
    user_id: 'alice',
    uses_left: 3,
    expires_at: 1_700_000_000_000,
  },
];
const appPassword = {
  computer_id: '00112233aabb',
  user_id: 'alice',
  password: 'the-app-password',
  url: 'https://files.example.org/dav/lab/',
  expires_at: null,
};
const requests = [{ user_id: 'bob', display_name: 'Bob', at: 1_700_000_000_000 }];
const files = [{ file_name: 'a b.txt', size: 2_097_152, sha1: SHA1, piece_count: 32, seeders: 1 }];
const versions = [2, 1].map((version) => ({
  version,
  size: 4_096,
  sha1: SHA1,
  user_id: 'bob',
  at: 1_700_000_000_000,
  seeders: 1,
  copies: 2,
}));
const events = [
  { at: 1_700_000_000_000, type: 'published' as const, user_id: 'alice', file_name: 'a b.txt', version: 1 },
  { at: 1_700_000_001_000, type: 'replaced' as const, user_id: 'bob', file_name: 'a b.txt', version: 2 },
];
const seeders = [{ user_id: 'alice', pieces: 32, complete: true, open: null }];
const sessions = [{ session: SESSION, this_daemon: true, address: '127.0.0.1:18000', online: true, since: 0 }];
const shares = [
  { ...labFile, path: '/tmp/a b.txt', state: 'shared' as const },
  { group_id: 'lab', file_name: 'lost.bin', path: '/tmp/lost.bin', state: 'missing' as const, note: 'put it back' },
];
const scrubbing = {
  rate: 8_388_608,
  interval_ms: 2_592_000_000,
  running: { ...labFile, bytes_done: 50, size: 100 },
  repairing: 1,
  bytes_checked: 4_096,
  pieces_damaged: 2,
  pieces_repaired: 1,
  shares: [{ ...labFile, checked_at: null, damaged_pieces: 2 }],
};
const uploaded = { ...labFile, size: 5, sha1: SHA1, piece_count: 1, new_file: true };
const fetched = {
  ...labFile,
  destination: '/tmp/out/a b.txt',
  size: 5,
  sha1: SHA1,
  state: 'complete' as const,
  warning: null,
};
const failed = [{ file: 'a b.txt', code: 'FILE_EXISTS', message: 'it is taken' }];
const GB = 2 ** 30;
const topFolder = {
  path: '/tmp/Acme',
  ask_above: 2 * 2 ** 30,
  state: 'ok' as const,
  waiting: [
    {
      group_id: 'video',
      size: 3 * 2 ** 30,
      display_name: 'Video',
      cause: 'size' as const,
      added_by: null,
      error: null,
    },
  ],
  arrived: [],
  folders: [],
  notes: [],
  loose: ['notes.txt'],
};
const kept = [
  {
    group_id: 'lab',
    directory: '/srv/lab',
    files: 3,
    bytes: 7 * GB,
    room: 500 * GB,
    used: Math.round(12.3 * GB),
    missing: 1,
    state: 'full' as const,
    reason: 'There is no room for 1 file',
    troubles: [{ file_name: 'what?', message: 'the disk does not take its name' }],
  },
];
const watches = [{ path: '/tmp/out', group_id: 'lab', shared: 3, waiting: 1, failed, problem: null }];
const row = {
  ...labFile,
  state: 'downloading' as const,
  bytes_done: 42,
  size: 100,
  rate: 18.1 * 1024 * 1024,
  peers: 4,
  destination: '/tmp/a b.txt',
  reason: null,
  reason_code: null,
};
const status = {
  version: VERSION,
  pid: 7,
  uptime_ms: 65_000,
  data_dir: '/d',
  socket: '/s',
  address: '127.0.0.1:18000',
  fingerprint: 'f'.repeat(64),
  user_id: 'alice',
  tracker: { address: '127.0.0.1:5353', connected: true, leader: 2, outbox: 0, error: null },
  other_addresses: [],
  listening: '127.0.0.1:18000',
  can_move: false,
  requests: 0,
  shares: 1,
  singles: { shares: 1, outdated: 0 },
  downloads: { downloading: 1, complete: 0, failed: 0, paused: 0 },
  upload_rate: 0,
  download_rate: 0,
  bytes_uploaded: 0,
  bytes_downloaded: 0,
};
const trackers = {
  trackers: [
    {
      number: 1,
      address: '127.0.0.1:5353',
      role: 'leader' as const,
      term: 3,
      last_index: 9,
      commit_index: 9,
      applied_index: 9,
      lag: 0,
      reachable: true,
    },
  ],
  leader: 1,
};

interface Case {
  words: string[];
  method?: string;
  params?: object;
  /** Of these, what is another with --json. */
  inJson?: object;
  json: object;
  /** What stdout shows people. */
  shows: RegExp;
  input?: string;
  /** What people are told besides comes from this method. */
  besides?: string;
  /** What it asks first, for people only. */
  ahead?: string;
}

const CASES: Case[] = [
  {
    words: ['create_user', 'alice', '--password-stdin'],
    input: 'secret\n',
    params: { user_id: 'alice', password: 'secret' },
    json: { user_id: 'alice' },
    shows: /Created user alice/,
  },
  {
    words: ['login', 'alice', 'secret'],
    params: { user_id: 'alice', password: 'secret' },
    json: { user_id: 'alice' },
    shows: /Logged in as alice/,
  },
  { words: ['logout'], ahead: 'list_unpublished', params: {}, json: {}, shows: /Logged out/ },
  { words: ['whoami'], params: {}, json: { user_id: 'alice' }, shows: /^alice\n$/ },
  {
    words: ['change_password', '--password-stdin'],
    input: 'old\nnew\n',
    params: { old_password: 'old', new_password: 'new' },
    besides: 'list_computers',
    json: { still_logged_in: computers.slice(1) },
    shows: /changed\.\n1 other computer stays logged in:\n {2}0123456789ab {2}laptop/,
  },
  {
    words: ['computers', 'lab'],
    method: 'list_computers',
    params: lab,
    json: { computers },
    shows: /0123456789ab +alice +laptop +offline +up to date/,
  },
  { words: ['sessions'], method: 'list_sessions', params: {}, json: { sessions }, shows: /this computer/ },
  {
    words: ['revoke_session', SESSION],
    params: { session: SESSION },
    json: { session: SESSION },
    shows: /Logged out of that.*mt computers --stolen/s,
  },
  { words: ['create_group', 'lab'], params: lab, json: lab, shows: /Created group lab/ },
  { words: ['join_group', 'lab'], params: lab, json: lab, shows: /Asked to join lab/ },
  {
    words: ['leave_group', 'lab', '--yes'],
    params: { ...lab, yes: true },
    json: { ...lab, only_copies: [] },
    shows: /Left lab/,
    ahead: 'list_members',
  },
  { words: ['list_groups'], params: {}, json: { groups }, shows: /lab +alice +2 +member +The Lab/ },
  { words: ['list_members', 'lab'], params: lab, json: { members }, shows: /alice +owner +offline/ },
  {
    words: ['invitations', 'lab'],
    method: 'list_invitations',
    params: lab,
    json: { invitations },
    shows: /0123456789ab +lab +3 +2023-11-1/,
  },
  {
    words: ['revoke_invitation', '0123456789ab'],
    params: { invitation_id: '0123456789ab' },
    json: { invitation_id: '0123456789ab' },
    shows: /has ended/,
  },
  { words: ['list_requests', 'lab'], params: lab, json: { requests }, shows: /bob +2023-11-1/ },
  { words: ['accept_request', 'lab', 'bob'], params: labBob, json: labBob, shows: /bob is now a member of lab/ },
  { words: ['reject_request', 'lab', 'bob'], params: labBob, json: labBob, shows: /Rejected the request of bob/ },
  { words: ['transfer_ownership', 'lab', 'bob'], params: labBob, json: labBob, shows: /bob is now the owner/ },
  {
    words: ['list_files', 'lab'],
    params: { ...lab, in_pages: true, brief: true },
    inJson: { brief: false },
    json: { files: files.map(withGroupPath) },
    shows: /a b\.txt +2\.0 MB +1 +1 +da39/,
  },
  {
    words: ['list_file', 'lab'],
    method: 'list_files',
    params: { ...lab, in_pages: true, brief: true },
    inJson: { brief: false },
    json: { files: files.map(withGroupPath) },
    shows: /a b\.txt/,
  },
  { words: ['ls'], method: 'list_groups', params: {}, json: { groups }, shows: /lab +alice/ },
  {
    words: ['ls', 'lab'],
    method: 'list_files',
    params: { ...lab, in_pages: true, brief: true },
    inJson: { brief: false },
    json: { files: files.map(withGroupPath) },
    shows: /a b\.txt/,
  },
  {
    words: ['list_versions', 'lab', 'a b.txt'],
    params: labFile,
    json: { versions },
    shows: /2 +4\.0 KB +bob .*\n +1 /,
  },
  {
    words: ['restore_file', 'lab', 'a b.txt', '--version', '1'],
    params: { ...labFile, version: 1 },
    json: { ...labFile, version: 3 },
    shows: /it is version 3 in lab now/,
  },
  {
    words: ['history', 'lab', 'a b.txt'],
    params: { ...labFile, after: '0.0', revisions: true },
    inJson: { revisions: undefined },
    json: { events: events.map((event) => ({ ...event, path: 'a b.txt' })), history_since: null },
    shows: /alice published a b\.txt\n.* bob replaced a b\.txt \(version 2\)/,
  },
  { words: ['list_seeders', 'lab', 'a b.txt'], params: labFile, json: { seeders }, shows: /alice +32 +complete/ },
  {
    words: ['upload_file', 'sub/../a b.txt', 'lab'],
    params: { path: '/tmp/a b.txt', group_id: 'lab' },
    json: uploaded,
    shows: /^Shared a b\.txt in lab \(5 B, SHA-1 da39.*\n2 others have it now, so you can close this computer\.\n$/,
    besides: 'wait_for_copies',
  },
  {
    words: ['download_file', 'lab', 'a b.txt', 'out/', '--force', '--peer', 'bob'],
    params: {
      ...labFile,
      destination: '/tmp/out/',
      is_named: true,
      force: true,
      detach: false,
      peer: 'bob',
      umask: process.umask(),
      warns_early: true,
    },
    json: fetched,
    shows: /Fetched \/tmp\/out\/a b\.txt/,
  },
  {
    words: ['get', 'lab', 'a b.txt'],
    method: 'download_file',
    params: {
      ...labFile,
      destination: '/tmp',
      is_named: false,
      force: false,
      detach: false,
      peer: null,
      umask: process.umask(),
      warns_early: true,
    },
    json: fetched,
    shows: /Fetched/,
  },
  {
    words: ['show_downloads'],
    params: {},
    json: { downloads: [{ ...row, path: row.file_name }] },
    shows: /^\[D\] \[lab\] a b\.txt {2}42% 18\.1 MB\/s 4 peers\n$/,
  },
  {
    words: ['pause_download', 'lab', 'a b.txt'],
    params: labFile,
    json: labFile,
    shows: /resume_download lab 'a b.txt'/,
  },
  { words: ['resume_download', 'lab', 'a b.txt'], params: labFile, json: labFile, shows: /continues/ },
  { words: ['cancel_download', 'lab', 'a b.txt'], params: labFile, json: labFile, shows: /Cancelled/ },
  {
    words: ['limits', '--up', '20M', '--down', '0'],
    params: { up: 20_971_520, down: 0 },
    json: { up: 20_971_520, down: 0 },
    shows: /^up {4}20\.0 MB\/s\ndown {2}no limit\n$/,
  },
  { words: ['stop_share', 'lab', 'a b.txt'], params: labFile, json: labFile, shows: /Stopped sharing a b\.txt/ },
  {
    words: ['change_publisher', 'lab', 'a b.txt', 'bob'],
    params: { ...labFile, user_id: 'bob' },
    json: { ...labFile, user_id: 'bob' },
    shows: /bob is now the publisher of a b\.txt in lab/,
  },
  {
    words: ['allow_edits', 'lab', 'everyone'],
    params: { group_id: 'lab', everyone: true },
    json: { group_id: 'lab', who: 'everyone' },
    shows: /edited, renamed and removed by every member of lab/,
  },
  {
    words: ['allow_edits', 'lab'],
    method: 'list_members',
    params: { group_id: 'lab' },
    json: { group_id: 'lab', who: 'publishers' },
    shows: /by its publisher, and the owner and admins of lab/,
  },
  {
    words: ['archive_group', 'lab', '--yes'],
    params: { group_id: 'lab', on: true, force: true },
    json: { group_id: 'lab', archived: true, lacking: [], computers: [] },
    shows: /lab is archived/,
  },
  {
    words: ['store', 'lab'],
    method: 'list_members',
    params: { group_id: 'lab' },
    json: { group_id: 'lab', stored: 'on' },
    shows: /The server stores lab/,
  },
  {
    words: ['list_seeders', 'lab', 'photos/'],
    params: { group_id: 'lab', file_name: 'photos' },
    json: { seeders },
    shows: /alice/,
  },
  {
    words: ['list_seeders', 'lab', 'notes/plan.txt'],
    params: { group_id: 'lab', file_name: 'notes∕plan.txt' },
    json: { seeders },
    shows: /ann|alice|bob/,
  },
  { words: ['remove_file', 'lab', 'a b.txt'], params: labFile, json: labFile, shows: /Removed a b\.txt from lab/ },
  {
    words: ['watch', 'out', 'lab'],
    params: { path: '/tmp/out', group_id: 'lab', subdirectories: true, yes: false },
    json: { path: '/tmp/out', group_id: 'lab', new_watch: true, subdirectories: 12 },
    shows: /Watching \/tmp\/out and its 12 subdirectories for lab/,
  },
  {
    words: ['watch', 'out', 'lab', '--no-subdirectories'],
    params: { path: '/tmp/out', group_id: 'lab', subdirectories: false, yes: false },
    json: { path: '/tmp/out', group_id: 'lab', new_watch: false, subdirectories: null },
    shows: /Already watching \/tmp\/out without its subdirectories for lab/,
  },
  {
    words: ['watch'],
    method: 'list_watches',
    params: {},
    json: { watches },
    shows: /lab +3 +1 +1 +\/tmp\/out\na b\.txt: it is taken/,
  },
  {
    words: ['unwatch', 'out'],
    params: { path: '/tmp/out', group_id: null },
    json: { path: '/tmp/out', group_ids: ['lab'] },
    shows: /Stopped watching out for lab/,
  },
  {
    words: ['keep', 'lab', 'srv', '--room', '500G', '--copies', '2'],
    params: { group_id: 'lab', path: '/tmp/srv', room: 500 * 2 ** 30, copies: 2, yes: false },
    json: { group_id: 'lab', directory: '/tmp/srv', room: 500 * 2 ** 30, copies: 2, versions: 0, new_keep: true },
    shows: /^Keeping lab in \/tmp\/srv, in at most 500\.0 GB\. .*mt show_kept\n$/,
  },
  {
    words: ['unkeep', 'lab', '--yes'],
    params: { group_id: 'lab', yes: true },
    besides: 'list_watches',
    json: { group_id: 'lab', directory: '/tmp/srv', only_copies: [] },
    shows: /no longer kept here.*\/tmp\/srv/,
  },
  {
    words: ['top_folder', '/tmp/Acme', '--ask-above', '2G'],
    method: 'set_top_folder',
    params: { path: '/tmp/Acme', ask_above: 2 * 2 ** 30 },
    json: topFolder,
    shows:
      /appear in \/tmp\/Acme\..*\nVideo \(video\) waits\. It has 3\.0 GB\.\n.*mt sync video.*\n.*not synced: notes\.txt/,
  },
  {
    words: ['show_kept'],
    params: {},
    json: { kept },
    shows: /lab +full +3 +1 +12\.3 of 500\.0 GB +\/srv\/lab\nlab: There is no room for 1 file\.\nlab, what\?: the disk/,
  },
  {
    words: ['show_shares'],
    params: {},
    json: { shares: shares.map(withGroupPath) },
    shows: /a b\.txt +shared +\/tmp\/a b\.txt\n.*\nlost\.bin: put it back\n$/,
  },
  {
    words: ['relocate', 'lab', 'a b.txt', 'sub/../a b.txt'],
    params: { ...labFile, path: '/tmp/a b.txt' },
    json: { ...labFile, path: '/tmp/a b.txt' },
    shows: /a b\.txt is now shared from \/tmp\/a b\.txt/,
  },
  {
    words: ['scrub', 'lab', 'a b.txt'],
    params: labFile,
    json: { ...labFile, pieces: 40, damaged_pieces: 2 },
    shows: /^2 of 40 pieces are damaged/,
  },
  {
    words: ['scrub', '--all'],
    method: 'scrub_status',
    params: { start: true },
    json: scrubbing,
    shows: /checking now +lab a b\.txt, 50%\n[\s\S]*2 pieces damaged, 1 repaired\n[\s\S]*lab +a b\.txt +not yet +2\n$/,
  },
  { words: ['tracker_status'], params: {}, json: trackers, shows: /1 +127\.0\.0\.1:5353 +leader +3 +9/ },
];

const test = suite('mt commands');
let server: ControlServer;

test.before(async () => {
  server = await ControlServer.start({
    whoami: () => ({ user_id: 'alice' }),
    status: () => status,
    set_top_folder: () => topFolder,
    list_sessions: () => ({ sessions }),
    list_computers: () => ({ computers }),
    list_groups: () => ({ groups }),
    list_members: () => ({ members, is_team: true, stored: 'on' }),
    list_requests: () => ({ requests }),
    list_invitations: () => ({ invitations }),
    list_files: () => ({ files }),
    list_versions: () => ({ versions }),
    restore_file: () => ({ version: 3 }),
    history: () => ({ events, cursor: null }),
    list_seeders: () => ({ seeders }),
    upload_file: () => uploaded,
    wait_for_copies: ({ copies }) => ({ copies: copies ?? 2, keepers: 1, kept: 1 }),
    download_file: () => fetched,
    show_downloads: () => ({ downloads: [row] }),
    limits: ({ up, down }) => ({ up: up ?? 0, down: down ?? 0 }),
    watch: ({ path, group_id, subdirectories }) => ({
      path,
      group_id,
      new_watch: subdirectories === true,
      subdirectories: subdirectories ? 12 : null,
    }),
    unwatch: ({ path }) => ({ path, group_ids: ['lab'] }),
    list_watches: () => ({ watches }),
    keep: ({ group_id, path, room, copies, versions = 0 }) => ({
      group_id,
      directory: path,
      room,
      copies,
      versions,
      new_keep: true,
    }),
    unkeep: ({ group_id }) => ({ group_id, directory: '/tmp/srv', only_copies: [] }),
    leave_group: () => ({ only_copies: [] }),
    show_kept: () => ({ kept }),
    show_shares: () => ({ shares }),
    relocate: ({ group_id, file_name, path }) => ({ group_id, file_name, path }),
    scrub: ({ group_id, file_name }) => ({ group_id, file_name, pieces: 40, damaged_pieces: 2 }),
    scrub_status: () => scrubbing,
    tracker_status: () => trackers,
    create_app_password: () => appPassword,
  });
});
test.before.each(() => {
  server.calls.length = 0;
});
test.after(() => server.stop());

for (const { words, method = words[0]!, params, inJson: other, json, shows, input, ahead, besides } of CASES) {
  test(`mt ${words.join(' ')}`, async () => {
    const options = { socket: server.socketPath, cwd: '/tmp' };
    const human = await mt(words, { ...options, input });
    assert.is(human.stderr, '');
    assert.is(human.exit, 0);
    assert.match(human.stdout, shows);
    if (ahead !== undefined) assert.is(server.calls.shift()?.method, ahead);
    if (besides !== undefined) assert.is(server.calls.pop()?.method, besides);
    assert.equal(server.onlyCall, { method, params });
    const hasPassword = /password":"/.test(JSON.stringify(params)) || method === 'operator_reset_password';
    assert.is(server.calls[0]!.params.timeout_ms, hasPassword ? 45_000 : undefined);

    server.calls.length = 0;
    const inJson = [...words, '--json', '--timeout', '2.5'];
    const machine = await (input === undefined ? mtHere(inJson, options) : mt(inJson, { ...options, input }));
    assert.is(machine.stderr, '');
    assert.is(machine.exit, 0);
    assert.equal(JSON.parse(machine.stdout), json);
    assert.is(machine.stdout.trimEnd().includes('\n'), false, 'one document on one line');
    if (method === 'change_password') server.calls.pop();
    if (method === 'logout') server.calls.shift();
    assert.equal(server.onlyCall, { method, params: JSON.parse(JSON.stringify({ ...params, ...other })) });
    assert.is(server.calls[0]!.params.timeout_ms, 2_500);
  });
}

test('every command that asks the daemon has a case here', () => {
  const seen = new Set(CASES.map(({ words }) => words[0]));
  const elsewhere = new Set([
    'shell',
    'completion',
    'app_password',
    'changes',
    'doctor',
    'daemon',
    'web',
    'proxy',
    'invite',
    'add_member',
    'operator',
    'display_name',
    'join',
    'second_factor',
    'login_code',
    'sync',
    'unsync',
    'rewind',
    'snapshot',
    'list_snapshots',
    'remove_snapshot',
    'download_snapshot',
    'cat',
    'pin',
    'free',
    'mount',
    'change_role',
    'remove_member',
    'lock',
    'unlock',
    'list_locks',
    'link',
    'gateway',
    'server',
    'offsite',
    'desktop',
    'purge',
    'wait',
    'ignore',
    'status',
  ]);
  assert.equal(
    COMMAND_NAMES.filter((name) => !seen.has(name) && !elsewhere.has(name)),
    [],
  );
});

test('upload_file --copies reports the number of copies as text and JSON, and refuses 0', async () => {
  const words = ['upload_file', 'a b.txt', 'lab', '--copies', '3'];
  const options = { socket: server.socketPath, cwd: '/tmp' };
  assert.match((await mt(words, options)).stdout, /^Shared .*\n3 others have it now/);
  assert.equal(JSON.parse((await mt([...words, '--json'], options)).stdout), { ...uploaded, copies: 3 });
  assert.is((await mt([...words.slice(0, 4), '0'], options)).exit, 2);
});

test('mt app_password prints the password on stdout only, and an empty --path does not open the group', async () => {
  const words = ['app_password', 'lab', '--write', '--name', ' phone ', '--days', '0.5'];
  const options = { socket: server.socketPath, cwd: '/tmp' };
  const { exit, stdout, stderr } = await mt(words, options);
  assert.is(exit, 0);
  assert.is(stdout, `Address:  ${appPassword.url}\nUser:     alice\nPassword: the-app-password\n`);
  assert.match(stderr, /read and change all of lab[\s\S]*mt computers --forget 00112233aabb/);
  assert.not.match(stderr, appPassword.password);
  assert.equal(server.onlyCall, {
    method: 'create_app_password',
    params: { ...lab, path: '', write: true, name: 'phone', life_ms: 43_200_000 },
  });
  assert.equal(JSON.parse((await mtHere([...words, '--json'], options)).stdout), appPassword);

  server.calls.length = 0;
  assert.match((await mtHere(['app_password', 'lab', '--path', ''], options)).stderr, '--path is empty');
  assert.equal(server.calls, []);
});

test('mt store GROUP off warns if the group has snapshots', async () => {
  let names = ['final'];
  const asked = await ControlServer.start({
    store_group: ({ on }) => ({ stored: on ? 'on' : 'off' }),
    list_members: () => ({ members, everyone_edits: true, is_team: true, stored: 'off' }),
    list_snapshot_names: () => ({ names }),
  });
  const warningOf = async (choice: string) =>
    (await mtHere(['store', 'lab', choice], { socket: asked.socketPath })).stderr;
  try {
    assert.match(await warningOf('off'), /snapshots of lab.*edit.*mt keep lab/s);
    assert.is(await warningOf('on'), '');
    names = [];
    assert.is(await warningOf('off'), '');
  } finally {
    await asked.stop();
  }
});

test('mt relocate reads the first of two words as a share of the implied group, even if it names a group', async () => {
  const asked = await ControlServer.start({
    list_groups: () => ({ groups }),
    show_shares: () => ({ shares: [{ ...lab, file_name: 'photos', path: '/old/photos', state: 'missing' }] }),
    relocate: ({ group_id, file_name = 'found', path }) => ({ group_id, file_name, path }),
  });
  const relocated = async (first: string): Promise<string> => {
    const { stdout } = await mtHere(['relocate', first, '/new', '--json'], { socket: asked.socketPath });
    const { group_id, file_name } = JSON.parse(stdout);
    return `${group_id} ${file_name}`;
  };
  try {
    assert.equal([await relocated('photos'), await relocated('lab')], ['lab photos', 'lab found']);
  } finally {
    await asked.stop();
  }
});

test('in a script, an archive limit needs --yes only if it deletes versions that the store lacks', async () => {
  const limits: unknown[] = [];
  const asked = await ControlServer.start({
    preview_archive: ({ bytes }) => ({
      limit: bytes,
      in_store: { files: 3, size: 2 ** 30 },
      unconfirmed: bytes! < 2 ** 22 ? { files: 1, size: 42 } : { files: 0, size: 0 },
    }),
    limit_archive: ({ bytes }) => {
      limits.push(bytes);
      return {};
    },
  });
  const exitOf = async (...words: string[]) =>
    (await mtHere(['sync', 'lab', '--archive-limit', ...words], { socket: asked.socketPath })).exit;
  try {
    assert.equal([await exitOf('2M'), await exitOf('30', '--yes'), await exitOf('5M')], [9, 0, 0]);
    assert.equal(limits, [30, 5 * 2 ** 20]);
  } finally {
    await asked.stop();
  }
});

test('mt status', async () => {
  assert.match((await mt(['status'], { socket: server.socketPath })).stdout, /leader +tracker 2/);
  const { stdout } = await mtHere(['status', '--json'], { socket: server.socketPath });
  assert.equal(JSON.parse(stdout), { ...status, folders: [], drive: null });
});

test('mt status names up to five files that exist only on this computer, and counts the rest', async () => {
  const named = ['a', 'b', 'c', 'd', 'e', 'f'].map((file_name) => ({ group_id: 'lab', file_name }));
  const statusWith = async (only_here: number, names: number) => {
    const answer = { ...status, only_here, only_here_files: named.slice(0, names) };
    const asked = await ControlServer.start({ status: () => answer });
    try {
      return (await mt(['status'], { socket: asked.socketPath })).stdout;
    } finally {
      await asked.stop();
    }
  };
  assert.match(await statusWith(3, 3), /3 files exist only on this computer: a, b, c\n/);
  assert.match(await statusWith(40, 6), /: a, b, c, d, e and 35 more\. See all: mt show_shares --only-here\n/);
  assert.not.match(await statusWith(40, 0), /only on this/, 'nobody can say');
});

test('--quiet silences confirmations, not answers', async () => {
  const quiet = { socket: server.socketPath };
  const created = await mt(['create_group', 'lab', '--quiet'], quiet);
  assert.equal(
    { exit: created.exit, stdout: created.stdout, stderr: created.stderr },
    { exit: 0, stdout: '', stderr: '' },
  );
  const listed = await mt(['list_groups', '--quiet'], quiet);
  assert.match(listed.stdout, /lab/);
});

test('an empty listing says so on stderr, and nothing on stdout', async () => {
  const empty = await ControlServer.start({ list_groups: () => ({ groups: [] }), whoami: () => ({ user_id: null }) });
  try {
    const listed = await mt(['list_groups'], { socket: empty.socketPath });
    assert.is(listed.stdout, '');
    assert.match(listed.stderr, /create_group/);
    const nobody = await mt(['whoami'], { socket: empty.socketPath });
    assert.equal([nobody.exit, nobody.stdout], [0, '']);
    const json = await mt(['whoami', '--json'], { socket: empty.socketPath });
    assert.equal(JSON.parse(json.stdout), { user_id: null });
  } finally {
    await empty.stop();
  }
});

test('a rewind that gives a file an older version than the requested one fails', async () => {
  const counts = { revision: 5, undo: 9, history_since: null, restored: 1, removed: 0, directories: 0 };
  const rewind = () => ({ ...counts, examples: [], unavailable: [], skipped: [], thinned: ['plan'] });
  const daemon = await ControlServer.start({ rewind });
  try {
    const words = ['rewind', 'lab', '--to', 'r5', '--yes', '--quiet'];
    const { stdout, exit } = await mtHere(words, { socket: daemon.socketPath });
    assert.is(exit, 9);
    assert.match(stdout, /thinned out.*plan/s);
  } finally {
    await daemon.stop();
  }
});

test('a listing longer than any pipe holds arrives whole', async () => {
  const many = Array.from({ length: 40_000 }, (_, index) => ({ ...files[0]!, file_name: `file ${index}` }));
  const large = await ControlServer.start({ list_files: () => ({ files: many }) });
  try {
    const { stdout } = await mt(['list_files', 'lab', '--json'], { socket: large.socketPath });
    assert.is(JSON.parse(stdout).files.length, 40_000);
  } finally {
    await large.stop();
  }
});

test("a newer daemon's unknown fields are left out of a listing, and an unknown kind is shown by name", async () => {
  const row = { ...files[0]!, kind: 'archive', colour: 'red' };
  const newer = await ControlServer.start(
    { list_files: () => ({ files: [row, ...files], sorted_by: 'age' }) },
    '9.9.9',
  );
  try {
    const { stdout, exit } = await mt(['list_files', 'lab'], { socket: newer.socketPath });
    assert.is(exit, 0);
    assert.match(stdout, `${row.file_name} (archive)`);
    const json = await mt(['list_files', 'lab', '--json'], { socket: newer.socketPath });
    assert.equal(JSON.parse(json.stdout), { files: [{ ...files[0]!, kind: 'archive' }, ...files].map(withGroupPath) });
  } finally {
    await newer.stop();
  }
});

test.run();
