// Writes into each run the formatting that changes how its text is read, where docx-preview would lose it.
import {
  attributeOf,
  childAt,
  isOn,
  type MaybeElement,
  makeElement,
  queryAll,
  type Styles,
  styleChainOf,
  valueAt,
} from './docx-xml.ts';

/** The luma, out of 255, up to which a fill is too dark for black text. */
const DARK_LUMA_MAX = 80;

export function resolveEmphasis(root: Element, styles: Styles): void {
  for (const paragraph of queryAll(root, 'p')) {
    const chain = styleChainOf(styles, valueAt(paragraph, 'pPr', 'pStyle'));
    const shadings = [paragraph, ...chain].map((owner) => childAt(owner, 'pPr', 'shd'));
    const fill = [...shadings, childAt(paragraph.closest('tc'), 'tcPr', 'shd')].map(fillOf).find(Boolean);
    for (const run of queryAll(paragraph, 'r')) {
      // An equation has runs of another kind.
      if (run.closest('oMath')) continue;
      const added = lostPropertiesOf([run, ...styleChainOf(styles, valueAt(run, 'rPr', 'rStyle')), ...chain], fill);
      if (added.length === 0) continue;
      if (!childAt(run, 'rPr')) run.prepend(makeElement('rPr'));
      childAt(run, 'rPr')!.append(...added);
    }
  }
}

/**
 * Returns the run properties that docx-preview would lose.
 * @param owners a run, and then its styles.
 * @param fill the colour behind its paragraph.
 */
function lostPropertiesOf(owners: readonly Element[], fill: string | undefined): Element[] {
  const inherited = (name: string): MaybeElement => owners.map((owner) => childAt(owner, 'rPr', name)).find(Boolean);
  const lost: Element[] = [];
  // The library ignores a style's superscript, which turns 10⁶ into 106.
  const position = valueAt(inherited('vertAlign'));
  if (position === 'superscript' || position === 'subscript')
    lost.push(makeElement('vertAlign', [], { val: position }));
  // The library renders only the last decoration, so even "no underline" removes a strikethrough.
  if (isOn(inherited('strike')) || isOn(inherited('dstrike'))) lost.push(makeElement('strike'));
  // The library treats the automatic colour as black on any fill.
  const isAutomatic = (valueAt(inherited('color')) ?? 'auto') === 'auto' && !inherited('highlight');
  const behind = fillOf(inherited('shd')) ?? fill;
  if (isAutomatic && behind && lumaOf(behind) <= DARK_LUMA_MAX) lost.push(makeElement('color', [], { val: 'FFFFFF' }));
  return lost;
}

function fillOf(shading: MaybeElement): string | undefined {
  return attributeOf(shading, 'fill')?.match(/^[\da-f]{6}$/i)?.[0];
}

function lumaOf(hex: string): number {
  const rgb = Number.parseInt(hex, 16);
  return 0.299 * (rgb >> 16) + 0.587 * ((rgb >> 8) & 0xff) + 0.114 * (rgb & 0xff);
}
