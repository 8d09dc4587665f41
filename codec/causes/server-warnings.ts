// The warnings of `mt server`, by code, for pages and notifications. A title names no group and no path, since a lock
// screen may show it.

interface WarningKind {
  readonly title: string;
  /**
   * Advice about a choice that the operator may have made on purpose. It is announced once, and leaves the icon alone.
   */
  readonly isPolicy?: true;
}

const KINDS: Readonly<Record<string, WarningKind>> = {
  HEALTH_UNKNOWN: { title: 'The server’s health is unknown' },
  NOT_RUNNING: { title: 'A program of the server does not run' },
  OFFSITE: { title: 'The off-site copy has failed or is incomplete' },
  OFFSITE_DROPPED: { title: 'A group is no longer in the off-site copy' },
  BACKUP: { title: 'The server’s backup has failed' },
  NOT_STORED: { title: 'The server lacks a group or some of its files' },
  STORED_TWICE: { title: 'The server has a group’s files twice' },
  STORE_LEFTOVER: { title: 'The server has files of a group that it no longer stores' },
  STORE_UNLISTED: { title: 'The server has files that their group has lost' },
  UNDO_CUT_SHORT: { title: 'The server has no room for some earlier versions' },
  HISTORY_FULL: { title: 'A group’s history has reached its quota' },
  LOW_DISK: { title: 'The server’s disk is almost full' },
  FOLDER_FULL: { title: 'The server’s disk is full' },
  CERTIFICATE: { title: 'The server’s certificate needs attention' },
  CERTIFICATE_ENDS: { title: 'The server’s certificate ends soon, or has ended' },
  HTTPS_PORT: { title: 'The server cannot use port 443' },
  ADDRESS_GONE: { title: 'The server has lost its address' },
  ADDRESS_CHANGED: { title: 'The server’s address has changed' },
  OTHER_VERSION: { title: 'The server needs a restart to finish an upgrade' },
  PACKAGES: { title: 'The downloads that the server offers are missing or old' },
  DAMAGED_FILE: { title: 'A file with the server’s settings is damaged' },
  NO_LINGERING: { title: 'The server stops when its user logs out' },
  NO_OPERATOR: { title: 'The server has no operator' },
  OPEN_REGISTRATION: { title: 'Anybody who reaches the server can create an account', isPolicy: true },
  PASSWORD_ONLY: { title: 'The server does not require a second factor', isPolicy: true },
};

/** Returns a warning's title, or a generic title for a code of a later release. */
export function warningTitle(code: string): string {
  return Object.hasOwn(KINDS, code) ? KINDS[code]!.title : 'The server needs attention';
}

/** Reports whether a server warning only advises a policy, and is not a fault. */
export function isPolicyAdvice(code: string): boolean {
  return Object.hasOwn(KINDS, code) && KINDS[code]!.isPolicy === true;
}
