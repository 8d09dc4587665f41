// Uploads to a gateway and downloads from it, which the browser does itself.
import type { DownloadCheck, UploadCheck } from '../../../../codec/control/page-api.ts';
import { maskBidi } from '../../../../codec/text/bidi.ts';
import { childOf, lastNameOf } from '../../../render/paths.ts';
import { AnswerError, request, STOPPED, UNREACHABLE } from '../api/server.ts';
import { attempt, tell } from '../widgets/notices.tsx';
import { choose } from '../widgets/question.tsx';
import { formatWhen } from '../widgets/when.ts';
import type { Dropped } from './dropped.ts';
import { put } from './put.ts';
import type { Progress } from './underway.tsx';

const MISSING_SHOWN_MAX = 10;

/** Shared by the files of one drop. `as_of` is set by the first, and is the revision at which `directory` was meant. */
export interface Destination {
  readonly group_id: string;
  readonly directory: string;
  as_of?: number | undefined;
}

/** A directory comes as a ZIP archive. */
export function save(group_id: string, path: string, version: number | null = null): Promise<boolean> {
  return attempt(async () => {
    const body = JSON.stringify({ group_id, path, ...(version !== null && { version }) });
    const { url, missing } = await request<DownloadCheck>('POST', '/download', { body });
    if (missing && !(await wantsRest(missing))) return;
    Object.assign(document.createElement('a'), { href: missing?.rest_url ?? url, download: '' }).click();
  });
}

async function wantsRest({ count, paths, is_gone }: NonNullable<DownloadCheck['missing']>): Promise<boolean> {
  const why = is_gone ? 'No computer has these any more:' : 'No computer that has these is online:';
  const named = paths.slice(0, MISSING_SHOWN_MAX).map(maskBidi);
  const lines = [why, ...named, ...(count > named.length ? [`and ${count - named.length} more`] : [])];
  const wanted = 'Download the other files';
  return (await choose('Some files are missing', lines.join('\n'), ['Go back', wanted])) === wanted;
}

/** @returns false if nothing was added. @throws AnswerError */
export async function upload(destination: Destination, { name, files }: Dropped, progress: Progress): Promise<boolean> {
  const { group_id, directory } = destination;
  const { signal, report } = progress;
  const size = files.reduce((sum, { content }) => sum + content.size, 0);
  let [sentBytes, addedCount] = [0, 0];
  if (files.length === 0) throw new AnswerError({ code: 'EMPTY', message: `${name} has no files in it` });
  for (const { path, content } of files) {
    const target = await chooseTarget(destination, childOf(directory, path.normalize()), content.size, signal);
    if (target === 'stop') break;
    if (target !== 'ignored') {
      const mtime_ms = String(Math.max(0, Math.floor(content.lastModified)));
      const query = new URLSearchParams({ group_id, path: target.path, expect: String(target.expect), mtime_ms });
      if (destination.as_of !== undefined) query.set('as_of', String(destination.as_of));
      const answer = await put(
        `/api/upload?${query}`,
        content,
        (bytes) => report('Uploading', sentBytes + bytes, size),
        signal,
      );
      if (answer === null) throw new AnswerError(signal.aborted ? STOPPED : UNREACHABLE);
      if (answer.status !== 200) throw errorOf(answer);
      addedCount++;
    }
    sentBytes += content.size;
  }
  return addedCount > 0;
}

/** A file is replaced only in the version about which the user was asked. */
async function chooseTarget(destination: Destination, wanted: string, size: number, signal: AbortSignal) {
  const check = (path: string) =>
    request<UploadCheck>('POST', '/upload', {
      body: JSON.stringify({ group_id: destination.group_id, path, size, as_of: destination.as_of }),
      signal,
    });
  const { ignored, existing, as_of } = await check(wanted);
  destination.as_of ??= as_of ?? undefined;
  if (ignored !== null) {
    tell(`${lastNameOf(wanted)} was left out, since the group ignores ${ignored}`);
    return 'ignored';
  }
  if (existing === null) return { path: wanted, expect: 0 };
  const { is_file, editor, changed_at, revision } = existing;
  const text = `${existing.path} exists already${editor && changed_at ? `, from ${editor}, ${formatWhen(changed_at)}` : ''}.`;
  const choice = await choose(lastNameOf(wanted), text, ['Go back', ...(is_file ? ['Replace it'] : []), 'Keep both']);
  if (choice === 'Replace it') return { path: wanted, expect: revision };
  if (choice !== 'Keep both') return 'stop';
  for (let number = 2; ; number++) {
    const path = wanted.replace(/(?<=[^/])(\.[^./]+)?$/, ` (${number})$1`);
    if ((await check(path)).existing === null) return { path, expect: 0 };
  }
}

/** A proxy answers in its own words, for example about a size limit. */
function errorOf({ status, text }: { status: number; text: string }): AnswerError {
  if (text.startsWith('{"error"')) return new AnswerError(JSON.parse(text).error);
  return new AnswerError({
    code: 'REFUSED',
    message: `The upload was refused on its way to the gateway (HTTP ${status})`,
  });
}
