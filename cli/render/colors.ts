// Decides whether output has colour and animation. Both are off without a terminal, on a dumb terminal, and with
// NO_COLOR (https://no-color.org).
import pc from 'picocolors';

type Stream = NodeJS.WriteStream;

export function supportsAnsi(stream: Stream): boolean {
  return Boolean(stream.isTTY) && !process.env.NO_COLOR && process.env.TERM !== 'dumb';
}

/** Returns the colour functions for a stream. They leave text unchanged if colour is off. */
export function colorsFor(stream: Stream): ReturnType<typeof pc.createColors> {
  return pc.createColors(supportsAnsi(stream));
}
