/** For each directory that has subdirectories, their names with spaces between them, lowest first. */
import { posix } from 'node:path';
export type Layers = Record<string, string>;

/** Frozen, since released logs are replayed through it. It has no layer, as importer or as imported. */
export const isExempt = (file: string): boolean => file.startsWith('cluster/state/old-rules/');

export interface Import {
  readonly target: string;
  readonly isTypeOnly: boolean;
}

/** The project's files that a source text imports or exports from, statically or not. */
export function importsIn(file: string, text: string): Import[] {
  const pattern = /^(?:import|export) (type )?[^;']*?from '(\.[^']+)'|\bimport[ (]'(\.[^']+)'/gm;
  return [...text.matchAll(pattern)].map(([, type, from, bare]) => ({
    target: posix.join(posix.dirname(file), (from ?? bare)!),
    isTypeOnly: type !== undefined,
  }));
}

/**
 * Whether each directory on a file's path is in its parent's row, and `.` in the row of its own directory, if that has
 * one.
 */
export function hasLayer(layers: Layers, file: string): boolean {
  const names = file.split('/');
  return names.slice(1).every((name, i) => {
    const order = layers[names.slice(0, i + 1).join('/')]?.split(' ');
    return i === names.length - 2 ? (order?.includes('.') ?? true) : (order?.includes(name) ?? false);
  });
}

/**
 * Compares the two entries in the row where the paths diverge. Imports between the programs have a rule of their own.
 */
export function importsUpward(layers: Layers, file: string, target: string): boolean {
  const [from, to] = [file, target].map((path) => [...path.split('/').slice(0, -1), '.']) as [string[], string[]];
  const depth = from.findIndex((name, i) => name !== to[i]);
  if (depth <= 0) return false;
  const order = layers[from.slice(0, depth).join('/')]?.split(' ') ?? [];
  return order.indexOf(to[depth]!) > order.indexOf(from[depth]!);
}

/** One cycle among `files`, or null. */
export function findCycle(files: readonly string[], targetsOf: (file: string) => string[]): string[] | null {
  const open = new Set(files);
  const visit = (file: string, path: readonly string[]): string[] | null => {
    if (path.includes(file)) return [...path.slice(path.indexOf(file)), file];
    if (!open.has(file)) return null;
    for (const target of targetsOf(file)) {
      const cycle = visit(target, [...path, file]);
      if (cycle) return cycle;
    }
    open.delete(file);
    return null;
  };
  for (const file of files) {
    const cycle = visit(file, []);
    if (cycle) return cycle;
  }
  return null;
}
