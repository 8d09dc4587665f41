// Rewrites the containers that docx-preview drops or misplaces into those that it draws, and names the objects that it
// cannot draw.
import { isTrue } from '../formats/office-package.ts';
import type { Omissions } from '../formats/omissions.ts';
import { numeralOf } from './docx-lists.ts';
import {
  attributeOf,
  byAttribute,
  childAt,
  type MaybeElement,
  makeBorder,
  makeElement,
  makeText,
  queryAll,
  unwrap,
  valueAt,
} from './docx-xml.ts';

/**
 * The elements that are replaced by their content. A hyperlink could navigate the frame, or be `javascript:`, so only
 * its text stays.
 */
const WRAPPERS = 'sdt, sdtContent, fldSimple, customXml, smartTag, dir, bdo, hyperlink';

/** Keeps one form of each newer feature, which Word stores twice: the fallback, unless it is empty. */
export function chooseAlternatives(root: Element): void {
  for (const both of queryAll(root, 'AlternateContent')) {
    const fallback = childAt(both, 'Fallback');
    unwrap(both, fallback?.firstElementChild ? fallback : childAt(both, 'Choice'));
  }
}

/** Numbers the notes, and moves them to the end of the body. docx-preview would count from 1 after each page break. */
export function appendNotes(
  body: Element,
  kind: 'footnote' | 'endnote',
  part: MaybeElement,
  omissions: Omissions,
): void {
  const notes = byAttribute(queryAll(part, kind), 'id');
  const settings = body.querySelector(`${kind}Pr`);
  const format = valueAt(settings, 'numFmt') ?? (kind === 'footnote' ? 'decimal' : 'lowerRoman');
  let number = Number(valueAt(settings, 'numStart')) || 1;
  const references = queryAll(body, `${kind}Reference`);
  if (references.length > 0)
    body.append(makeElement('p', [makeElement('pPr', [makeElement('pBdr', [makeBorder('bottom')])])]));
  // In the body, a picture's id would name another picture.
  for (const picture of queryAll(part, 'blip, imagedata'))
    picture.replaceWith(makeElement(picture.localName, [], { id: ' ' }));
  for (const reference of references) {
    const label = isTrue(attributeOf(reference, 'customMarkFollows')) ? '' : numeralOf(number++, format, omissions);
    const note = notes.get(attributeOf(reference, 'id'));
    for (const noteRef of [reference, ...queryAll(note, `${kind}Ref`)]) raise(noteRef, label);
    if (note) body.append(...note.children);
    else omissions.add(kind);
  }
}

/** Replaces a run's child by a superscript, which needs a run of its own. */
function raise(noteRef: Element, label: string): void {
  const run = noteRef.parentElement!;
  const rest = makeElement('r', [childAt(run, 'rPr')?.cloneNode(true) ?? '']);
  while (noteRef.nextSibling) rest.append(noteRef.nextSibling);
  run.after(
    makeElement('r', [makeElement('rPr', [makeElement('vertAlign', [], { val: 'superscript' })]), makeText(label)]),
    rest,
  );
  noteRef.remove();
}

export function simplifyStructure(root: Element, omissions: Omissions): void {
  for (const properties of queryAll(root, 'sdtPr, sdtEndPr')) properties.remove();
  for (const wrapper of queryAll(root, WRAPPERS)) unwrap(wrapper);
  completeEquations(root);
  for (const moved of queryAll(root, 'moveTo, moveFrom')) {
    // A drawing's outline has a `moveTo` too.
    if (moved.namespaceURI === root.namespaceURI)
      moved.replaceWith(makeElement(moved.localName === 'moveTo' ? 'ins' : 'del', moved.children));
  }
  for (const change of queryAll(root, 'trPr > ins, trPr > del, cellIns, cellDel'))
    markChanged(change.closest('tr, tc'), change);
  for (const object of queryAll(root, 'drawing, pict, object, contentPart, altChunk, subDoc').reverse())
    replaceObject(object, omissions);
}

/**
 * Adds the optional properties without which docx-preview fails, and the separators without which (1,2) becomes (12).
 */
function completeEquations(root: Element): void {
  for (const element of queryAll(root, 'd, bar, groupChr')) {
    const name = `${element.localName}Pr`;
    if (!childAt(element, name)) element.prepend(makeElement(name));
    const separator = (valueAt(element, name, 'sepChr') ?? '|').slice(0, 1);
    for (const argument of queryAll(element, ':scope > e').slice(1))
      argument.before(makeElement('r', [makeText(separator)]));
  }
  // The library renders every fraction with a bar, which turns "5 choose 2" into five halves.
  for (const stack of queryAll(root, 'f').filter((fraction) => valueAt(fraction, 'fPr', 'type') === 'noBar'))
    stack.replaceWith(
      makeElement(
        'eqArr',
        ['num', 'den'].map((name) => makeElement('e', childAt(stack, name)?.children)),
      ),
    );
}

function markChanged(container: MaybeElement, change: Element): void {
  for (const run of queryAll(container, 'p > r')) {
    const wrapper = makeElement(/ins/i.test(change.localName) ? 'ins' : 'del');
    run.replaceWith(wrapper);
    wrapper.append(run);
  }
}

function replaceObject(object: Element, omissions: Omissions): void {
  const boxes = queryAll(object, 'txbxContent');
  // A text box would be clipped, or lie over other text. Its colours were chosen for its fill.
  for (const box of boxes.reverse()) {
    for (const colour of queryAll(box, 'color')) colour.remove();
    const change = object.closest('ins, del');
    if (change) markChanged(box, change);
    const borders = makeElement('tcPr', [makeElement('tcBorders', ['top', 'left', 'bottom', 'right'].map(makeBorder))]);
    object
      .closest('p')
      ?.after(makeElement('tbl', [makeElement('tr', [makeElement('tc', [borders, ...box.children])])]));
  }
  const has = (selector: string): boolean => object.querySelector(selector) !== null;
  if (has('graphicData > pic, pict > shape > imagedata, pict > rect > imagedata, pict > rect[*|hr], pict > line'))
    return;
  if (boxes.length === 1 && !has('group, wgp, wpc')) return object.remove();
  const lettering = attributeOf(object.querySelector('textpath[string]'), 'string');
  const isDrawing = object.matches('drawing, pict, contentPart');
  const noun = has('chart') ? 'chart' : has('relIds') ? 'diagram' : isDrawing ? 'drawing' : 'embedded object';
  if (!lettering) omissions.add(noun);
  let placeholder = makeText(lettering || `[${noun} not shown]`);
  if (!object.closest('r')) placeholder = makeElement('r', [placeholder]);
  object.replaceWith(object.closest('p') ? placeholder : makeElement('p', [placeholder]));
}
