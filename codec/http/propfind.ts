// The XML of PROPFIND (RFC 4918 §9.1): the requested properties, and the response for one file or directory.
import { type TreeNode, versionTagOf } from '../content/file-tree.ts';
import { MtError } from '../errors.ts';
import { leafName } from '../group-path.ts';
import { attachmentMediaTypeOf } from './file-types.ts';
import { httpDate } from './send-file.ts';
import { childOf, DAV, emptyElement, escapeXml, malformedXmlError, parseXml, XML_START, type XmlName } from './xml.ts';

/** The XML namespace of ownCloud's WebDAV properties. */
export const OWNCLOUD = 'http://owncloud.org/ns';
/**
 * The size limit of the requested names, which are repeated for every child of a directory. Clients request about
 * twenty.
 */
const NAMES_SIZE_MAX = 4 * 1024;

export const MULTISTATUS_START = `${XML_START}<D:multistatus xmlns:D="DAV:" xmlns:oc="${OWNCLOUD}">\n`;
export const MULTISTATUS_END = '</D:multistatus>\n';
/** The response body that refuses a PROPFIND of infinite depth. */
export const FINITE_DEPTH_ERROR = `${XML_START}<D:error xmlns:D="DAV:"><D:propfind-finite-depth/></D:error>\n`;

/**
 * A node's lock state, in a share that supports locks. `active` is the XML of its locks; null if they were not looked
 * up.
 */
export interface Locks {
  readonly active: string | null;
}

/** The space for uploads (RFC 4331). */
export interface Quota {
  readonly usedBytes: number;
  readonly availableBytes: number;
}

/** The WebDAV XML that describes an exclusive write lock. */
export const EXCLUSIVE_WRITE = '<D:locktype><D:write/></D:locktype><D:lockscope><D:exclusive/></D:lockscope>';

/** What a PROPFIND requests: all properties, only their names, or a list. */
export type RequestedProperties = 'allprop' | 'propname' | readonly XmlName[];

const PREFIXES = new Map([
  [DAV, 'D'],
  [OWNCLOUD, 'oc'],
]);

/** The properties by their prefixed names, as XML; null if a node lacks one. */
const PROPERTIES = new Map<string, (node: TreeNode, locks?: Locks, quota?: Quota) => string | null>([
  ['D:resourcetype', ({ kind }) => (kind === 'directory' ? '<D:collection/>' : '')],
  ['D:displayname', ({ path }) => escapeXml(leafName(path))],
  ['D:getlastmodified', ({ changed_at }) => httpDate(changed_at)],
  ['D:getcontentlength', (node) => (node.kind === 'file' ? String(node.size) : null)],
  ['D:getcontenttype', ({ kind, path }) => (kind === 'file' ? attachmentMediaTypeOf(path) : null)],
  ['D:getetag', (node) => (node.kind === 'file' ? `"${versionTagOf(node)}"` : null)],
  [
    'D:supportedlock',
    ({ kind }, locks) => (locks && kind === 'file' ? `<D:lockentry>${EXCLUSIVE_WRITE}</D:lockentry>` : ''),
  ],
  ['D:lockdiscovery', (_, locks) => locks?.active ?? null],
  ['D:quota-used-bytes', ({ kind }, _, quota) => (quota && kind === 'directory' ? String(quota.usedBytes) : null)],
  [
    'D:quota-available-bytes',
    ({ kind }, _, quota) => (quota && kind === 'directory' ? String(quota.availableBytes) : null),
  ],
  // Size and date do not reveal every edit. rclone reads this with its vendor `nextcloud`.
  [
    'oc:checksums',
    (node) => (node.kind === 'file' && node.sha1 ? `<oc:checksum>SHA1:${node.sha1}</oc:checksum>` : null),
  ],
]);

/** Parses the body of a PROPFIND. @throws MtError INVALID_ARGUMENT, TOO_LARGE */
export function parsePropfind(body: Buffer): RequestedProperties {
  const root = parseXml(body, 'propfind');
  if (!root || childOf(root, 'allprop')) return 'allprop';
  if (childOf(root, 'propname')) return 'propname';
  const names = childOf(root, 'prop')?.children;
  if (!names) throw malformedXmlError('propfind');
  if (names.map(emptyElement).join('').length > NAMES_SIZE_MAX) {
    throw new MtError('TOO_LARGE', 'The request names too many properties');
  }
  return names;
}

/** Reports whether a PROPFIND request includes the `lockdiscovery` property. */
export function wantsLocks(wanted: RequestedProperties): boolean {
  return typeof wanted === 'string' || wanted.some(({ uri, local }) => uri === DAV && local === 'lockdiscovery');
}

/** Reports whether the quota is requested. RFC 4331 §2 excludes it from `allprop`. */
export function wantsQuota(wanted: RequestedProperties): boolean {
  return typeof wanted === 'string' ? wanted === 'propname' : wanted.some(({ local }) => local.startsWith('quota-'));
}

/** Returns the `response` element for one node. @param href percent-encoded. */
export function responseXml(
  node: TreeNode,
  href: string,
  wanted: RequestedProperties,
  locks?: Locks,
  quota?: Quota,
): string {
  const names =
    typeof wanted === 'string'
      ? [...PROPERTIES.keys()]
      : wanted.map(({ uri, local }) => `${PREFIXES.get(uri)}:${local}`);
  let found = '';
  let missing = '';
  for (const [at, name] of names.entries()) {
    const value = PROPERTIES.get(name)?.(node, locks, quota) ?? null;
    if (value !== null) found += `<${name}>${wanted === 'propname' ? '' : value}</${name}>`;
    else if (typeof wanted !== 'string') missing += emptyElement(wanted[at]!);
  }
  const first = found !== '' || missing === '' ? propstat(found, '200 OK') : '';
  const second = missing === '' ? '' : propstat(missing, '404 Not Found');
  return `<D:response><D:href>${escapeXml(href)}</D:href>${first}${second}</D:response>\n`;
}

/** Wraps properties and their HTTP status in a WebDAV `propstat` element. */
export function propstat(properties: string, status: string): string {
  return `<D:propstat><D:prop>${properties}</D:prop><D:status>HTTP/1.1 ${status}</D:status></D:propstat>`;
}
