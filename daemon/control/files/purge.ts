// Control methods that take many log entries: removing a directory, and purging. A second run continues an interrupted
// one.

import { prefixReason } from '../../../codec/causes/causes.ts';
import type { ControlApi } from '../../../codec/control/control-api.ts';
import type { PurgeResult, purgeApi } from '../../../codec/control/purge-api.ts';
import { MtError, toMtError } from '../../../codec/errors.ts';
import { pagesOf } from '../../../codec/pages.ts';
import type { Handlers } from '../../../codec/wire/rpc.ts';
import type { CallSettings, TrackerClient } from '../../network/trackers/client.ts';
import { callOptions } from '../base/context.ts';

interface Target {
  readonly group_id: string;
  readonly path: string;
}

/** Returns the control handlers that remove a directory, and that delete removed files permanently. */
export function purgeHandlers({
  client,
}: {
  readonly client: TrackerClient;
}): Pick<Handlers<ControlApi>, keyof typeof purgeApi> {
  return {
    remove_directory: async ({ group_id, path, ...rest }) => {
      let files = 0;
      for (let isFirst = true; ; isFirst = false) {
        const step = await client
          .command('remove_directory', { group_id, path }, callOptions(rest))
          .catch(partWay(isFirst));
        files += step.files;
        if (step.done) return { files };
      }
    },
    preview_purge: ({ group_id, path, ...rest }, { signal }) =>
      preview(client, { group_id, path }, callOptions(rest, signal)),
    purge: ({ group_id, path, ...rest }) => purgePath(client, { group_id, path }, callOptions(rest)),
  };
}

/** Permanently deletes a removed path's versions from the group, in as many commands as that takes. */
export async function purgePath(client: TrackerClient, target: Target, wait: CallSettings): Promise<PurgeResult> {
  // The preview raises any refusal before the first change.
  const purged = { ...(await preview(client, target, wait)), files: 0, versions: 0 };
  const purge = (from: string | null) =>
    client.command('purge', { ...target, from }, wait).catch(partWay(from === null));
  for await (const { files, versions } of pagesOf(purge)) {
    purged.files += files;
    purged.versions += versions;
  }
  return purged;
}

async function preview(client: TrackerClient, target: Target, wait: CallSettings): Promise<PurgeResult> {
  const steps = [];
  for await (const step of pagesOf((from) => client.read('preview_purge', { ...target, from }, wait))) steps.push(step);
  const { devices } = await client.read('list_devices', { group_id: target.group_id }, wait);
  const waiting = devices.filter(
    ({ state, online }) => !online || state === undefined || state === 'paused' || state === 'missing',
  );
  const named = (some: typeof devices) => some.map(({ user_id, name }) => ({ user_id, name }));
  return {
    files: steps.reduce((count, { files }) => count + files, 0),
    versions: steps.reduce((count, { versions }) => count + versions, 0),
    kept: steps.flatMap(({ kept }) => kept),
    bundles: steps[0]!.bundles,
    waiting: named(waiting),
    older: [],
  };
}

function partWay(isFirst: boolean): (error: unknown) => never {
  return (caught) => {
    if (isFirst) throw caught;
    const { code, reason } = toMtError(caught);
    throw new MtError(
      code,
      prefixReason('It stopped part of the way. ', reason),
      'Run the command again once that is resolved.',
    );
  };
}
