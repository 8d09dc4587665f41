// Reads and writes the XML of WebDAV.
import { parser } from 'sax';
import { MtError } from '../errors.ts';
import { decodeText } from '../text/typed-text.ts';

/** WebDAV's XML namespace. */
export const DAV = 'DAV:';
export const XML_TYPE = 'application/xml; charset=utf-8';
export const XML_START = '<?xml version="1.0" encoding="utf-8"?>\n';
const TAG_DEPTH_MAX = 16;

export interface XmlName {
  readonly uri: string;
  readonly local: string;
}

export interface XmlElement extends XmlName {
  readonly children: XmlElement[];
  /** The element's own text, without its children's. */
  text: string;
}

/**
 * Parses a request's body. It expands only XML's five predefined entities, and loads nothing.
 * @param root the root element's name in WebDAV's namespace.
 * @returns null for an empty body.
 * @throws MtError INVALID_ARGUMENT
 */
export function parseXml(body: Buffer, root: string): XmlElement | null {
  const text = decodeText(body, "The request's body").trim();
  if (text === '') return null;
  const xml = parser(true, { xmlns: true, strictEntities: true, maxTagDepth: TAG_DEPTH_MAX });
  const open: XmlElement[] = [{ uri: '', local: '', children: [], text: '' }];
  xml.onerror = () => {
    throw malformedXmlError(root);
  };
  xml.onopentag = ({ uri, local }) => {
    if (!/^[\p{L}_][^:]*$/u.test(local)) throw malformedXmlError(root);
    const element = { uri, local, children: [], text: '' };
    open.at(-1)!.children.push(element);
    open.push(element);
  };
  xml.ontext = (part) => {
    open.at(-1)!.text += part;
  };
  xml.onclosetag = () => void open.pop();
  xml.write(text).close();
  const element = childOf(open[0], root);
  if (!element) throw malformedXmlError(root);
  return element;
}

/** Returns the first child with this name in WebDAV's namespace. */
export function childOf(element: XmlElement | undefined, name: string): XmlElement | undefined {
  return element?.children.find(({ uri, local }) => uri === DAV && local === name);
}

export function malformedXmlError(root: string): MtError {
  return new MtError('INVALID_ARGUMENT', `The body is not a well-formed ${root} element`);
}

export function emptyElement({ uri, local }: XmlName): string {
  return uri === DAV ? `<D:${local}/>` : `<${local} xmlns="${escapeXml(uri)}"/>`;
}

/** Escapes text for XML. Characters that XML 1.0 cannot carry become U+FFFD. */
export function escapeXml(text: string): string {
  return text
    .replaceAll(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`)
    .replaceAll(/[\p{Cc}\p{Cs}\ufffe\uffff]/gu, '\ufffd');
}
