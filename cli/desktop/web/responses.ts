// The types of what the page's server reports about this computer, besides the daemon's results
// (codec/control/control-api.ts).

/** What the page's server reports about the local installation. */
export interface Computer {
  readonly version: string;
  readonly home: string;
  /** Where downloads go unless another place is chosen. */
  readonly downloads: string;
  /** A daemon has run here, so if none responds, it has stopped. */
  readonly is_set_up: boolean;
}

/** A file or directory in a listing of the local disk. */
export interface FolderEntry {
  readonly name: string;
  readonly path: string;
  readonly is_folder: boolean;
  /** Bytes; null for folders. */
  readonly size: number | null;
}

/** A listing of a directory on the local disk. */
export interface Folder {
  readonly path: string;
  readonly parent: string | null;
  readonly entries: readonly FolderEntry[];
  /** The number of entries beyond the limit. */
  readonly more: number;
  /** Whether the entries are filtered by the requested path's last component, as a prefix. */
  readonly is_part: boolean;
}

export interface FolderSize {
  readonly files: number;
  readonly bytes: number;
  /** False: there are too many to count. */
  readonly is_all: boolean;
}

/** Whether the daemon starts when the user logs in to the computer. */
export interface AtLogin {
  readonly is_on: boolean;
  /** `mt server` starts at login, and starts this daemon. */
  readonly is_by_server: boolean;
  /** Why the last change will not have its effect. */
  readonly warning: string | null;
}

/** The drive that stays mounted in the background. */
export interface Drive {
  /** Where it is, or would be. */
  readonly path: string;
  readonly state: 'off' | 'mounted' | 'starting' | 'failed' | 'stopped';
  /** Why it cannot be mounted, or why a recent read has failed. */
  readonly problem: string | null;
  /** The system's client refuses files over 50 MB. */
  readonly has_size_limit: boolean;
  /** A group can be made writable in it. */
  readonly can_save: boolean;
  /** Why it will not be mounted at the next login. */
  readonly warning: string | null;
}

/** A newer release, and where to download it. */
export interface Update {
  readonly version: string;
  readonly url: string;
}
