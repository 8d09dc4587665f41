// Draws a text as a QR code for a terminal.
import { paint } from './paint.ts';

/** Dark on light, whatever the terminal's colours, since not every camera reads an inverted QR code. */
export async function qrCodeOf(text: string): Promise<string> {
  const { renderUnicodeCompact } = await import('uqr');
  const { bgBlack, whiteBright } = paint(process.stdout);
  const lines = renderUnicodeCompact(text, { border: 2 }).split('\n');
  return `${lines.map((line) => bgBlack(whiteBright(line))).join('\n')}\n`;
}
