// Downloads from a gateway, which the browser does itself.
import type { DownloadCheck } from '../../../codec/control/page-api.ts';
import type { Id } from '../../../codec/ids.ts';
import { maskBidi } from '../../../codec/text/bidi.ts';
import { request } from '../api/server.ts';
import { attempt } from '../widgets/notices.tsx';
import { choose } from '../widgets/question.tsx';

const MISSING_SHOWN_MAX = 10;

/** Has the browser download a file, or a directory as a ZIP archive. */
export function downloadInBrowser(group_id: Id, path: string, version: number | null = null): Promise<boolean> {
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
