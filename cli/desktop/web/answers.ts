// The types of what the page's server reports about this computer, beside the daemon's answers (codec/control/control-api.ts).
export interface Computer {
  readonly version: string;
  readonly home: string;
  /** Where downloads go unless another place is chosen. */
  readonly downloads: string;
  /** A daemon has run here, so one that does not answer has stopped. */
  readonly is_set_up: boolean;
}

export interface FolderEntry {
  readonly name: string;
  readonly path: string;
  readonly is_folder: boolean;
  /** Bytes; null for folders. */
  readonly size: number | null;
}

export interface Folder {
  readonly path: string;
  readonly parent: string | null;
  readonly entries: readonly FolderEntry[];
  /** Entries beyond the limit. */
  readonly more: number;
  /** Only those whose names begin as the end of the path that was asked for. */
  readonly is_part: boolean;
}

export interface FolderSize {
  readonly files: number;
  readonly bytes: number;
  /** False: there are too many to count. */
  readonly is_all: boolean;
}

export interface AtLogin {
  readonly is_on: boolean;
  /** `mt server` starts at login, and starts this daemon. */
  readonly is_by_server: boolean;
  /** Why the last change will not have its effect. */
  readonly warning: string | null;
}

export interface Update {
  readonly version: string;
  readonly url: string;
}
