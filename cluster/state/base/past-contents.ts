// The contents that a path held before, as one string of fixed-width hash prefixes, oldest first. It outlives the versions themselves, so
// a folder restored from an old backup can tell an outdated file from an edit.
import { PAST_CONTENTS_MAX } from './limits.ts';

/** 48 bits in hex. */
const WIDTH = 12;
/** Stands for a directory or a link. */
export const NO_CONTENT = '-'.repeat(WIDTH);

/** The prefix by which a past names a content. */
export function pastMarkOf(hash: string): string {
  return hash.slice(0, WIDTH);
}

/** @param hash a manifest hash in hex, or NO_CONTENT. */
export function hasPast(past: string, hash: string): boolean {
  return marksOf(past).includes(pastMarkOf(hash));
}

export function withPast(past: string, hash: string): string {
  return mergePast(past, pastMarkOf(hash));
}

export function withoutPast(past: string, hash: string): string {
  return marksOf(past)
    .filter((mark) => mark !== pastMarkOf(hash))
    .join('');
}

/** The newest PAST_CONTENTS_MAX of both, each once. */
export function mergePast(older: string, newer: string): string {
  if (older === '' || newer === '') return older + newer;
  const added = marksOf(newer);
  const kept = marksOf(older).filter((prefix) => !added.includes(prefix));
  return [...kept, ...added].slice(-PAST_CONTENTS_MAX).join('');
}

export function marksOf(past: string): string[] {
  return Array.from({ length: past.length / WIDTH }, (_, i) => past.slice(i * WIDTH, (i + 1) * WIDTH));
}
