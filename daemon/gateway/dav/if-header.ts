// WebDAV's If header (RFC 4918 §10.4): lists of lock tokens and entity tags. It holds if all conditions of any one list
// do.
import { MtError } from '../../../codec/errors.ts';

/** The maximum number of lists. Each may name another resource, which costs a query to the trackers. */
const LISTS_MAX = 32;

interface Condition {
  readonly isNegated: boolean;
  readonly kind: 'token' | 'etag';
  readonly value: string;
}

/** One list of a WebDAV If header, all of whose conditions must hold. */
export interface IfList {
  /** The list's resource tag; null for the request's own resource. */
  readonly address: string | null;
  readonly conditions: Condition[];
}

/** Parses an If header. @throws MtError INVALID_ARGUMENT */
export function parseIf(header: string): IfList[] {
  const invalid = () => new MtError('INVALID_ARGUMENT', `The If header is malformed, or has over ${LISTS_MAX} lists`);
  const lists: IfList[] = [];
  let [address, isOpen, isNegated]: [string | null, boolean, boolean] = [null, false, false];
  for (const [word] of header.matchAll(/<[^<>]*>|\[[^[\]]*\]|not|\S/gi)) {
    const value = word.slice(1, -1);
    if (!isOpen && word === '(') lists.push({ address, conditions: [] });
    else if (!isOpen && /^<./.test(word)) address = value;
    else if (isOpen && /^[<[]./.test(word))
      lists.at(-1)!.conditions.push({ isNegated, kind: word[0] === '<' ? 'token' : 'etag', value });
    else if (!isOpen || isNegated || !/^(not|\))$/i.test(word)) throw invalid();
    isOpen = word === '(' || (isOpen && word !== ')');
    isNegated = /^not$/i.test(word);
  }
  const isWhole = !isOpen && lists.length > 0 && lists.every(({ conditions }) => conditions.length > 0);
  if (!isWhole || lists.length > LISTS_MAX) throw invalid();
  return lists;
}

/** Reports whether all conditions of a list hold. @param state the lock token and entity tag of the list's resource. */
export function isSatisfied(
  { conditions }: IfList,
  state: Readonly<Record<Condition['kind'], string | undefined>>,
): boolean {
  return conditions.every(({ isNegated, kind, value }) => (state[kind] === value) !== isNegated);
}

/** Reports whether an If header names a condition of this kind and, if given, this value. */
export function hasCondition(lists: readonly IfList[], kind: Condition['kind'], value?: string): boolean {
  return lists.some(({ conditions }) =>
    conditions.some((condition) => condition.kind === kind && condition.value === (value ?? condition.value)),
  );
}
