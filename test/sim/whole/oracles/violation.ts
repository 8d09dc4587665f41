/** What the oracles can find. */
export const VIOLATIONS = {
  lost: 'the product destroyed the last copy of a content, and no documented rule allows it',
  vanished: 'a file left the group, although nobody removed it',
  overcounted: 'the trackers count a copy that no disk has',
  'missing-folder': 'the same, where a folder whose disk is gone explains the count',
  uncounted: 'the trackers do not count a copy that was shared or downloaded, and is intact',
  unserved: 'a version has a seeder, and cannot be downloaded',
  leaked: 'a content reached a group or a person that may not have it',
  'wrong-answer': 'a command succeeded, and its result is false',
  diverged: 'a folder or a drive differs from the group, and its status does not say why',
  'internal-error': 'a daemon reported a fault of its own',
} as const;

export interface Violation {
  readonly kind: keyof typeof VIOLATIONS;
  readonly message: string;
}
