// The page's server in this process, beside a daemon that a test plays.
import { join } from 'node:path';
import { DaemonClient } from '../../../cli/client/daemon-client.ts';
import { generatePageKey } from '../../../cli/desktop/address/permanent-page.ts';
import { type RunningPage, startPage } from '../../../cli/desktop/web/server.ts';
import type { ControlApi } from '../../../codec/control/control-api.ts';
import type { Handlers } from '../../../codec/wire/rpc.ts';
import { PROJECT } from '../../harness/program.ts';
import { ControlServer } from '../control-server.ts';

export interface Scene {
  readonly page: RunningPage;
  readonly key: string;
  readonly daemon: DaemonClient;
  readonly control: ControlServer;
}

interface SceneOptions {
  readonly handlers?: Partial<Handlers<ControlApi>>;
  readonly onClose?: () => void;
}

export async function withPage(options: SceneOptions, body: (scene: Scene) => Promise<void>): Promise<void> {
  const { handlers, onClose = () => {} } = options;
  const control = await ControlServer.start(handlers);
  const daemon = new DaemonClient(control.socketPath, 5_000);
  const key = generatePageKey();
  const files = join(PROJECT, 'dist', 'web');
  const page = await startPage({ daemon, port: 0, host: undefined, files, key, onClose });
  try {
    await body({ page, key, daemon, control });
  } finally {
    await page.close();
    daemon.close();
    await control.stop();
  }
}
