// Compares what was rendered with the document's text. Each text gets a numbered tag before it is rendered, so a lost
// "3" is noticed even if the document has another.
import { queryAll } from './docx-xml.ts';

/** A noncharacter, which Unicode reserves for such internal use. */
const TAG = '\ufdd0';
const TAGGED = /^\ufdd0(\d+)\ufdd0/;

/** The text of a docx file that its rendered preview lacks. */
export interface Comparison {
  /** The texts of the body that were not rendered, joined by paragraph. */
  readonly missing: readonly string[];
  /** Headers and footers that lack text, mostly because the preview has fewer pages than the print. */
  readonly marginCount: number;
  /** Paragraphs with text that the document itself hides. */
  readonly hiddenCount: number;
}

export class TextCheck {
  readonly #texts: { readonly text: string; readonly root: Element; readonly paragraph: Element | null }[] = [];

  tag(root: Element): void {
    for (const element of queryAll(root, 't, delText')) {
      const text = element.textContent;
      if (text.trim() === '') continue;
      element.textContent = TAG + this.#texts.length + TAG + text;
      this.#texts.push({ text, root, paragraph: element.closest('p') });
    }
  }

  /**
   * Finds the texts that were not rendered or are hidden, and removes the tags.
   * @param rendered must be in the page, so that styles apply.
   */
  compare(rendered: Element): Comparison {
    const nodes = new Map<number, Text>();
    const walker = document.createTreeWalker(rendered, NodeFilter.SHOW_TEXT);
    while (walker.nextNode()) {
      const node = walker.currentNode as Text;
      const tag = TAGGED.exec(node.data);
      if (!tag) continue;
      node.deleteData(0, tag[0].length);
      nodes.set(Number(tag[1]), node);
    }

    const margins = new Set<Element>();
    const hidden = new Set<Element | null>();
    const missing = new Map<Element | null, string>();
    for (const [index, { text, root, paragraph }] of this.#texts.entries()) {
      const node = nodes.get(index);
      if (node) {
        if (isHidden(node.parentElement)) hidden.add(paragraph);
      } else if (root.localName !== 'document') margins.add(root);
      else
        missing.set(
          paragraph,
          missing.has(paragraph) ? missing.get(paragraph) + (nodes.has(index - 1) ? ' … ' : ' ') + text : text,
        );
    }
    return { missing: [...missing.values()], marginCount: margins.size, hiddenCount: hidden.size };
  }
}

function isHidden(element: Element | null): boolean {
  if (element === null || element.localName === 'article') return false;
  return getComputedStyle(element).display === 'none' || isHidden(element.parentElement);
}
