// Finds the parts of an office file by their relationships, and reads their XML (ECMA-376 part 2). Exporters choose
// their own part names and namespace prefixes, so neither is relied on.

import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { parser } from 'sax';
import { isXml, OfficeRefusal, type Parts } from './office-zip.ts';
import { resolveRelative } from './relative-path.ts';

/** An XML element's attribute values by name. */
export type Attributes = Readonly<Record<string, string | undefined>>;

/** A relationship from one part of an office file to another (ECMA-376 part 2). */
export interface Relation {
  readonly id: string;
  /** The last word of its URI, which is the same in strict and in transitional files. */
  readonly type: string;
  readonly path: string;
}

/** SAX callbacks. Elements are named without their namespace prefix. */
interface Visitor {
  /** The element whose text is left out, at any depth. */
  readonly muted?: string;
  open(name: string, attributes: Attributes, parent: string | undefined): void;
  text?(text: string, name: string | undefined): void;
  close?(name: string): void;
}

export class OfficePackage {
  readonly #parts: Parts;
  /** The parts' paths by their lower case, since part names ignore case. */
  readonly #paths: ReadonlyMap<string, string>;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#paths = new Map([...parts.keys()].map((path) => [path.toLowerCase(), path]));
  }

  /**
   * Returns the path of the main part.
   * @param usual the fallback for a file that does not name it.
   * @throws OfficeRefusal
   */
  mainPath(usual: string): string {
    const path = pathOfType(this.relationsOf(''), 'officeDocument') ?? usual;
    const bytes = this.#parts.get(path);
    if (!bytes || !isXml(bytes)) throw new OfficeRefusal('misnamed');
    return path;
  }

  /** Returns a part's relationships whose targets are in the file. */
  relationsOf(from: string): Relation[] {
    const relations: Relation[] = [];
    this.walk(this.#paths.get(from.replace(/[^/]*$/, '_rels/$&.rels').toLowerCase()), {
      open: (_, { Id = '', Type = '', Target = '' }) => {
        const target = Target.startsWith('/') ? resolveRelative('', Target.slice(1)) : resolveRelative(from, Target);
        const path = target && this.#paths.get(target.toLowerCase());
        if (path) relations.push({ id: Id, type: Type.slice(Type.lastIndexOf('/') + 1), path });
      },
    });
    return relations;
  }

  /**
   * Decodes an XML part.
   * @throws OfficeRefusal for a part that was not counted as XML, or that could define entities.
   */
  xmlOf(path: string): string {
    const bytes = this.#parts.get(path)!;
    if (bytes.length > 0 && !isXml(bytes)) throw new OfficeRefusal('damaged');
    const declared = /^<\?xml[^>]*encoding=["']((?:iso-8859|windows)-\d+)/i.exec(
      String.fromCharCode(...bytes.subarray(0, 99)),
    );
    const xml = new TextDecoder(getBOMEncoding(bytes) ?? declared?.[1] ?? 'utf-8').decode(bytes).trim();
    if (xml.includes('<!ENTITY')) throw new OfficeRefusal('damaged');
    return xml;
  }

  /** Parses a part with a visitor. An absent part has no elements. @throws OfficeRefusal */
  walk(path: string | undefined, visitor: Visitor): void {
    const source = path && this.xmlOf(path);
    if (!source) return;
    const xml = parser(true, { position: false, maxBufferLength: Infinity });
    const open: string[] = [];
    let mutedCount = 0;
    xml.onerror = () => {
      throw new OfficeRefusal('damaged');
    };
    xml.onopentag = ({ name, attributes }) => {
      open.push(name.slice(name.indexOf(':') + 1));
      if (open.at(-1) === visitor.muted) mutedCount++;
      visitor.open(open.at(-1)!, attributes, open.at(-2));
    };
    xml.ontext = (text) => mutedCount > 0 || visitor.text?.(text, open.at(-1));
    xml.oncdata = xml.ontext;
    xml.onclosetag = () => {
      const name = open.pop()!;
      if (name === visitor.muted) mutedCount--;
      visitor.close?.(name);
    };
    xml.write(source).close();
  }
}

/** Returns the target part of the first relationship of the wanted type. */
export function pathOfType(relations: readonly Relation[], wanted: string): string | undefined {
  return relations.find(({ type }) => type === wanted)?.path;
}

/** Parses an Office XML boolean: `1`, `true` or `on`. */
export function isTrue(flag: string | undefined): boolean {
  return /^(1|true|on)$/i.test(flag ?? '');
}
