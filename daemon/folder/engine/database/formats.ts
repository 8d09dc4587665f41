// The JSON keys in a folder's database: on the left a TypeScript field, on the right its stored key.
// A released key never changes. Queries and migrations name the stored keys too.

import { dictionaryOf, storedFormat, verbatim } from '../../../../codec/stored-format.ts';
import type { Local, LostEntry, Marks, Problem, Remote, UnappliedGitignore } from '../../core/entries.ts';
import { SELECTION_FORMAT } from '../../rules/settings-format.ts';
import type { Effect, Progress } from './progress.ts';

const LOCAL_FORMAT = storedFormat<Local>({
  kind: 'kind',
  content: 'content',
  inode: 'inode',
  size: 'size',
  mtime: 'mtime',
  ctime: 'ctime',
  executable: 'executable',
  note: 'note',
  birth: 'birth',
});

const REMOTE_FORMAT = storedFormat<Remote>({
  kind: 'kind',
  content: 'content',
  revision: 'revision',
  id: 'id',
  began: 'began',
  fallbackTo: 'fallbackTo',
  version: 'version',
  size: 'size',
  mtimeMs: 'mtimeMs',
  executable: 'executable',
  publisher: 'publisher',
});

const LOST_FORMAT = storedFormat<LostEntry>({
  kind: 'kind',
  content: 'content',
  publisher: 'publisher',
  began: 'began',
  above: 'above',
});

const UNAPPLIED_FORMAT = storedFormat<UnappliedGitignore>({ flaw: 'flaw' });

const EFFECT_FORMAT = storedFormat<Effect>({
  path: 'path',
  base: ['base', storedFormat({ local: ['local', LOCAL_FORMAT], remote: ['remote', REMOTE_FORMAT] })],
  isNewVersion: 'isNewVersion',
  from: 'from',
  parents: ['parents', storedFormat({ path: 'path', local: ['local', LOCAL_FORMAT] })],
});

/** The stored JSON keys of a row's `Problem`. */
export const PROBLEM_FORMAT = storedFormat<Problem>({
  code: 'code',
  message: 'message',
  cause: 'cause',
  args: ['args', verbatim()],
  retry: 'retry',
});

/** The stored JSON keys of a row's `Marks`. */
export const MARKS_FORMAT = storedFormat<Marks>({
  spelling: 'spelling',
  unverified: 'unverified',
  queried: 'asked',
  wasMissing: 'wasMissing',
  placed: 'placed',
  preexisting: 'preexisting',
  listedAtMs: 'listedAtMs',
  lost: ['lost', LOST_FORMAT],
  wasIn: 'wasIn',
  revived: 'revived',
  reverted: 'reverted',
  fallbackFor: 'fallbackFor',
  bornTogether: 'bornTogether',
  outdated: 'outdated',
  incoming: ['incoming', REMOTE_FORMAT],
  formerIncoming: ['formerIncoming', storedFormat({ remote: ['remote', REMOTE_FORMAT], listedAtMs: 'listedAtMs' })],
  staged: ['staged', LOCAL_FORMAT],
  interrupted: 'interrupted',
  unshared: 'unshared',
  unmovable: 'unmovable',
  corrupt: 'corrupt',
  stopped: 'stopped',
  withheld: 'withheld',
  deselected: 'deselected',
  removed: 'removed',
  confirmed: 'confirmed',
  unapplied: ['unapplied', UNAPPLIED_FORMAT],
  purge: [
    'purge',
    storedFormat({ content: 'content', seenAtMs: 'seenAtMs', waits: 'waits', isPart: 'isPart', isGuess: 'isGuess' }),
  ],
  replacedWhileOpen: 'replacedWhileOpen',
  movedTo: 'movedTo',
  isMoveConfirmed: 'isMoveConfirmed',
  unpacked: 'unpacked',
  pendingPart: 'owed',
  rule: 'rule',
});

/** The stored JSON keys of a folder's `Progress`. */
export const PROGRESS_FORMAT = storedFormat<Progress>({
  generation: 'generation',
  root: 'root',
  isRootNew: 'isRootNew',
  firstScan: 'firstScan',
  isFirstScanPending: 'isFirstScanOwed',
  rootOrigin: 'rootOrigin',
  isWithdrawn: 'isWithdrawn',
  epoch: 'epoch',
  joined: 'joined',
  reopened: 'reopened',
  resumed: 'resumed',
  absence: 'absence',
  wasReader: 'wasReader',
  revision: 'revision',
  revisionAtMs: 'revisionAtMs',
  cursor: ['cursor', verbatim()],
  isRemoteExact: 'isRemoteExact',
  ownMove: ['ownMove', verbatim()],
  settings: ['settings', verbatim()],
  hasOlderLogSettings: 'hasOlderLogSettings',
  locks: ['locks', dictionaryOf(storedFormat({ path: 'path', holder: 'holder' }))],
  purged: 'purged',
  purgeSeenAtMs: 'purgeSeenAtMs',
  isPurgedSinceLoss: 'isPurgedSinceLoss',
  token: 'token',
  intent: ['intent', storedFormat({ next: 'next', effects: ['effects', EFFECT_FORMAT], stopped: 'stopped' })],
  unconfirmedEffects: ['inDoubt', EFFECT_FORMAT],
  applied: 'applied',
  reported: 'reported',
  hasPublished: 'hasPublished',
  isForgotten: 'isForgotten',
  hasStaleClaims: 'hasStaleClaims',
  isCorrectingClaims: 'isCorrectingClaims',
  replaced: 'replaced',
  diskIdentity: ['diskIdentity', storedFormat({ inodes: 'inodes', births: 'births' })],
  staleIdentities: 'staleIdentities',
  failedFlushes: 'failedFlushes',
  archiveLimitBytes: 'archiveLimitBytes',
  archiveSinceMs: 'archiveSinceMs',
  undoSinceMs: 'undoSinceMs',
  undoCutAtMs: 'undoCutAtMs',
  cleanAfter: 'cleanAfter',
  lostInArchive: ['lostInArchive', dictionaryOf(storedFormat({ path: 'path', isLost: 'isLost' }))],
  selection: ['selection', SELECTION_FORMAT],
  anchors: ['anchors', dictionaryOf(storedFormat({ from: 'from', to: 'to', content: 'content' }))],
  evicting: ['evicting', verbatim()],
  isGuarded: 'isGuarded',
  heldAtMs: 'heldAtMs',
  marksSweptAtMs: 'marksSweptAtMs',
  ruleLists: 'formerRules',
  mayHaveUnapplied: 'hasUsedGitignore',
  keptRules: 'keptRules',
  protected: ['protected', storedFormat({ path: 'path', inode: 'inode', birth: 'birth', bits: 'bits' })],
  documents: [
    'documents',
    storedFormat({
      path: 'path',
      lockFile: 'lockFile',
      stamp: 'stamp',
      lockedAtMs: 'lockedAtMs',
      wasOpen: 'wasOpen',
      isAbandoned: 'isAbandoned',
    }),
  ],
  scrub: [
    'scrub',
    storedFormat({
      beganAtMs: 'beganAtMs',
      previousAtMs: 'previousAtMs',
      after: 'after',
      afterArchived: 'afterArchived',
    }),
  ],
});
