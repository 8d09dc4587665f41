// The viewer's description of a file, the functions that read it, and the message that replaces it when it cannot be
// shown.
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { ThumbnailResult } from '../../../codec/control/read-api.ts';
import { attachmentMediaTypeOf } from '../../../codec/http/file-types.ts';
import { RequestError, UNREACHABLE } from '../api/server.ts';
import { type DecodedText, decodeText } from './formats/text.ts';
import { NOT_LOADED } from './load.ts';

/** The most text that is shown. More would freeze the tab. */
export const TEXT_BYTES_MAX = 256 * 1024;

/** The interface through which the viewer reads a file, whichever server supplies it. */
export interface ViewedFile {
  readonly path: string;
  readonly size: number;
  /** A cache key, which differs between files and between versions of a file. */
  readonly key: string;
  /**
   * Returns the URL of one version's bytes, which supports range requests.
   * @throws RequestError if no computer can supply them.
   */
  readonly locate: () => Promise<string>;
  /** Requests a copy of a picture in a format that every browser shows. null: the server does not have this version. */
  readonly convert: ((signal: AbortSignal) => Promise<ThumbnailResult>) | null;
  /** Resolves a relative URL in this file. @returns null if the target is outside the group or the link. */
  readonly resolve: (url: string) => ReferencedFile | null;
}

/** The target of a relative URL in a viewed file, such as a picture in Markdown. */
export interface ReferencedFile {
  /** The URL of the page that shows the target. */
  readonly href: string;
  /** Looks up the target. @returns null if there is no such file. */
  readonly find: (signal: AbortSignal) => Promise<ViewedFile | null>;
}

/** A file's decoded text, and whether it was truncated. */
export interface ReadText extends DecodedText {
  readonly isCut: boolean;
}

/** Builds the error that the viewer shows in place of a file's content. */
export function noPreview(message = 'There is no preview for this file'): RequestError {
  return new RequestError({ code: 'NO_PREVIEW', message });
}

/** Throws the error for a library that could not be fetched. */
export function throwNotLoaded(): never {
  throw new RequestError({ code: 'NOT_LOADED', message: NOT_LOADED.replace(/\.$/, '') });
}

/** Reads at most `length` bytes from a URL. @throws RequestError with the server's message. */
export async function readBytes(
  url: string,
  length: number,
  signal: AbortSignal | null,
  first = 0,
): Promise<Uint8Array> {
  try {
    const response = await fetch(url, { headers: { range: `bytes=${first}-${first + length - 1}` }, signal });
    if (response.ok) return new Uint8Array(await response.arrayBuffer()).subarray(0, length);
    const isOurs = response.headers.get('content-type')?.startsWith('text/plain');
    const message = (isOurs && (await response.text()).trim().replace(/\.$/, '')) || 'The file could not be read';
    throw new RequestError({ code: 'REFUSED', message });
  } catch (error) {
    throw error instanceof RequestError ? error : new RequestError(UNREACHABLE);
  }
}

/** Reads and decodes at most `bytesMax` bytes of a file. @throws RequestError, also if the file is not text. */
export async function readText(
  file: ViewedFile,
  bytesMax: number,
  signal: AbortSignal,
  encoding?: string,
): Promise<ReadText> {
  const bytes = await readBytes(await file.locate(), bytesMax + 1, signal);
  const isCut = bytes.length > bytesMax;
  const decoded = decodeText(bytes.subarray(0, bytesMax), isCut, encoding);
  if (decoded === null && attachmentMediaTypeOf(file.path).startsWith('text/'))
    throw noPreview('This file has no preview: it is not text, or is UTF-16 without a byte order mark');
  if (decoded === null) throw noPreview();
  return { ...decoded, isCut };
}

/**
 * Runs `load` once for each key, and aborts it when the key changes.
 * @returns its result or error, or null while it runs.
 */
export function useLoaded<T>(key: string, load: (signal: AbortSignal) => Promise<T>): T | Error | null {
  const slot = useMemo(() => ({ outcome: null as T | Error | null }), [key]);
  const [, redraw] = useState({});
  useEffect(() => {
    const ended = new AbortController();
    const settle = (outcome: T | Error) => {
      slot.outcome = outcome;
      if (!ended.signal.aborted) redraw({});
    };
    load(ended.signal).then(settle, (error) => settle(error instanceof Error ? error : noPreview()));
    return () => ended.abort();
  }, [slot]);
  return slot.outcome;
}

/**
 * Shows why a file cannot be displayed. A library's own message is replaced, because it would mean nothing to the
 * reader.
 * @param problem null: the file is still loading.
 */
export function ViewerMessage({ problem }: { problem: Error | null }) {
  if (problem === null) return <p class="sentence quiet">Loading …</p>;
  const known =
    problem instanceof RequestError ? problem : noPreview('The viewer cannot show this file. Download it to open it');
  const advice = known.advice;
  return (
    <p class={known.code === 'NO_PREVIEW' ? 'sentence' : 'sentence problem'} role="status">
      {known.message}.{advice && ` ${advice}`}
    </p>
  );
}

/** Shows a note on what a picture or a video lacks. */
export function Caption({ text }: { text: string | null }) {
  return text === null ? null : (
    <p class="caption" role="status">
      {text}
    </p>
  );
}
