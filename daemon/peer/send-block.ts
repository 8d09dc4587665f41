// Sends one block on a link for small files, within the upload limit.
import { BLOCK_FRAME_HEADER_SIZE, writeBlockFrameHeader } from '../../codec/peer-messages.ts';
import type { BlockHeader } from './frame-reader.ts';
import { type PeerLink, UNSENT_BLOCKS_MAX } from './peer-link.ts';
import type { SwarmResources } from './swarm/resources.ts';

export type SendResources = Pick<SwarmResources, 'buffers' | 'upLimiter' | 'upMeter'>;

/**
 * Resolves when the socket has room for another block.
 * @param buffer from the pool, with the content after the frame header. It returns to the pool.
 */
export async function sendBlock(
  link: PeerLink,
  { buffers, upLimiter, upMeter }: SendResources,
  buffer: Buffer,
  block: BlockHeader,
): Promise<void> {
  const { userId } = link;
  await new Promise<void>((resolve) => {
    if (upLimiter.take(block.size, userId, resolve)) resolve();
  });
  writeBlockFrameHeader(buffer, block);
  upMeter.add(block.size);
  await new Promise<void>((resolve) => {
    link.sendContent(buffer.subarray(0, BLOCK_FRAME_HEADER_SIZE + block.size), () => {
      buffers.give(buffer, userId);
      resolve();
    });
    if (link.unsentBlocks < UNSENT_BLOCKS_MAX) resolve();
  });
}
