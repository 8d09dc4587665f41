// Runs the decoder (thumbnail-worker.ts), one picture at a time. A crash, a hang or a bomb there costs one thumbnail:
// the process is killed, and the next picture starts a new one.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Logger } from 'pino';
import { MtError } from '../../../codec/errors.ts';
import { isHeic } from '../../../codec/http/pictures.ts';
import { ownProgramArgument } from '../../../codec/system/base/own-files.ts';
import { workerUrl } from '../../../codec/system/process/thread.ts';
import { convertHeic } from './heic.ts';
import { type DecodeOptions, readFrames, writeFrame } from './thumbnail-frames.ts';
import { DECODE_MS_MAX, DECODER_IDLE_MS, THUMBNAIL_BYTES_MAX } from './thumbnail-limits.ts';

const START_MS_MAX = 30_000;
/** The pause after a failed start, so that requests cannot start one process each. */
const START_PAUSE_MS = 10_000;
const STDERR_LENGTH_MAX = 1_000;

/** The thumbnail subprocess's time limit for one picture, and its idle timeout. */
export interface DecoderTimes {
  readonly decodeMsMax: number;
  readonly idleMs: number;
}

export class ThumbnailDecoder {
  readonly #log: Logger;
  readonly #times: DecoderTimes;
  #process: DecoderProcess | null = null;
  #last: Promise<unknown> = Promise.resolve();
  #idle: NodeJS.Timeout | undefined;
  #pausedUntilMs = 0;
  #hasWarned = false;

  constructor(log: Logger, times: DecoderTimes = { decodeMsMax: DECODE_MS_MAX, idleMs: DECODER_IDLE_MS }) {
    this.#log = log;
    this.#times = times;
  }

  get pid(): number | undefined {
    return this.#process?.isAlive ? this.#process.child.pid : undefined;
  }

  /**
   * Makes a thumbnail, or a large copy, of a picture.
   * @returns null if the picture cannot be decoded within the limits.
   * @throws MtError INTERNAL if the decoder does not start.
   */
  decode(picture: Uint8Array, isLarge = false): Promise<Buffer | null> {
    const decoding = this.#last.then(async () => {
      const converted = isHeic(picture) ? await convertHeic(picture, this.#times.decodeMsMax) : undefined;
      if (converted === null) return null;
      if (converted?.unconfined) this.#warnOnce(converted.unconfined);
      const options: DecodeOptions = { isLarge, isUpright: converted?.isUpright ?? false };
      clearTimeout(this.#idle);
      const running = await this.#started();
      writeFrame(running.child.stdin, Buffer.from(JSON.stringify(options)));
      writeFrame(running.child.stdin, converted?.jpeg ?? picture);
      const answer = await running.next(this.#times.decodeMsMax);
      if (answer === null) this.#log.debug({ why: running.stderr }, 'a picture could not be decoded');
      // A large copy fragments the decoder's memory, so that a later picture might not fit.
      if (isLarge) running.kill();
      this.#idle = setTimeout(() => running.kill(), this.#times.idleMs).unref();
      return answer?.length ? answer : null;
    });
    this.#last = decoding.catch(() => {});
    return decoding;
  }

  close(): void {
    this.#pausedUntilMs = Infinity;
    this.#process?.kill();
  }

  #warnOnce(why: string): void {
    if (!this.#hasWarned) this.#log.warn({ why }, 'the HEIC decoder runs unconfined');
    this.#hasWarned = true;
  }

  async #started(): Promise<DecoderProcess> {
    if (this.#process?.isAlive) return this.#process;
    if (performance.now() >= this.#pausedUntilMs) {
      this.#process = new DecoderProcess();
      if (await this.#process.next(START_MS_MAX)) return this.#process;
      this.#pausedUntilMs = Math.max(this.#pausedUntilMs, performance.now() + START_PAUSE_MS);
      this.#log.warn({ why: this.#process.stderr }, 'the decoder of thumbnails did not start');
    }
    throw new MtError('INTERNAL', 'Thumbnails cannot be made now', 'The log has the reason.');
  }
}

class DecoderProcess {
  readonly child: ChildProcessWithoutNullStreams;
  isAlive = true;
  /** The end of the process's error output. */
  stderr = '';
  readonly #frames: AsyncGenerator<Buffer, undefined>;

  constructor() {
    const program = ownProgramArgument('thumbnail-worker', () =>
      fileURLToPath(workerUrl('thumbnail-worker', import.meta.url)),
    );
    this.child = spawn(process.execPath, [program], { windowsHide: true });
    const note = (text: unknown): void => {
      this.stderr = `${this.stderr}${text}`.slice(-STDERR_LENGTH_MAX);
    };
    this.child.on('error', note).on('exit', () => this.kill());
    // Without free descriptors, a child has no streams.
    this.child.stdin?.on('error', () => this.kill());
    this.child.stderr?.on('data', note);
    this.#frames = readFrames(this.child.stdout, THUMBNAIL_BYTES_MAX);
  }

  /** Returns the next frame. If none comes in time, kills the process and returns null. */
  async next(timeoutMs: number): Promise<Buffer | null> {
    const deadline = setTimeout(() => this.kill(), timeoutMs);
    const frame = (await this.#frames.next().catch(() => null))?.value;
    clearTimeout(deadline);
    if (!frame) this.kill();
    return frame ?? null;
  }

  kill(): void {
    this.isAlive = false;
    if (this.child.pid !== undefined) this.child.kill('SIGKILL');
  }
}
