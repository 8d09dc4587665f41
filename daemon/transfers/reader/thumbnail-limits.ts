// Limits on the cost of one picture, which any member or visitor may have chosen. codec/http/pictures.ts limits the
// size of its file.

/** Phones take up to 108 megapixels. */
export const PIXELS_MAX = 120_000_000;
/**
 * The limit on the decoder's WebAssembly memory, which begins at 256 MiB. A progressive JPEG or an interlaced PNG is
 * held whole, and others by rows.
 */
export const DECODER_BYTES_MAX = 320 * 1024 * 1024;
/** The timeout for one picture. A photo takes about 0.2 s. */
export const DECODE_MS_MAX = 10_000;
/** The decoder exits after this idle time, because WebAssembly never returns memory. */
export const DECODER_IDLE_MS = 30_000;
/**
 * The memory and CPU limits of the system's HEIC decoder, which holds a picture whole. Its CPU time counts all threads.
 */
export const HEIC_BYTES_MAX = 1024 * 1024 * 1024;
export const HEIC_CPU_SECONDS_MAX = 30;
/**
 * The exit code of confine-worker.ts if the decoder has not run. `env` and `timeout` use the same number for their own
 * failures.
 */
export const CANNOT_CONFINE_EXIT = 125;
/** A large copy that takes more is made smaller. A thumbnail of noise takes about 100 KB. */
export const THUMBNAIL_BYTES_MAX = 1024 * 1024;
/**
 * The number of pictures in memory: one is decoded while the next are fetched. A requester with a slow holder leaves a
 * permit for the others.
 */
export const THUMBNAIL_CONCURRENCY = { total: 3, each: 2 } as const;
/**
 * A picture that failed is not tried again for this long. A busy computer may have been the reason, so it is not for
 * good.
 */
export const FAILURE_MS = 10 * 60_000;
/** How many pictures that failed to decode are remembered. */
export const FAILURES_MAX = 10_000;
