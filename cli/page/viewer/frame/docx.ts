// Shows a docx file: normalises its XML, has docx-preview render it, and checks the result.
import { parseAsync, renderDocument } from 'docx-preview';
import { OfficePackage, pathOfType } from '../formats/office-package.ts';
import { OfficeRefusal, type Parts, storedZipOf } from '../formats/office-zip.ts';
import { Omissions } from '../formats/omissions.ts';
import { isTooLarge } from '../formats/pixels.ts';
import { TextCheck } from './docx-check.ts';
import { resolveEmphasis } from './docx-emphasis.ts';
import { labelLists } from './docx-lists.ts';
import { appendNotes, chooseAlternatives, simplifyStructure } from './docx-structure.ts';
import { spellOutText } from './docx-text.ts';
import { attributeOf, byAttribute, childAt, isOn, type MaybeElement, makeElement, queryAll } from './docx-xml.ts';

/**
 * Options for docx-preview. An "alternative chunk" is HTML embedded in the file, so it is not rendered. Page heights
 * are ignored, because a mostly empty page would look like the document's end.
 */
const OPTIONS = { useBase64URL: true, renderAltChunks: false, renderChanges: true, ignoreHeight: true };
const STRICT_RELATIONS = 'http://purl.oclc.org/ooxml/officeDocument/relationships';
const RELATIONS = 'http://schemas.openxmlformats.org/officeDocument/2006/relationships';
const CHANGES =
  'This document has tracked changes that are not yet accepted: insertions are underlined, and deletions struck through.';

/**
 * Renders the document into the frame.
 * @returns remarks for the reader, and the text that was not rendered.
 * @throws OfficeRefusal
 */
export async function showDocument(parts: Parts): Promise<{ remarks: string[]; missing: readonly string[] }> {
  const omissions = new Omissions();
  const check = new TextCheck();
  const { hasChanges } = normalise(parts, check, omissions);
  const parsed = await parseAsync(storedZipOf(parts), OPTIONS);
  // For a picture that is not in the file, the library would use the URL "null".
  for (const method of ['loadDocumentImage', 'loadNumberingImage']) {
    const load = parsed[method].bind(parsed);
    parsed[method] = async (...args: unknown[]) => (await load(...args)) ?? 'data:,';
  }
  const main = document.createElement('main');
  main.append(...(await renderDocument(parsed, OPTIONS)));
  // Disables hyperlinks, because the library may have rendered a part that was not normalised.
  for (const link of queryAll(main, 'a')) link.removeAttribute('href');
  await Promise.all(queryAll(main, 'img, image').map((picture) => checkPicture(picture, omissions)));
  document.body.append(main);
  const { missing, marginCount, hiddenCount } = check.compare(main);
  omissions.add('hidden passage', hiddenCount);
  const margins = marginCount > 0 ? ['Some text of the headers or footers is not shown.'] : [];
  return { remarks: [...(hasChanges ? [CHANGES] : []), ...omissions.sentences, ...margins], missing };
}

/** Replaces each part that contains text with its normalised XML. */
function normalise(parts: Parts, check: TextCheck, omissions: Omissions): { hasChanges: boolean } {
  const file = new OfficePackage(parts);
  const write = (path: string, xml: string) => parts.set(path, new TextEncoder().encode(xml));
  const mainPath = file.mainPath('word/document.xml');
  const relations = file.relationsOf(mainPath);
  const related = (type: string): MaybeElement => {
    const path = pathOfType(relations, type);
    return path === undefined ? null : parse(file, path);
  };

  const main = parse(file, mainPath);
  const body = childAt(main, 'body');
  if (!body) throw new OfficeRefusal('misnamed');

  const numbering = related('numbering');
  const styles = byAttribute(queryAll(related('styles'), 'style'), 'styleId');
  for (const kind of ['footnote', 'endnote'] as const) appendNotes(body, kind, related(`${kind}s`), omissions);
  omissions.add('comment', queryAll(related('comments'), 'comment').length);
  completeTitlePages(body);

  const printed = printedMarginIdsOf(body, related('settings'));
  let hasChanges = false;
  for (const path of new Set([mainPath, ...relations.flatMap(({ id, path }) => (printed.has(id) ? path : []))])) {
    const root = path === mainPath ? main : parse(file, path);
    spellOutText(root, styles, omissions);
    check.tag(root);
    simplifyStructure(root, omissions);
    labelLists(root, numbering, styles, omissions);
    resolveEmphasis(root, styles);
    hasChanges ||= root.querySelector('ins, del') !== null;
    omissions.add('tracked formatting change', queryAll(root, 'rPrChange, pPrChange').length);
    write(path, new XMLSerializer().serializeToString(root));
  }

  for (const path of parts.keys())
    if (/^(word\/)?_rels\/.*\.rels$/.test(path)) write(path, file.xmlOf(path).replaceAll(STRICT_RELATIONS, RELATIONS));
  return { hasChanges };
}

function parse(file: OfficePackage, path: string): Element {
  const xml = new DOMParser().parseFromString(file.xmlOf(path), 'application/xml');
  if (xml.querySelector('parsererror')) throw new OfficeRefusal('damaged');
  chooseAlternatives(xml.documentElement);
  return xml.documentElement;
}

/**
 * Gives each title page without a header or footer of its own the previous section's, or none. docx-preview would use
 * that of the other pages.
 */
function completeTitlePages(body: Element): void {
  for (const name of ['headerReference', 'footerReference']) {
    let id = 'none';
    for (const section of queryAll(body, 'sectPr')) {
      const own = queryAll(section, `:scope > ${name}`).find((reference) => attributeOf(reference, 'type') === 'first');
      if (own) id = attributeOf(own, 'id') ?? id;
      else if (isOn(childAt(section, 'titlePg'))) section.append(makeElement(name, [], { type: 'first', id }));
    }
  }
}

/**
 * Returns the ids of the headers and footers that are printed. A file keeps those for first and even pages even while
 * they are switched off.
 */
function printedMarginIdsOf(body: Element, settings: MaybeElement): Set<string | undefined> {
  const printed = queryAll(body, 'headerReference, footerReference').filter((reference) => {
    const type = attributeOf(reference, 'type');
    if (type === 'first') return isOn(childAt(reference.parentElement, 'titlePg'));
    return type !== 'even' || isOn(childAt(settings, 'evenAndOddHeaders'));
  });
  return new Set(printed.map((reference) => attributeOf(reference, 'id')));
}

/**
 * Replaces a picture that is unreadable or too large with a placeholder. Outside the document, a browser reads only a
 * picture's header.
 */
async function checkPicture(picture: Element, omissions: Omissions): Promise<void> {
  const image = new Image();
  const src = picture.getAttribute('src') ?? picture.getAttribute('href') ?? 'data:,';
  await new Promise((end) => Object.assign(image, { onload: end, onerror: end, src }));
  if (!isTooLarge(image) && image.naturalWidth > 0) return;
  (picture.closest('svg') ?? picture).replaceWith('[A picture that cannot be shown]');
  omissions.add('picture');
}
