// Writes each list item's label into its paragraph (ECMA-376 part 1, §17.9). docx-preview's CSS counters miss restarts
// and continuations.
import type { Omissions } from '../formats/omissions.ts';
import { decodeSymbols, fontOf, PRIVATE_SYMBOLS } from './docx-text.ts';
import {
  attributeOf,
  byAttribute,
  childAt,
  isOn,
  type MaybeElement,
  makeElement,
  makeText,
  queryAll,
  type Styles,
  styleChainOf,
  valueAt,
} from './docx-xml.ts';

const DEPTHS = [0, 1, 2, 3, 4, 5, 6, 7, 8];
/** A label is repeated for each item, and letters grow with the number. */
const LABEL_LENGTH_MAX = 100;
const SPELLED_MAX = 3_999;
const LATIN = 'abcdefghijklmnopqrstuvwxyz';
const CYRILLIC = 'абвгдежзиклмнопрстуфхцчшщыэюя';
const ROMAN = Object.entries({
  m: 1000,
  cm: 900,
  d: 500,
  cd: 400,
  c: 100,
  xc: 90,
  l: 50,
  xl: 40,
  x: 10,
  ix: 9,
  v: 5,
  iv: 4,
  i: 1,
});

interface List {
  readonly levels: readonly MaybeElement[];
  /** The last number at each depth. Lists with one abstract definition continue each other, so they share it. */
  readonly counters: (number | undefined)[];
  readonly starts: readonly number[];
  /** The depths at which this list's first item begins anew. */
  readonly restarts: Set<number>;
}

export function labelLists(root: Element, numbering: MaybeElement, styles: Styles, omissions: Omissions): void {
  const lists = listsOf(numbering, styles);
  for (const paragraph of queryAll(root, 'p')) {
    const chain = styleChainOf(styles, valueAt(paragraph, 'pPr', 'pStyle'));
    const inherited = (name: string) =>
      [paragraph, ...chain].map((owner) => valueAt(owner, 'pPr', 'numPr', name)).find(Boolean);
    const list = lists.get(inherited('numId'));
    const runProperties = childAt(paragraph, 'pPr', 'rPr');
    const isHidden = isOn(childAt(runProperties, 'vanish')) && !childAt(runProperties, 'specVanish');
    const isSectionBreak = childAt(paragraph, 'pPr', 'sectPr') && !paragraph.querySelector('r');
    if (!list || isSectionBreak) continue;

    const linked = list.levels.findIndex((level) => chain.includes(styles.get(valueAt(level, 'pStyle'))!));
    const depth = Number(inherited('ilvl') ?? Math.max(linked, 0));
    if (!list.levels[depth]) continue;

    // An item whose deletion is proposed takes no number from the others.
    const isDeleted = childAt(runProperties, 'del');
    const counted = isDeleted ? { ...list, counters: [...list.counters], restarts: new Set(list.restarts) } : list;
    advance(counted, depth);
    if (isHidden) continue;

    const run = makeElement('r', [
      ...(runProperties ? [runProperties.cloneNode(true)] : []),
      makeText(labelOf(counted, depth, omissions)),
    ]);
    childAt(run, 'rPr', 'vanish')?.remove();
    paragraph.prepend(isDeleted ? makeElement('del', [run]) : run);
  }
}

function listsOf(numbering: MaybeElement, styles: Styles): Map<string | undefined, List> {
  const definitions = byAttribute(queryAll(numbering, 'abstractNum'), 'abstractNumId');
  const instances = byAttribute(queryAll(numbering, 'num'), 'numId');
  const definitionOf = (id: string | undefined) => definitions.get(valueAt(instances.get(id), 'abstractNumId'));

  const counters = new Map<MaybeElement, List['counters']>();
  const lists = new Map<string | undefined, List>();
  for (const [id, instance] of instances) {
    const style = styles.get(valueAt(definitionOf(id), 'numStyleLink'));
    const definition = definitionOf(valueAt(style, 'pPr', 'numPr', 'numId') ?? id);
    const byDepth = (elements: Element[]) =>
      DEPTHS.map((depth) => elements.find((element) => attributeOf(element, 'ilvl') === `${depth}`));
    const overrides = byDepth(queryAll(instance, 'lvlOverride'));
    const levels = byDepth(queryAll(definition, 'lvl')).map(
      (level, depth) => childAt(overrides[depth], 'lvl') ?? level,
    );
    const overridden = overrides.map((override) => valueAt(override, 'startOverride'));

    if (!counters.has(definition)) counters.set(definition, []);
    lists.set(id, {
      levels,
      counters: counters.get(definition)!,
      starts: levels.map(
        (level, depth) => Number.parseInt(overridden[depth] ?? valueAt(level, 'start') ?? '', 10) || 0,
      ),
      restarts: new Set(DEPTHS.filter((depth) => overridden[depth])),
    });
  }
  return lists;
}

function advance({ levels, counters, starts, restarts }: List, depth: number): void {
  if (restarts.delete(depth)) counters[depth] = undefined;
  for (const at of DEPTHS) {
    if (at < depth) counters[at] ??= starts[at];
    else if (at === depth) counters[at] = (counters[at] ?? starts[at]! - 1) + 1;
    else if (depth < Number(valueAt(levels[at], 'lvlRestart') ?? at)) counters[at] = undefined;
  }
}

function labelOf({ levels, counters, starts }: List, depth: number, omissions: Omissions): string {
  const level = levels[depth];
  const pattern = (valueAt(level, 'lvlText') ?? '').slice(0, LABEL_LENGTH_MAX);
  const gap = pattern === '' || valueAt(level, 'suff') === 'nothing' ? '' : '\u2002';
  if (valueAt(level, 'numFmt') === 'bullet')
    return decodeSymbols(pattern, fontOf(level)).replaceAll(PRIVATE_SYMBOLS, '•') + gap;
  const label = pattern.replaceAll(/%([1-9])/g, (_, digit: string) => {
    const at = Number(digit) - 1;
    const format = valueAt(levels[at], 'numFmt') ?? 'decimal';
    const isLegal = isOn(childAt(level, 'isLgl')) && format !== 'decimalZero';
    return numeralOf(counters[at] ?? starts[at]!, isLegal ? 'decimal' : format, omissions);
  });
  return label.slice(0, LABEL_LENGTH_MAX) + gap;
}

/** Formats a list number, in digits if the format is unknown. */
export function numeralOf(number: number, format: string, omissions: Omissions): string {
  if (format === 'none' || format === 'bullet') return '';
  if (format === 'decimalZero') return String(number).padStart(2, '0');
  if (format.startsWith('decimal') || number < 1 || number > SPELLED_MAX) return String(number);
  const cased = (text: string): string => (/upper/i.test(format) ? text.toUpperCase() : text);
  const lettered = (signs: string): string =>
    cased(signs.charAt((number - 1) % signs.length).repeat(Math.ceil(number / signs.length)));
  if (format.endsWith('Roman')) return cased(romanOf(number));
  if (format.endsWith('Letter')) return lettered(LATIN);
  if (format.startsWith('russian')) return lettered(CYRILLIC);
  if (format === 'chicago') return lettered('*†‡§');
  omissions.add('list number format');
  return String(number);
}

function romanOf(number: number): string {
  const largest = ROMAN.find(([, value]) => value <= number);
  return largest ? largest[0] + romanOf(number - largest[1]) : '';
}
