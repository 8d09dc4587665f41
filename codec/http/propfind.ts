// The XML of PROPFIND (RFC 4918 §9.1): which properties a request asks for, and the answer for one file or directory.
import { parser } from 'sax';
import { type TreeNode, versionTagOf } from '../content/file-tree.ts';
import { MtError } from '../errors.ts';
import { lastName } from '../group-path.ts';
import { decodeText } from '../text/typed-text.ts';
import { declaredTypeOf } from './file-types.ts';
import { httpDate } from './send-file.ts';

const DAV = 'DAV:';
const OWNCLOUD = 'http://owncloud.org/ns';
/** Each requested name is repeated for every child of a directory. Clients ask for about twenty. */
const NAMES_SIZE_MAX = 4 * 1024;
const TAG_DEPTH_MAX = 16;

export const MULTISTATUS_START = `<?xml version="1.0" encoding="utf-8"?>\n<D:multistatus xmlns:D="DAV:" xmlns:oc="${OWNCLOUD}">\n`;
export const MULTISTATUS_END = '</D:multistatus>\n';
export const FINITE_DEPTH_ERROR =
  '<?xml version="1.0" encoding="utf-8"?>\n<D:error xmlns:D="DAV:"><D:propfind-finite-depth/></D:error>\n';

interface PropertyName {
  readonly uri: string;
  readonly local: string;
}

/** Everything, only the names of everything, or these. */
export type Wanted = 'allprop' | 'propname' | readonly PropertyName[];

const PREFIXES = new Map([
  [DAV, 'D'],
  [OWNCLOUD, 'oc'],
]);

/** The properties by their prefixed names, as XML; null if a node lacks one. */
const PROPERTIES = new Map<string, (node: TreeNode) => string | null>([
  ['D:resourcetype', ({ kind }) => (kind === 'directory' ? '<D:collection/>' : '')],
  ['D:displayname', ({ path }) => escapeXml(lastName(path))],
  ['D:getlastmodified', ({ changed_at }) => httpDate(changed_at)],
  ['D:getcontentlength', (node) => (node.kind === 'file' ? String(node.size) : null)],
  ['D:getcontenttype', ({ kind, path }) => (kind === 'file' ? declaredTypeOf(path) : null)],
  ['D:getetag', (node) => (node.kind === 'file' ? `"${versionTagOf(node)}"` : null)],
  ['D:supportedlock', () => ''],
  // Size and date do not reveal every edit. rclone reads this with its vendor `nextcloud`.
  [
    'oc:checksums',
    (node) => (node.kind === 'file' && node.sha1 ? `<oc:checksum>SHA1:${node.sha1}</oc:checksum>` : null),
  ],
]);

/** The parser expands no entities but XML's own five, and loads nothing. @throws MtError INVALID_ARGUMENT, TOO_LARGE */
export function parsePropfind(body: Buffer): Wanted {
  const text = decodeText(body).trim();
  if (text === '') return 'allprop';
  const invalid = () => new MtError('INVALID_ARGUMENT', 'The body is not a well-formed PROPFIND request');
  const xml = parser(true, { xmlns: true, strictEntities: true, maxTagDepth: TAG_DEPTH_MAX });
  const open: string[] = [];
  const names: PropertyName[] = [];
  let wanted: Wanted | null = null;
  xml.onerror = () => {
    throw invalid();
  };
  xml.onopentag = ({ uri, local }) => {
    if (open.join('/') === 'propfind/prop') names.push({ uri, local });
    open.push(uri === DAV ? local : '');
    if (open.length !== 2 || open[0] !== 'propfind' || uri !== DAV) return;
    if (local === 'allprop' || local === 'propname') wanted = local;
    else if (local === 'prop') wanted = names;
  };
  xml.onclosetag = () => void open.pop();
  xml.write(text).close();
  if (wanted === null || names.some(({ local }) => !/^[\p{L}_][^:]*$/u.test(local))) throw invalid();
  if (names.map(emptyElement).join('').length > NAMES_SIZE_MAX) {
    throw new MtError('TOO_LARGE', 'The request names too many properties');
  }
  return wanted;
}

/** @param href percent-encoded. */
export function responseXml(node: TreeNode, href: string, wanted: Wanted): string {
  const names =
    typeof wanted === 'string'
      ? [...PROPERTIES.keys()]
      : wanted.map(({ uri, local }) => `${PREFIXES.get(uri)}:${local}`);
  let [found, missing] = ['', ''];
  for (const [at, name] of names.entries()) {
    const value = PROPERTIES.get(name)?.(node) ?? null;
    if (value !== null) found += `<${name}>${wanted === 'propname' ? '' : value}</${name}>`;
    else if (typeof wanted !== 'string') missing += emptyElement(wanted[at]!);
  }
  const first = found !== '' || missing === '' ? propstat(found, '200 OK') : '';
  const second = missing === '' ? '' : propstat(missing, '404 Not Found');
  return `<D:response><D:href>${escapeXml(href)}</D:href>${first}${second}</D:response>\n`;
}

function propstat(properties: string, status: string): string {
  return `<D:propstat><D:prop>${properties}</D:prop><D:status>HTTP/1.1 ${status}</D:status></D:propstat>`;
}

function emptyElement({ uri, local }: PropertyName): string {
  return uri === DAV ? `<D:${local}/>` : `<${local} xmlns="${escapeXml(uri)}"/>`;
}

/** Characters that XML 1.0 cannot carry become U+FFFD. */
function escapeXml(text: string): string {
  return text
    .replaceAll(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`)
    .replaceAll(/[\p{Cc}\p{Cs}\ufffe\uffff]/gu, '\ufffd');
}
