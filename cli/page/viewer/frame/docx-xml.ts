// Reads and creates WordprocessingML elements. Like docx-preview, it matches elements by local name.
import { isTrue } from '../formats/office-package.ts';

const WORD = 'http://schemas.openxmlformats.org/wordprocessingml/2006/main';
/** The longest chain of base styles that is followed, because styles can form a cycle. */
const STYLE_DEPTH_MAX = 16;

export type MaybeElement = Element | null | undefined;
/** A document's styles, by id. */
export type Styles = ReadonlyMap<string | undefined, Element>;

export function queryAll(root: MaybeElement, selector: string): Element[] {
  return [...(root?.querySelectorAll(selector) ?? [])];
}

/** Follows a path of local names, taking the first matching child at each level. */
export function childAt(parent: MaybeElement, ...path: readonly string[]): MaybeElement {
  let found = parent;
  for (const name of path) {
    found = found?.firstElementChild;
    while (found && found.localName !== name) found = found.nextElementSibling;
  }
  return found;
}

/** Returns an attribute's value by local name, in any namespace. */
export function attributeOf(element: MaybeElement, name: string): string | undefined {
  return [...(element?.attributes ?? [])].find(({ localName }) => localName === name)?.value;
}

/** Returns the `val` attribute of the descendant at `path`. */
export function valueAt(parent: MaybeElement, ...path: readonly string[]): string | undefined {
  return attributeOf(childAt(parent, ...path), 'val');
}

/** Reports whether a boolean property is on. A property without a value is on. */
export function isOn(property: MaybeElement): boolean {
  return !!property && isTrue(valueAt(property) ?? '1');
}

/** Indexes elements by the value of one attribute. */
export function byAttribute(elements: readonly Element[], name: string): Map<string | undefined, Element> {
  return new Map(elements.map((element) => [attributeOf(element, name) ?? '', element]));
}

/** Returns a style, followed by the styles that it is based on. */
export function styleChainOf(styles: Styles, id: string | undefined): Element[] {
  const chain: Element[] = [];
  for (
    let style = styles.get(id);
    style && chain.length < STYLE_DEPTH_MAX;
    style = styles.get(valueAt(style, 'basedOn'))
  )
    chain.push(style);
  return chain;
}

/** Creates an element in the WordprocessingML namespace. */
export function makeElement(
  name: string,
  children: Iterable<Node | string> = [],
  attributes: Record<string, string> = {},
): Element {
  const element = document.createElementNS(WORD, `w:${name}`);
  for (const [key, value] of Object.entries(attributes)) element.setAttributeNS(WORD, `w:${key}`, value);
  for (const child of [...children]) element.append(child);
  return element;
}

/** Creates a WordprocessingML text element, `w:t`. */
export function makeText(text: string): Element {
  return makeElement('t', [text]);
}

/** Creates a thin grey WordprocessingML border for one side. */
export function makeBorder(side: string): Element {
  return makeElement(side, [], { val: 'single', sz: '4', color: '999999' });
}

/** Replaces an element by the children of `content`. */
export function unwrap(element: Element, content: MaybeElement = element): void {
  while (content?.firstChild) element.before(content.firstChild);
  element.remove();
}
