// Entry point of mt-peerd: parses the command line, starts the daemon (daemon.ts), and stops it on a signal.
import type { Logger } from 'pino';
import { toMtError } from '../codec/errors.ts';
import { formatAddress } from '../codec/ids.ts';
import { createLog } from '../codec/service/log.ts';
import { notifySystemd } from '../codec/service/notify.ts';
import { onReloadSignal, onStopSignal } from '../codec/system/signals.ts';
import { enterDirectory } from '../codec/system/working-directory.ts';
import { monitorDaemon } from './control/metrics.ts';
import { limitsAtStart } from './control/transfers.ts';
import { type RunningDaemon, startDaemon, VERSION } from './daemon.ts';
import { type DaemonArguments, parseArguments, USAGE } from './process/arguments.ts';
import { detach } from './process/detach.ts';
import { noteStart } from './process/last-start.ts';
import { optimiseLater } from './system/compiler.ts';
import { keepHeapSmall } from './system/garbage.ts';

/** A clean stop takes milliseconds. A hanging disk must not block the exit. */
const STOP_MS_MAX = 5_000;

async function main(): Promise<void> {
  const args = parseArguments(process.argv.slice(2), process.env);
  if (args.help) return void process.stdout.write(`${USAGE}\n`);
  if (args.version) return void process.stdout.write(`mt-peerd ${VERSION}\n`);
  if (args.config !== null) return void process.stdout.write(args.config);
  if (args.detach) return detach(args.dataDir);
  await run(args);
}

async function run(args: DaemonArguments): Promise<void> {
  keepHeapSmall();
  optimiseLater();
  const log = createLog(args.logLevel, {});
  const fatal = (error: unknown) => {
    log.fatal({ err: error }, 'mt-peerd cannot go on');
    process.exit(1);
  };
  process.on('uncaughtException', fatal);
  process.on('unhandledRejection', fatal);
  const daemon = await startDaemon(args, log);
  const toFirstDirectory = enterDirectory(args.dataDir);
  const monitor = await monitorIfAsked(args, daemon);
  let isStopping = false;
  const stop = async () => {
    if (isStopping) return;
    isStopping = true;
    setTimeout(() => process.exit(1), STOP_MS_MAX).unref();
    await Promise.all([notifySystemd(log, 'STOPPING=1'), monitor?.close(), daemon.close()]);
    process.exit(0);
  };
  onStopSignal(() => void stop().catch(fatal));
  void daemon.stopAsked.then(stop).catch(fatal);
  onReloadSignal(() => {
    toFirstDirectory(); // the command line may have relative paths
    reload(daemon, log);
    enterDirectory(args.dataDir);
  });
  if (monitor) log.info({ port: monitor.port }, 'metrics are served on loopback');
  rememberStart(args, log);
  process.stdout.write(`mt-peerd ready on ${formatAddress(daemon.address)}, socket ${daemon.socket}\n`);
  await notifySystemd(log, 'READY=1');
}

/** Records the arguments, so that `mt-peerd` and `mt daemon start` can run without any. */
function rememberStart({ start }: DaemonArguments, log: Logger): void {
  try {
    noteStart(process.env, { ...start, at: Date.now() });
  } catch (error) {
    log.warn({ err: error }, 'how this daemon was started cannot be noted: the next start needs its arguments again');
  }
}

/**
 * null without --metrics-port. If the port cannot be bound, the daemon shuts down cleanly and notifies the trackers.
 */
async function monitorIfAsked({ metricsPort }: DaemonArguments, daemon: RunningDaemon) {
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
  try {
    const { logLevel, uploadLimit, downloadLimit, scrub } = parseArguments(process.argv.slice(2), process.env);
    log.level = logLevel;
    const limits = limitsAtStart(context.settings, { up: uploadLimit, down: downloadLimit });
    context.dataPlane.limits(limits);
    context.scrubber.settings = scrub;
    log.info({ logLevel, ...limits }, 'limits and log level were read again');
  } catch (error) {
    const { code, message } = toMtError(error);
    log.error({ code, why: message }, 'the configuration cannot be read: all stays as it was');
  }
}

main().catch((error: unknown) => {
  const failure = toMtError(error);
  const { message, suggestion, exit, code, cause } = failure;
  if (code === 'INTERNAL' && cause) console.error(cause);
  const sentence = `mt-peerd: ${message}\n${suggestion ? `${suggestion}\n` : ''}`;
  // `mt daemon start` asks for JSON, so that it can forward the error unchanged.
  process.stderr.write(
    process.env.MT_ERRORS === 'json' ? `${JSON.stringify({ error: failure.toWire() })}\n` : sentence,
  );
  process.exit(exit);
});
