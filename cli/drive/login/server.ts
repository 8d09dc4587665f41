// The background process that serves the drive. Nobody reads its output, so it reports to `mt status` through a file.

import { type MtError, toMtError } from '../../../codec/errors.ts';
import { notify } from '../../../codec/system/desktop/desktop.ts';
import { refusalText } from '../open-files.ts';
import { heavyReaderText } from '../programs.ts';
import { type DriveOptions, serveDrive } from '../serve.ts';
import { readDrivePath, writeReport } from './records.ts';

/** The status explains a failed read for this long. */
const PROBLEM_MS = 60_000;
/** Programs repeat a failed read, and each report is a write to the disk. */
const REPORT_PAUSE_MS = 5_000;

type ServerOptions = Pick<DriveOptions, 'socket' | 'timeoutMs' | 'signal'>;

/** Serves the drive until it is unmounted or the supervisor closes stdin. @throws MtError if it cannot be mounted. */
export async function serveInBackground({ socket, timeoutMs, signal }: ServerOptions): Promise<void> {
  const place = readDrivePath(socket);
  if (place === null) return;
  const ended = new AbortController();
  process.stdin.once('close', () => ended.abort()).resume();

  const { pid } = process;
  /** A report says that the drive is mounted, so none is written before that. */
  let reportsFromMs = Number.POSITIVE_INFINITY;
  let expiry: NodeJS.Timeout | undefined;
  let lastWarning: MtError | null = null;
  try {
    await serveDrive({
      socket,
      timeoutMs,
      view: { kind: 'all' },
      place,
      // The place was checked when the user chose it. A folder that has come above it since skips it.
      folders: [],
      signal: AbortSignal.any([signal, ended.signal]),
      onReady: ({ directory, takesSaves }) => {
        // The warning has said what this computer lacks.
        if (directory === null) throw lastWarning;
        // On Linux, a drive that takes no saves has had a warning too.
        writeReport(socket, { pid, error: takesSaves ? null : (lastWarning?.toWire() ?? null) });
        reportsFromMs = 0;
      },
      onWarning: (error) => {
        lastWarning = error;
        if (performance.now() < reportsFromMs) return;
        reportsFromMs = performance.now() + REPORT_PAUSE_MS;
        writeReport(socket, { pid, error: error.toWire() });
        clearTimeout(expiry);
        expiry = setTimeout(writeReport, PROBLEM_MS, socket, { pid, error: null });
      },
      onRefusal: (reason) => notify(refusalText(reason)),
      onHeavyReader: (program) => notify(heavyReaderText(program)),
    });
  } catch (error) {
    writeReport(socket, { pid: null, error: toMtError(error).toWire() });
    throw error;
  } finally {
    clearTimeout(expiry);
    process.stdin.destroy();
  }
}
