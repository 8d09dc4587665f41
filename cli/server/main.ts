// The process behind `mt server start`, a small bundle of its own. Its one argument is a `Launch` as JSON, which has no
// secret.

import * as v from 'valibot';
import { MtError, toMtError } from '../../codec/errors.ts';
import { orNull } from '../../codec/or-null.ts';
import { keepStderrRotated } from '../../codec/system/files/log-rotation.ts';
import { onReloadSignal, onStopSignal } from '../../codec/system/process/signals.ts';
import { withLocalWarnings } from './current-status.ts';
import { type Launch, launchSchema } from './documents.ts';
import { matchesStoredOptions, writeDocument } from './files.ts';
import { removeJitless } from './jitless.ts';
import { log } from './log.ts';
import { claimSocket } from './socket.ts';
import { errorSentenceOf, type LaunchOutcome } from './status.ts';
import { Supervisor } from './supervisor.ts';
import { takeRequestedLaunch } from './systemd.ts';

async function main({ output, ...own }: Launch): Promise<void> {
  const requested = output === 'parent' ? null : takeRequestedLaunch();
  const wanted = requested ?? own;
  const { options } = wanted;
  const isForeground = output !== 'parent';
  let supervisor = new Supervisor(wanted, isForeground);

  let isStarted = false;
  let isStopping = false;
  const stop = (): void => {
    isStopping = true;
    void supervisor.stop(isStarted).then(() => process.exit(0));
  };

  const open = async (isConfirmed: boolean): Promise<void> => {
    const { closure } = supervisor;
    if (!isStarted) throw new MtError('NEEDS_ATTENTION', 'The server is still starting', 'Try again in a moment.');
    if (!closure.isAhead) return await closure.open();
    if (!isConfirmed) throw new MtError('NEEDS_ATTENTION', 'The log archive has changes that this server lacks');

    // A new timeline needs a stopped tracker. This process stays, since a container would end with it.
    isStarted = false;
    await supervisor.stop(false);
    try {
      await closure.open();
    } finally {
      if (!isStopping) await startAgain();
    }
  };

  const startAgain = async (): Promise<void> => {
    supervisor = new Supervisor(wanted, isForeground);
    await supervisor.start(false).finally(() => {
      isStarted = true;
    });
  };

  const reportOutcome = (outcome: LaunchOutcome): void => {
    if (requested) orNull(() => writeDocument('outcome', outcome));
    if (output === 'parent') process.stdout.write(`${JSON.stringify(outcome)}\n`);
    else if (output === 'json')
      process.stdout.write(`${JSON.stringify('error' in outcome ? outcome : outcome.status)}\n`);
    else if ('error' in outcome) process.stderr.write(`${errorSentenceOf(outcome.error)}\n`);
    else {
      process.stdout.write(`${outcome.text}\n`);
      for (const { message } of outcome.status.warnings) log('warn', message);
    }
  };

  keepStderrRotated();
  onStopSignal(stop);
  onReloadSignal(() => supervisor.reload());
  try {
    await supervisor.start(await claimSocket({ status: () => supervisor.status(), stop, open }));
    isStarted = true;
    const status = withLocalWarnings(supervisor.status());
    reportOutcome({ status, text: supervisor.readyText(status) });
  } catch (thrown) {
    if (isStopping) return;

    const error = toMtError(thrown);
    if (error.cause && error.code === 'INTERNAL') console.error(error.cause);
    await supervisor.stop(false);
    // A refused change of options, or a second start, is no failure of the server as it is configured.
    if (matchesStoredOptions(options) && error.code !== 'DATA_DIR_LOCKED')
      orNull(() => writeDocument('failure', error.toWire()));
    reportOutcome({ error: error.toWire() });
    process.exit(error.exit);
  }
}

// Ignores write errors: the launching command has exited, and the log's disk may be full.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
removeJitless(process.env);
const launch = orNull(() => v.parse(launchSchema, JSON.parse(process.argv[3]!)));
if (launch) void main(launch);
else {
  process.stderr.write('The supervisor is started by: mt server start\n');
  process.exitCode = 2;
}
