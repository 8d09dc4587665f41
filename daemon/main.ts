// Entry point of mt-peerd: parses the command line, starts the daemon (daemon.ts), and stops it on a signal.

import type { Logger } from 'pino';
import { BUCKET_TASK_FLAG, type LogPorts, type StoreBucket } from '../codec/control/bucket.ts';
import { BUCKET_VARIABLE } from '../codec/control/supervision.ts';
import { formatAddress } from '../codec/ids.ts';
import { exitOnUncaught, exitWith, stopOnSignal, tryReload } from '../codec/service/lifecycle.ts';
import { createLog } from '../codec/service/log.ts';
import { notifySystemd } from '../codec/service/notify.ts';
import { IS_SUPERVISED, reportToSupervisor, requestFromSupervisor } from '../codec/service/supervised.ts';
import { stopOnQuit } from '../codec/service/typed-lines.ts';
import { printVersion } from '../codec/system/base/build.ts';
import { ownServerDir } from '../codec/system/base/default-paths.ts';
import { shellWord } from '../codec/system/base/shell-word.ts';
import { followAddressChanges } from '../codec/system/network/interfaces.ts';
import { returnMemoryWhenIdle } from '../codec/system/process/idle-memory.ts';
import { exitWithoutThreads } from '../codec/system/process/libc.ts';
import { printAnswer } from '../codec/system/process/output.ts';
import { onReloadSignal } from '../codec/system/process/signals.ts';
import { endStartUp, holdYoungGeneration } from '../codec/system/process/start-up.ts';
import { DAEMON_POOL_THREADS } from '../codec/system/process/thread-pool.ts';
import { enterDirectory } from '../codec/system/process/working-directory.ts';
import { type DaemonArguments, parseArguments, USAGE } from './base/process/arguments.ts';
import { detach, logFileIn } from './base/process/detach.ts';
import { recordStart } from './base/process/last-start.ts';
import { hasNetworkCall } from './base/system/network-disks.ts';
import { resumeChecks } from './base/system/ticks.ts';
import { delayJitOptimisation, keepHeapSmall } from './base/system/v8-flags.ts';
import { limitsAtStart } from './control/files/transfers.ts';
import { monitorDaemon } from './control/status/metrics.ts';
import { type RunningDaemon, startDaemon, VERSION } from './daemon.ts';
import { serveAsStore } from './supervised-store.ts';

async function main(): Promise<void> {
  if (process.argv[2] === BUCKET_TASK_FLAG) return (await import('./bucket/one-shot.ts')).runBucketTask();
  const args = parseArguments(process.argv.slice(2), process.env);
  if (args.help) return printAnswer(`${USAGE}\n`);
  if (args.version) return printVersion('mt-peerd', VERSION);
  if (args.config !== null) return printAnswer(args.config);
  if (args.detach) return detach(args);
  const isInBucket = IS_SUPERVISED && args.storeDirectory !== null && process.env[BUCKET_VARIABLE];
  await run(isInBucket ? { ...args, storeBucket: await requestBucket() } : args);
}

async function requestBucket(): Promise<StoreBucket> {
  const { LogClient } = await import('../codec/system/network/log-client.ts');
  const logPorts: LogPorts = {
    source: new LogClient(ownServerDir(process.env)),
    bases: () => requestFromSupervisor('log_bases'),
    onStatus: (status) => reportToSupervisor({ log_archive: status }),
  };
  return { ...(await requestFromSupervisor('store_bucket')), logPorts };
}

async function run(args: DaemonArguments): Promise<void> {
  // For a daemon that was started by hand. Node does not promise it, but libuv reads this at the pool's first job.
  process.env.UV_THREADPOOL_SIZE ??= String(DAEMON_POOL_THREADS);
  process.once('exit', (code) => hasNetworkCall() && exitWithoutThreads(code));
  returnMemoryWhenIdle();
  followAddressChanges(resumeChecks);
  const log = createLog(args.logLevel, {}, logFileIn(args.dataDir));
  const fatal = exitOnUncaught(log, 'mt-peerd cannot go on');
  holdYoungGeneration();

  const daemon = await startDaemon(args, log);
  endStartUp();
  keepHeapSmall();
  delayJitOptimisation();

  const toFirstDirectory = enterDirectory(args.dataDir);
  const monitor = await monitorIfEnabled(args, daemon);
  const stop = stopOnSignal(log, () => Promise.all([monitor?.close(), daemon.close()]), fatal);
  void daemon.stopRequested.then(stop);
  if (!IS_SUPERVISED) stopOnQuit('mt-peerd', stop, `mt shell --socket ${shellWord(daemon.socket)}`);
  onReloadSignal(() => {
    toFirstDirectory(); // the command line may have relative paths
    tryReload(log, () => reload(daemon, log));
    enterDirectory(args.dataDir);
  });

  if (monitor) log.info({ host: monitor.host, port: monitor.port }, 'metrics are served');
  // `mt daemon start` must never take the store for the user's daemon.
  if (args.storeDirectory === null) rememberStart(args, log);
  process.stdout.write(`mt-peerd ready on ${formatAddress(daemon.address)}, socket ${daemon.socket}\n`);
  if (args.storeDirectory === null) reportToSupervisor({ daemon_key: daemon.context.client.identity.fingerprint });
  else serveAsStore(daemon.context, args.storeDirectory, args.storeBucket?.former_directory ?? null, log).catch(fatal);
  reportToSupervisor({ ready: true, version: VERSION });
  await notifySystemd(log, 'READY=1');
}

/** Records the arguments, so that `mt-peerd` and `mt daemon start` can run without any. */
function rememberStart({ start }: DaemonArguments, log: Logger): void {
  try {
    recordStart(process.env, { ...start, at: Date.now() });
  } catch (error) {
    log.warn({ err: error }, 'how this daemon was started cannot be noted: the next start needs its arguments again');
  }
}

/**
 * Starts monitoring, or returns null without --metrics-port. If the port cannot be bound, the daemon shuts down cleanly
 * and notifies the trackers.
 */
async function monitorIfEnabled({ metricsPort }: DaemonArguments, daemon: RunningDaemon) {
  if (metricsPort === null) return null;
  try {
    return await monitorDaemon(metricsPort, daemon.context);
  } catch (error) {
    await daemon.close();
    throw error;
  }
}

/** Applies new limits and the log level. Other changes need a restart. */
function reload({ context }: RunningDaemon, log: Logger): void {
  const { logLevel, uploadLimit, downloadLimit, scrub } = parseArguments(process.argv.slice(2), process.env);
  log.level = logLevel;
  const limits = limitsAtStart(context.settings, { up: uploadLimit, down: downloadLimit });
  context.dataPlane.limits(limits);
  context.scrubber.settings = scrub;
  log.info({ logLevel, ...limits }, 'limits and log level were read again');
}

// `mt daemon start` requests JSON, so that it can forward the error unchanged.
main().catch((error: unknown) => exitWith(error, 'mt-peerd', process.env.MT_ERRORS === 'json' ? process.stderr : null));
