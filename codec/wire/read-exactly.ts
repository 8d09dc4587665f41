// Reads the start of a stream, and leaves the rest for another protocol.
import type { Duplex } from 'node:stream';
import { MtError } from '../errors.ts';

/**
 * Reads exactly `size` bytes.
 * @throws MtError CLOSED if the stream ends first.
 */
export function readExactly(stream: Duplex, size: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const tryRead = () => {
      const bytes = stream.read(size) as Buffer | null;
      if (bytes === null) return;
      settle();
      if (bytes.length === size) resolve(bytes);
      else reject(ended());
    };
    const onEnd = () => {
      settle();
      reject(ended());
    };
    const settle = () => {
      stream.off('readable', tryRead);
      stream.off('end', onEnd);
      stream.off('close', onEnd);
    };
    stream.on('readable', tryRead);
    stream.on('end', onEnd);
    stream.on('close', onEnd);
    tryRead();
  });
}

function ended(): MtError {
  return new MtError('CLOSED', 'The other side ended the connection');
}
