// The words for a stored group that the server cannot serve whole, for the page and the command line.
import type { StoreProblem } from '../../codec/tracker/store-api.ts';

interface StoreProblemText {
  readonly title: string;
  readonly text: string;
}

const ADVICE = 'If that lasts, tell whoever runs the server.';
const TEXTS: Readonly<Record<StoreProblem, StoreProblemText>> = {
  offline: {
    title: 'The server’s copy is offline',
    text: `The store is offline, so it serves no file and stores no change. ${ADVICE}`,
  },
  missing: {
    title: 'The server’s copy is missing',
    text: `The store cannot find its directory, so it serves no file and stores no change. ${ADVICE}`,
  },
  attention: {
    title: 'The server’s copy needs attention',
    text: `The store cannot fetch or save some files. ${ADVICE}`,
  },
  full: {
    title: 'The server has no room',
    text: 'The store has no room for some files, so only members’ computers have them. Tell whoever runs the server.',
  },
  write_back: {
    title: 'The server’s copy does not count',
    text: 'The store is on a write-back mount, which may have files only in its cache. It serves them, but does not count as a copy.',
  },
  behind: {
    title: 'The server lacks some files',
    text: `The store lacks some files. It fetches them while a computer that has them is on. ${ADVICE}`,
  },
};

/** A problem of a later release gets the general words. */
export function describeStoreProblem(problem: StoreProblem): StoreProblemText {
  return Object.hasOwn(TEXTS, problem) ? TEXTS[problem] : TEXTS.attention;
}
