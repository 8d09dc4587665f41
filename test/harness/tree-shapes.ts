// The trees that people have, at any size, for the tests of growth.
import { createHash } from 'node:crypto';

export interface Shape {
  readonly pathOf: (index: number) => string;
  /** The content of every file. By default, each has its own. */
  readonly text?: string;
}

export const SHAPES: Record<string, Shape> = {
  'accented names in one directory': { pathOf: (index) => `Müller-${index}.pdf` },
  'Korean names in one directory': { pathOf: (index) => `보고서-${index}.pdf` },
  'Chinese names in one directory': { pathOf: (index) => `报告${String.fromCodePoint(0x4e00 + index)}.pdf` },
  'random ids in one directory': { pathOf: (index) => createHash('sha1').update(`${index}`).digest('base64url') },
  'an accented directory for each file': { pathOf: (index) => `Société-${index}/contrat.pdf` },
  'deep nesting': { pathOf: (index) => `${Math.floor(index / 10)}/${'层/'.repeat(2 * (index % 10))}file` },
  'equal files': { pathOf: (index) => `copy-${index}`, text: 'the same' },
};
