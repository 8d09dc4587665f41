// A daemon as the page sees it, played by a test: ann is logged in and owns the group lab.
import type { EntryRow } from '../../../codec/control/browse-api.ts';
import type { ControlApi } from '../../../codec/control/control-api.ts';
import { PageSelector, pathMatcherOf, sortKeyOf } from '../../../codec/entry-order.ts';
import { MtError } from '../../../codec/errors.ts';
import type { Handlers, Result } from '../../../codec/wire/rpc.ts';

export type File = Result<ControlApi, 'list_files'>['files'][number];

export const STATUS: Result<ControlApi, 'status'> = {
  version: '0',
  pid: 1,
  uptime_ms: 1,
  data_dir: '/data',
  socket: '/socket',
  address: '127.0.0.1:18000',
  fingerprint: 'a',
  user_id: 'ann',
  tracker: { address: '127.0.0.1:5353', connected: true, leader: 1, outbox: 0, error: null },
  other_addresses: [],
  listening: '127.0.0.1:18000',
  can_move: false,
  requests: 0,
  shares: 0,
  singles: { shares: 0, outdated: 0 },
  downloads: { downloading: 0, complete: 0, failed: 0, paused: 0 },
  upload_rate: 0,
  download_rate: 0,
  bytes_uploaded: 0,
  bytes_downloaded: 0,
};

export function file(file_name: string, more: Partial<File> = {}): File {
  const sha1 = 'da39a3ee5e6b4b0d3255bfef95601890afd80709';
  return { file_name, size: 1_000, sha1, piece_count: 1, seeders: 1, copies: 1, version: 1, ...more };
}

function entryOf({ file_name, size, sha1, publisher, path }: File): EntryRow {
  const facts = { version: 1, publisher: publisher ?? 'ann', sha1, piece_count: 1, copies: 1, seeders: 1 };
  const local = { state: path ? 'here' : 'remote', note: null, local_path: path ?? null } as const;
  return { path: file_name, kind: 'file', size, changed_at: null, editor: null, file: facts, ...local };
}

export function annsDaemon(files: readonly File[]): Partial<Handlers<ControlApi>> {
  return {
    status: () => STATUS,
    show_downloads: () => ({ downloads: [] }),
    list_groups: () => ({ groups: [{ group_id: 'lab', owner: 'ann', members: 2, standing: 'owner' }] }),
    list_entries: (query) => {
      const selector = new PageSelector<EntryRow>(query);
      const matches = pathMatcherOf(query);
      const found = files.map(entryOf).filter(({ path }) => matches(path));
      for (const entry of found) selector.add(sortKeyOf(entry, query.order), entry);
      const { items, lastKey, hasMore } = selector.page();
      return { entries: items, total: found.length, next: hasMore ? lastKey : null, is_offline: false };
    },
    show_folder: () => {
      throw new MtError('NO_SUCH_SHARE', 'No folder syncs with lab');
    },
    list_locks: () => ({ locks: [] }),
    list_snapshots: () => ({ snapshots: [] }),
    list_seeders: () => ({ seeders: [] }),
    list_versions: () => ({ versions: [] }),
    list_members: () => ({ members: [{ user_id: 'ann', owner: true, online: true }] }),
    list_requests: () => ({ requests: [] }),
    list_invitations: () => ({ invitations: [] }),
    show_shares: () => ({ shares: [] }),
  };
}
