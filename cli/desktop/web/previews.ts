// Previews of a group's files. Other members choose their content, so it is served with a fixed media type and a
// sandbox, under a random address that opens one version of one file and nothing else: an <img> or a <video> cannot
// send the page's key. Neither can a download, so a selection's ZIP archive has such an address too.

import { randomBytes } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { LRUCache } from 'lru-cache';
import * as v from 'valibot';
import { SelectedTree } from '../../../codec/content/selected-tree.ts';
import { archiveRequestSchema, type DownloadCheck } from '../../../codec/control/page-api.ts';
import { MtError, toMtError } from '../../../codec/errors.ts';
import { leafName } from '../../../codec/group-path.ts';
import { attachment } from '../../../codec/http/attachment.ts';
import { PREVIEW_SANDBOX, previewMediaTypeOf } from '../../../codec/http/file-types.ts';
import { type Servable, sendError, sendFile, servableOf } from '../../../codec/http/send-file.ts';
import { zipOf } from '../../../codec/http/zip.ts';
import { pathsOf } from '../../../codec/selection.ts';
import type { DaemonClient } from '../../client/daemon-client.ts';
import { RemoteTree } from '../../read/remote-tree.ts';
import { findEntry, servableOnDisk } from './content.ts';

const CONTENT_PREFIX = '/content/';
/** Beyond this many addresses, the least recently used stops working. */
const GRANTS_MAX = 16;

interface Grant {
  readonly path: string;
  readonly file: Servable;
  readonly isAttachment?: boolean;
}

export class Previews {
  readonly #grants = new LRUCache<string, Grant>({ max: GRANTS_MAX });

  /** Creates a preview URL for the requested file. @throws MtError PATH_NOT_FOUND, NO_SEEDERS */
  async grant(request: unknown, daemon: DaemonClient, signal: AbortSignal): Promise<string> {
    return this.#addressOf(await chooseSource(request, daemon, signal));
  }

  /** Creates a URL that downloads a selection as one ZIP archive, with the group's present versions. */
  async grantArchive(request: unknown, daemon: DaemonClient, signal: AbortSignal): Promise<DownloadCheck> {
    const { group_id, selection } = v.parse(archiveRequestSchema, request);
    const { revision } = await daemon.rpc('follow_path', { group_id, path: '', revision: null }, { signal });
    const remote = new RemoteTree(daemon, group_id, revision, { detailed: true });
    const tree = new SelectedTree(remote, pathsOf(selection));
    const name = leafName(tree.top) || group_id;
    const directory = await tree.find(tree.top, signal);
    const file = await zipOf({ tree, directory, name, readBatch: remote.readBatch }, signal);
    const url = this.#addressOf({ path: `${name}.zip`, file, isAttachment: true });
    if (!file.missing) return { url, absent: tree.unlisted };
    const { count, paths, isGone } = file.missing;
    return { url, absent: tree.unlisted, missing: { count, paths, is_gone: isGone, rest_url: url } };
  }

  #addressOf(grant: Grant): string {
    const token = randomBytes(24).toString('base64url');
    this.#grants.set(token, grant);
    return CONTENT_PREFIX + token;
  }

  has(address: string): boolean {
    return address.startsWith(CONTENT_PREFIX) && this.#grants.has(address.slice(CONTENT_PREFIX.length));
  }

  async serve(address: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { path, file, isAttachment } = this.#grants.get(address.slice(CONTENT_PREFIX.length))!;
    if (isAttachment) response.setHeader('content-disposition', attachment(path));
    response.setHeader('content-security-policy', PREVIEW_SANDBOX).setHeader('content-type', previewMediaTypeOf(path));
    await sendFile(request, response, file).catch((error: unknown) => sendError(response, toMtError(error)));
  }
}

/**
 * Chooses where a preview is read from. The group's version comes through the daemon's verified reader. The disk is
 * read directly only for what that cannot verify: a local file that differs from the group's, or any file while the
 * trackers are unreachable.
 */
async function chooseSource(request: unknown, daemon: DaemonClient, signal: AbortSignal): Promise<Grant> {
  const { groupId, entry, isOffline } = await findEntry(request, daemon, signal);
  const { path, local_path, state } = entry;
  const isGroups = !isOffline && (state === 'synced' || state === 'here');
  if (local_path !== null && !isGroups) return { path, file: await servableOnDisk(local_path) };
  try {
    const tree = new RemoteTree(daemon, groupId, null);
    const node = await tree.find(path, signal);
    if (node.kind !== 'file') throw new MtError('INVALID_ARGUMENT', `${path} is a directory`);
    // A browser does not report why an image or a video failed, so the first byte is read here.
    await tree.read(node, { first: 0, length: Math.min(1, node.size) }, async () => {}, signal);
    return { path, file: servableOf(tree, node) };
  } catch (error) {
    if (local_path === null) throw error;
    return { path, file: await servableOnDisk(local_path) };
  }
}
