// Markdown as a tree of known elements, so that no text of a file is ever parsed as HTML. A link leads only to a web or
// mail address that the file spells out. Other links and all pictures become `reference` and `picture` elements, which
// ../markdown.tsx resolves.
import MarkdownIt, { type Token } from 'markdown-it';

export interface MarkdownElement {
  readonly tag: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly children: (MarkdownElement | string)[];
}

/** The longest URL. A Markdown reference repeats its URL wherever it is used. */
const ADDRESS_LENGTH_MAX = 2_048;
/** The deepest nesting. Emphasis can be nested without end, and rendering is recursive. */
const DEPTH_MAX = 64;
/** Settings for a site's generator, which would otherwise become a heading. */
const FRONT_MATTER = /^---\r?\n(\w[\w-]*:.*?)\r?\n---(?:\r?\n|$)/s;

const parser = new MarkdownIt({ html: false, linkify: true });

export function parseMarkdown(text: string): MarkdownElement['children'] {
  const settings = FRONT_MATTER.exec(text);
  const open = [element('div', settings ? [element('pre', [settings[1]!])] : [])];
  const add = (child: MarkdownElement | string) => open[Math.min(open.length, DEPTH_MAX) - 1]!.children.push(child);
  const visit = (token: Token): void => {
    // The paragraphs of a tight list are hidden.
    if (token.hidden) return;
    if (token.type === 'inline') return token.children!.forEach(visit);
    if (token.nesting === -1) return void open.pop();
    if (token.nesting === 0) return void add(leafOf(token));
    const opened = openedBy(token);
    if (open.length < DEPTH_MAX) add(opened);
    open.push(opened);
  };
  parser.parse(text.slice(settings?.[0].length ?? 0), {}).forEach(visit);
  return open[0]!.children;
}

function openedBy(token: Token): MarkdownElement {
  const attribute = (name: string) => String(token.attrGet(name) ?? '');
  if (token.tag === 'a') {
    const href = attribute('href');
    if (href.length > ADDRESS_LENGTH_MAX) return element('span', []);
    const isOutside = /^(https?:\/\/|mailto:)/i.test(href);
    return isOutside
      ? element('a', [], { href, target: '_blank', rel: 'noopener noreferrer' })
      : element('reference', [], { url: href });
  }
  if (attribute('start')) return element('ol', [], { start: attribute('start') });
  // The page's policy allows no style attribute.
  const alignment = /^text-align:(\w+)$/.exec(attribute('style'))?.[1];
  return element(token.tag, [], alignment ? { class: `to-${alignment}` } : {});
}

function leafOf(token: Token): MarkdownElement | string {
  const { type, content } = token;
  if (type === 'image') {
    const url = String(token.attrGet('src') ?? '');
    return element('picture', [content], { url: url.length > ADDRESS_LENGTH_MAX ? '' : url });
  }
  if (type === 'fence' || type === 'code_block') return element('pre', [content]);
  if (type === 'code_inline') return element('code', [content]);
  if (type === 'hardbreak') return element('br', []);
  if (type === 'hr') return element('hr', []);
  return type === 'softbreak' ? '\n' : content;
}

function element(tag: string, children: MarkdownElement['children'], attributes = {}): MarkdownElement {
  return { tag, attributes, children };
}
